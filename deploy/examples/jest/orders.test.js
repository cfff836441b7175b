const { Kafka, Partitioners } = require('kafkajs');
const { startSkiff } = require('./skiff');

let skiff, producer, consumer;

beforeAll(async () => {
  skiff = await startSkiff();
  const kafka = new Kafka({ brokers: [skiff.bootstrap] });
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  consumer = kafka.consumer({ groupId: 'shipping', maxWaitTimeInMs: 100 });
  await Promise.all([producer.connect(), consumer.connect()]);
});

afterAll(async () => {
  await Promise.all([producer?.disconnect(), consumer?.disconnect()]);
  await skiff?.stop();
});

test('an order reaches a group', async () => {
  await producer.send({ topic: 'orders', messages: [{ value: 'two oars' }] });

  await consumer.subscribe({ topics: ['orders'], fromBeginning: true });
  const { message } = await new Promise((resolve, reject) => consumer.run({ eachMessage: resolve }).catch(reject));
  expect(message.value.toString()).toBe('two oars');
});
