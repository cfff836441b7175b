// What types.d.ts declares. Each method becomes a command of the supervisor (broker/cli/fixture/README.md).
const { Supervisor } = require('./supervisor');

/** @typedef {{ key: string | null, value: string | null, headers: { key: string, value: string | null }[] }} Parts */
/** @typedef {{ partition: number, offset: number, timestamp: number | null } & Parts} Row */
/** @typedef {{ bootstrap: string, nodes: { id: number, address: string, registry_url: string, admin_url: string }[] }} Addresses */

/** @param {string | null} text */
const fromBase64 = (text) => (text === null ? null : Buffer.from(text, 'base64'));

/** @param {import('./types').Bytes | undefined} data */
function toBase64(data) {
  // Buffer.from() would turn each other item into a zero byte.
  if (Array.isArray(data) && !data.every(Number.isInteger)) throw new TypeError('give a string or a Buffer, not an array');
  return data === null || data === undefined ? null : Buffer.from(data).toString('base64');
}

/**
 * A number or a Map would otherwise count as an object without members.
 * @template T
 * @param {T} value
 * @param {string} example
 */
function asObject(value, example) {
  if (Object.prototype.toString.call(value) !== '[object Object]') throw new TypeError(`give an object such as ${example}, not ${value}`);
  return value;
}

/** @param {Row} row */
function toRecord({ key, value, headers, ...position }) {
  const pairs = Array.from(headers, (header) => ({ key: header.key, value: fromBase64(header.value) }));
  return { ...position, key: fromBase64(key), value: fromBase64(value), headers: pairs };
}

/** @param {object} options */
function toSnakeCase(options) {
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [name.replace(/[A-Z]/g, '_$&').toLowerCase(), value]));
}

/** @param {import('./types').Fault} fault */
const toRule = ({ times = 1, ...fault }) => toSnakeCase(times === Infinity ? fault : { ...fault, times });

/** @param {import('./types').Message} message */
function toSentRecord({ key, value, headers = {}, ...others }) {
  const pairs = Object.entries(asObject(headers, '{ name: value }')).map(([name, data]) => ({ key: name, value: toBase64(data) }));
  return { ...toSnakeCase(others), key: toBase64(key), value: toBase64(value), headers: pairs };
}

/** @param {import('./types').KafkaOptions} options */
function toFlags({ nodes = 1, config = {}, port = 0, registryPort = 0, host = '127.0.0.1', ...unknown }) {
  const names = Object.keys(unknown).filter((name) => name !== 'quiet');
  if (names.length) throw new TypeError(`the options are nodes, config, port, registryPort, host and quiet, not ${names}`);
  const overrides = Object.entries(asObject(config, '{ name: value }')).flatMap(([name, value]) => ['--override', `${name}=${value}`]);
  return ['--nodes', nodes, '--port', port, '--registry-port', registryPort, '--host', host, ...overrides].map(String);
}

/** @type {typeof import('./types').startKafka} */
exports.startKafka = async function startKafka(options = {}) {
  const supervisor = new Supervisor(toFlags(asObject(options, '{ nodes: 3 }')));
  /** @type {Addresses} */
  const addresses = await supervisor.reply();
  supervisor.running = addresses.nodes.map((node) => node.id);
  const nodes = addresses.nodes.map(({ id, address, registry_url: registryUrl, admin_url: adminUrl }) => {
    const [kill, pause, resume, restart] = ['kill', 'pause', 'resume', 'restart'].map((verb) => async () => {
      await supervisor.command(`${verb} ${id}`);
    });
    return { id, address, registryUrl, adminUrl, kill, pause, resume, restart };
  });

  /** @type {import('./types').KafkaCluster['fault']} */
  async function fault(rule, block) {
    const { id } = await supervisor.ask('begin-fault', { rule: toRule(rule) });
    let result;
    try {
      result = await block();
    } catch (error) {
      await Promise.allSettled([supervisor.ask('end-fault', { id })]);
      throw error;
    }
    if (!(await supervisor.ask('end-fault', { id })).hits) throw new Error(`the fault was never hit: ${JSON.stringify(rule)}`);
    return result;
  }

  /** @type {(verb: string, members: object) => Promise<void>} */
  async function run(verb, members) {
    await supervisor.ask(verb, members);
  }

  const warnings = async () => (await supervisor.command('warnings')).warnings;

  // Test runners have no common way to say that a test has failed, so this prints the warnings in any case.
  async function stop() {
    const text = options.quiet ? '' : await warnings().catch(() => '');
    await supervisor.stop();
    if (text) console.warn(`Kafka broker warnings:\n${text}`);
  }

  return {
    bootstrap: addresses.bootstrap,
    brokers: addresses.bootstrap.split(','),
    get registryUrl() {
      if (!supervisor.running.length) throw new Error('no node is running');
      return nodes[supervisor.running[0]].registryUrl;
    },
    nodes,
    async createTopic(topic, shape = {}) {
      const config = asObject(asObject(shape, '{ partitions: 3 }').config ?? {}, '{ name: value }');
      await run('create-topic', { ...shape, config, topic });
    },
    send: async (topic, message) => run('send', { ...toSentRecord(asObject(message, '{ key, value }')), topic }),
    async records(topic, query = {}) {
      const reply = await supervisor.ask('records', { ...toSnakeCase(asObject(query, '{ count: 3 }')), topic });
      return Array.from(reply.records, toRecord);
    },
    leaderOf: async (topic, partition = 0) => nodes[(await supervisor.ask('leader', { topic, partition })).leader],
    fault,
    rebalance: (group) => run('do', { action: { action: 'rebalance', group } }),
    evictMember: (group, member) => run('do', { action: { action: 'evict-member', group, member } }),
    fenceProducer: (id) => run('do', { action: { action: 'fence-producer', transactional_id: id } }),
    expireTransaction: (id) => run('do', { action: { action: 'expire-transaction', transactional_id: id } }),
    warnings,
    stop,
    [Symbol.asyncDispose]: stop,
  };
};
