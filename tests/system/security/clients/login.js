// See clients.py.
const { readFileSync } = require('fs')
const { Kafka, logLevel } = require('kafkajs')

const { BOOTSTRAP, PROTOCOL, MECHANISM, SECRET, NAME } = process.env
const own = MECHANISM ? {} : { key: readFileSync('app.key'), cert: readFileSync('app.crt') }
const kafka = new Kafka({
  connectionTimeout: 30000, // The default of one second is too short for TLS on a busy machine.
  brokers: [BOOTSTRAP],
  logLevel: logLevel.NOTHING,
  ssl: PROTOCOL.endsWith('SSL') && { ca: [readFileSync('ca.crt')], ...own },
  sasl: MECHANISM && { mechanism: MECHANISM.toLowerCase(), username: 'app', password: SECRET, oauthBearerProvider: async () => ({ value: SECRET }) },
})

async function main() {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: NAME, messages: [{ value: NAME }] })
  const consumer = kafka.consumer({ groupId: NAME })
  await consumer.connect()
  await consumer.subscribe({ topic: NAME, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => process.stdout.write(message.value, () => process.exit(0)) })
}
main()
