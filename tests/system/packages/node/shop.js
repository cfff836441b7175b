const { Kafka, logLevel } = require('kafkajs');

/** @param {string[]} brokers */
exports.connect = (brokers) => new Kafka({ brokers, logLevel: logLevel.NOTHING });

/** @type {(brokers: string[], messages?: import('kafkajs').Message[]) => Promise<void>} */
exports.order = async (brokers, messages = [{ value: 'two oars' }]) => {
  const producer = exports.connect(brokers).producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages }).finally(producer.disconnect);
};
