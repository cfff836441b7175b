/// <reference types="node" />

export interface KafkaOptions {
  /** The default is 1. */
  nodes?: number;
  /** Broker settings, such as `{ 'num.partitions': 4 }`. */
  config?: Record<string, string | number | boolean>;
  /** Keeps stop() from printing the broker's warnings. */
  quiet?: boolean;
}

export interface KafkaRecord {
  partition: number;
  offset: number;
  timestamp: number | null;
  key: Buffer | null;
  value: Buffer | null;
  headers: { key: string; value: Buffer | null }[];
}

export interface Fault {
  api?: string;
  topic?: string;
  group?: string;
  clientId?: string;
  error?: string;
  errorAfter?: string;
  loseAnswer?: boolean;
  close?: boolean;
  hang?: boolean;
  delayMs?: number;
  throttleMs?: number;
  /** The default is 1. With `Infinity` there is no limit. */
  times?: number;
  after?: number;
  rate?: number;
  seed?: number;
  anyError?: boolean;
}

export interface KafkaNode {
  readonly id: number;
  readonly address: string;
  readonly registryUrl: string;
  readonly adminUrl: string;
  /** Ends the node with SIGKILL. */
  kill(): Promise<void>;
  /** Freezes the node until resume(). Its connections stay open. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Shuts the node down if it runs, and starts it with the same data and ports. */
  restart(): Promise<void>;
}

export interface KafkaCluster extends AsyncDisposable {
  /** `HOST:PORT,...` */
  readonly bootstrap: string;
  /** The same as a list. */
  readonly brokers: string[];
  /** The schema registry of a running node. */
  readonly registryUrl: string;
  readonly nodes: KafkaNode[];
  /** The topic's records, without those of aborted and open transactions. */
  records(topic: string): Promise<KafkaRecord[]>;
  /** Waits until a running node leads the partition. */
  leaderOf(topic: string, partition?: number): Promise<KafkaNode>;
  /** Injects a fault while `block` runs, and rejects if no request has hit it. */
  fault<T>(fault: Fault, block: () => T | Promise<T>): Promise<T>;
  rebalance(group: string): Promise<void>;
  evictMember(group: string, member?: string): Promise<void>;
  fenceProducer(transactionalId: string): Promise<void>;
  expireTransaction(transactionalId: string): Promise<void>;
  /** The warnings and errors that the nodes have logged. */
  warnings(): Promise<string>;
  /** Prints the warnings, ends the nodes and removes their data. */
  stop(): Promise<void>;
}

/** Starts a cluster. It ends with stop(), with its `await using` block, or with this process. */
export function startKafka(options?: KafkaOptions): Promise<KafkaCluster>;
