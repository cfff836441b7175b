import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startKafka } from 'skiff-kafka';
import { connect, order } from './shop.js';

/** @type {(name: string, options: import('skiff-kafka').KafkaOptions, run: (kafka: import('skiff-kafka').KafkaCluster) => any) => void} */
function testWithKafka(name, options, run) {
  test(name, { timeout: 120_000 }, async (t) => {
    const kafka = await startKafka(options);
    t.after(kafka.stop);
    await run(kafka);
  });
}

/** @param {import('skiff-kafka').KafkaCluster} kafka */
function register(kafka) {
  const post = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ schema: '"string"' }) };
  return fetch(`${kafka.registryUrl}/subjects/orders-value/versions`, post);
}

testWithKafka('passing: records, a group and the registry', {}, async (kafka) => {
  const key = Buffer.from([255, 0]);
  await order(kafka.brokers, [{ key, value: null, timestamp: '7', headers: { é: '' } }, ...Array(1500).fill({ value: 'oar' })]);
  const [first, ...others] = await kafka.records('orders');
  assert.deepEqual(first, { partition: 0, offset: 0, timestamp: 7, key, value: null, headers: [{ key: 'é', value: Buffer.from('') }] });
  assert.equal(others.length, 1500);

  const consumer = connect(kafka.brokers).consumer({ groupId: 'shipping', maxWaitTimeInMs: 100, heartbeatInterval: 100 });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  assert.deepEqual(await new Promise((resolve) => consumer.run({ eachMessage: async ({ message }) => resolve(message.key) })), key);
  for (const action of [kafka.rebalance, kafka.evictMember]) {
    await Promise.all([new Promise((resolve) => consumer.on(consumer.events.GROUP_JOIN, resolve)), action('shipping')]);
  }
  await consumer.disconnect();

  assert.match(await (await register(kafka)).text(), /"id":1/);
});

testWithKafka('passing: transactions', {}, async (kafka) => {
  for (const [id, action] of Object.entries({ fenced: kafka.fenceProducer, expired: kafka.expireTransaction, committed: null })) {
    const producer = connect(kafka.brokers).producer({ transactionalId: id, idempotent: true, retry: { retries: 5 } });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'orders', messages: [{ value: id }] });
    await action?.(id);
    await (action ? assert.rejects(transaction.commit()) : transaction.commit());
    await producer.disconnect();
  }
  assert.deepEqual((await kafka.records('orders')).map((record) => String(record.value)), ['committed']);
});

testWithKafka('passing: failover', { nodes: 3, quiet: true }, async (kafka) => {
  await order(kafka.brokers);
  const leader = await kafka.leaderOf('orders');
  await leader.kill();
  assert.notEqual(await kafka.leaderOf('orders'), leader);
  await Promise.all([leader.restart(), leader.pause(), leader.resume()]);
  assert.equal((await kafka.records('orders')).length, 1);
});

testWithKafka('passing: faults', {}, async (kafka) => {
  await assert.rejects(kafka.fault({ api: 'Produce', error: 'MESSAGE_TOO_LARGE', times: Infinity }, () => order(kafka.brokers)), /larger/);
  await kafka.fault({ api: 'Produce', loseAnswer: true }, () => order(kafka.brokers));
  assert.equal((await kafka.records('orders')).length, 2);
  assert.equal(await kafka.warnings(), '');
});

testWithKafka('passing: topics, sending, waiting and schemas', { port: 9092, registryPort: 8081, host: '127.0.0.2' }, async (kafka) => {
  assert.deepEqual([kafka.bootstrap, kafka.registryUrl], ['127.0.0.2:9092', 'http://127.0.0.2:8081']);
  await kafka.createTopic('orders', { partitions: 2, config: { 'retention.ms': -1 } });
  assert.deepEqual(await kafka.records('orders'), []);
  await assert.rejects(kafka.records('orders', { count: 1, timeoutMs: 50 }), /after 0.05 s, orders has 0 of 1/);
  await kafka.fault({ api: 'SchemaRegistry', error: '503' }, async () => assert.equal((await register(kafka)).status, 503));
  await register(kafka);
  const key = Buffer.from([255]);
  const message = { key, value: '"oar"', valueSubject: 'orders-value', headers: { é: null }, partition: 1, timestamp: 7 };
  const [records] = await Promise.all([kafka.records('orders', { count: 1, decode: true }), kafka.send('orders', message)]);
  const value = Buffer.from('"oar"');
  assert.deepEqual(records, [{ partition: 1, offset: 0, timestamp: 7, key, value, headers: [{ key: 'é', value: null }] }]);
  assert.equal(String((await kafka.records('orders'))[0].value), '\0\0\0\0\x01\x06oar');
  // @ts-expect-error
  await assert.rejects(kafka.records('orders', { timeout: 1 }), /no member 'timeout'/);
  // @ts-expect-error
  for (const method of [kafka.records, kafka.createTopic, kafka.send]) await assert.rejects(method('orders', 3), /give an object/);
  // @ts-expect-error
  await assert.rejects(kafka.send('orders', { value: 'oar', headers: { colours: ['red', 'blue'] } }), /not an array/);
});

testWithKafka('passing: faults on a node that restarts or pauses', {}, async (kafka) => {
  const [node] = kafka.nodes;
  /** @param {() => Promise<void>} action */
  const hitAnd = (action) => kafka.fault({ api: 'Produce', delayMs: 1 }, () => order(kafka.brokers).then(action));
  await hitAnd(node.restart);
  const reuseTheId = () => node.restart().then(() => hitAnd(node.pause));
  await assert.rejects(kafka.fault({ api: 'Fetch', close: true }, reuseTheId), /never hit.*Fetch/);
  await node.resume();
  assert.match(await (await fetch(`${node.adminUrl}/faults`)).text(), /"faults":\[\]/);
  await hitAnd(node.kill);
});

test('passing: mistakes, and clusters that nobody stops', async () => {
  await assert.rejects(startKafka({ config: { 'num.partition': 2 } }), /did you mean num.partitions/);
  // @ts-expect-error
  await assert.rejects(startKafka({ node: 3 }), /not node/);
  const clusters = await Promise.all(Array.from({ length: 8 }, () => startKafka()));
  for (const kafka of clusters) await assert.rejects(kafka.records('orders'), /orders/);
});

testWithKafka('failing', { config: { colour: 'blue' } }, (kafka) => kafka.fault({ api: 'Produce', close: true }, () => {}));

testWithKafka('killed', { nodes: 3 }, async (kafka) => {
  await kafka.nodes[1].pause();
  process.kill(process.pid, 'SIGKILL');
});
