// What types.d.ts declares. The clock and the timer are imported, because tests often fake the global ones.
const http = require('node:http');
const { performance } = require('node:perf_hooks');
const { json } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');
const { Rules } = require('./rules');
const { Supervisor } = require('./supervisor');

/** @typedef {string | { base64: string } | null} Field */
/** @typedef {{ key: Field, value: Field }} Pair */
/** @typedef {{ partition: number, offset: number, timestamp: number | null }} Position */
/** @typedef {Position & Pair & { headers: Pair[], transaction?: string, truncated?: boolean }} Row */
/** @typedef {{ bootstrap: string, nodes: { id: number, address: string, registry_url: string, admin_url: string }[] }} Addresses */

const TIMEOUT_MS = 30_000;
const MARKER_WAIT_MS = 1000; // a commit returns before its markers are written
const RETRY_MS = 20;

// A failover may end this.
class Unavailable extends Error {}

/** @type {<T>(attempt: (waitedMs: number) => Promise<T>) => Promise<T>} */
async function retry(attempt) {
  for (const began = performance.now(); ; await sleep(RETRY_MS)) {
    const waitedMs = performance.now() - began;
    try {
      return await attempt(waitedMs);
    } catch (error) {
      if (!(error instanceof Unavailable) || waitedMs > TIMEOUT_MS) throw error;
    }
  }
}

/** @param {Field} field */
const toBytes = (field) => (typeof field === 'string' ? Buffer.from(field) : field && Buffer.from(field.base64, 'base64'));

/** @param {Row} row */
function toRecord({ partition, offset, timestamp, key, value, ...row }) {
  if (row.truncated) throw new Error(`offset ${offset} of partition ${partition} is too large for records(): use a consumer`);
  const headers = Array.from(row.headers, (header) => ({ key: String(toBytes(header.key)), value: toBytes(header.value) }));
  return { partition, offset, timestamp, key: toBytes(key), value: toBytes(value), headers };
}

/** @param {import('./types').Fault} fault */
function toRule({ times = 1, ...fault }) {
  const fields = Object.entries(times === Infinity ? fault : { ...fault, times });
  return Object.fromEntries(fields.map(([name, value]) => [name.replace(/[A-Z]/g, '_$&').toLowerCase(), value]));
}

/** @type {typeof import('./types').startKafka} */
exports.startKafka = async function startKafka({ nodes: count = 1, config = {}, quiet = false, ...unknown } = {}) {
  if (Object.keys(unknown).length) throw new TypeError(`the options are nodes, config and quiet, not ${Object.keys(unknown)}`);
  const overrides = Object.entries(config).flatMap(([name, value]) => ['--override', `${name}=${value}`]);
  const supervisor = new Supervisor(['--nodes', String(count), ...overrides]);
  /** @type {Addresses} */
  const addresses = await supervisor.reply();
  const nodes = addresses.nodes.map(({ id, address, registry_url: registryUrl, admin_url: adminUrl }) => {
    const [kill, pause, resume, restart] = ['kill', 'pause', 'resume', 'restart'].map(
      (verb) => () => rules.aroundCommand(verb, id, () => command(`${verb} ${id}`)),
    );
    return { id, address, registryUrl, adminUrl, kill, pause, resume, restart };
  });
  let running = addresses.nodes.map((node) => node.id);
  const rules = new Rules(request, (id) => retry(() => request('DELETE', `/faults/${id}`)), () => running);

  /** @param {string} line */
  async function command(line) {
    const reply = await supervisor.reply(line);
    running = reply.running;
    if (reply.error) throw new Error(reply.error);
    return reply.warnings;
  }

  function runningNode() {
    if (!running.length) throw new Error('no node is running');
    return nodes[running[0]];
  }

  /** @type {(method: string, path: string, body?: object) => Promise<any>} */
  async function request(method, path, body) {
    const options = { method, agent: false, timeout: TIMEOUT_MS, headers: { 'Content-Type': 'application/json' } };
    const response = await new Promise((resolve, reject) => {
      const call = http.request(runningNode().adminUrl + path, options, resolve).on('error', reject);
      call.on('timeout', () => call.destroy(new Error(`${method} ${path} has timed out`))).end(JSON.stringify(body));
    });
    const answer = /** @type {{ error?: string }} */ (await json(response));
    // The rules of a resumed node are not found until it is unfenced.
    if (response.statusCode >= 400) throw new (response.statusCode >= 500 || method === 'DELETE' ? Unavailable : Error)(answer.error);
    return answer;
  }

  /** @type {(topic: string, waitedMs: number) => Promise<import('./types').KafkaRecord[]>} */
  async function readRecords(topic, waitedMs) {
    /** @type {Row[]} */
    const rows = [];
    for (let from = 'earliest'; from; ) {
      const page = await request('GET', `/topics/${encodeURIComponent(topic)}/records?limit=1000&from=${from}`);
      if (page.warnings.length) throw new Unavailable(`cannot read ${topic}: ${page.warnings.join('; ')}`);
      rows.push(...page.records);
      from = page.more ? page.next : '';
    }
    if (waitedMs < MARKER_WAIT_MS && rows.some((row) => row.transaction === 'pending')) throw new Unavailable();
    return rows.filter((row) => !row.transaction || row.transaction === 'committed').map(toRecord);
  }

  /** @type {(topic: string, partition: number) => Promise<import('./types').KafkaNode>} */
  async function findLeader(topic, partition) {
    const { partitions } = await request('GET', `/topics/${encodeURIComponent(topic)}`);
    if (!partitions[partition]) throw new Error(`${topic} has no partition ${partition}: it has ${partitions.length}`);
    if (!running.includes(partitions[partition].leader)) throw new Unavailable(`${topic}-${partition} has no running leader`);
    return nodes[partitions[partition].leader];
  }

  /** @type {import('./types').KafkaCluster['fault']} */
  async function fault(options, block) {
    const rule = await rules.add(toRule(options));
    let result;
    try {
      result = await block();
    } catch (error) {
      await Promise.allSettled([rules.close(rule)]);
      throw error;
    }
    await rules.close(rule);
    if (!rule.hit) throw new Error(`the fault was never hit: ${JSON.stringify(options)}`);
    return result;
  }

  // Test runners have no common way to say that a test has failed, so this prints the warnings in any case.
  async function stop() {
    const warnings = quiet ? '' : await command('warnings').catch(() => '');
    running = [];
    await supervisor.stop();
    if (warnings) console.warn(`Kafka broker warnings:\n${warnings}`);
  }

  return {
    bootstrap: addresses.bootstrap,
    brokers: addresses.bootstrap.split(','),
    get registryUrl() {
      return runningNode().registryUrl;
    },
    nodes,
    records: (topic) => retry((waitedMs) => readRecords(topic, waitedMs)),
    leaderOf: (topic, partition = 0) => retry(() => findLeader(topic, partition)),
    fault,
    rebalance: (group) => request('POST', '/faults/do', { action: 'rebalance', group }),
    evictMember: (group, member) => request('POST', '/faults/do', { action: 'evict-member', group, member }),
    fenceProducer: (id) => request('POST', '/faults/do', { action: 'fence-producer', transactional_id: id }),
    expireTransaction: (id) => request('POST', '/faults/do', { action: 'expire-transaction', transactional_id: id }),
    warnings: () => command('warnings'),
    stop,
    [Symbol.asyncDispose]: stop,
  };
};
