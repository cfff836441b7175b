// KafkaJS's worker for real_clients.py.
const readline = require('node:readline');
const { Kafka } = require('kafkajs');

const [bootstrap, role, name] = process.argv.slice(2);
const retry = { retries: 20, initialRetryTime: 50, maxRetryTime: 500 };
const kafka = new Kafka({ brokers: [bootstrap], clientId: name, retry, logCreator: () => ({ log }) => console.error(log) });

async function consume() {
  const consumer = kafka.consumer({ groupId: name, heartbeatInterval: 500, maxWaitTimeInMs: 200, retry });
  consumer.on(consumer.events.GROUP_JOIN, () => console.log('assigned'));
  await consumer.subscribe({ topic: name, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => console.log(message.value.toString()) });
}

async function produce() {
  const producer = kafka.producer({ idempotent: role !== 'plain', transactionalId: role === 'transactional' ? name : undefined, retry });
  let sender = producer;
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      if (line === 'begin') sender = await producer.transaction();
      else if (line === 'commit') await sender.commit();
      else await sender.send({ topic: name, messages: line.split(' ').map((value) => ({ value })) });
      console.log('ok');
    } catch (error) {
      console.log('error', error.message);
    }
  }
}

(role === 'classic' ? consume : produce)();
