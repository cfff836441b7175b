// Confluent's JavaScript client of the schema registry, with its serializers: driver.js [CASE...], or --version.
// A serializer's bytes go straight to a deserializer at another node: this package has no producer.
'use strict';
const assert = require('node:assert/strict');
const { create, createFileRegistry } = require('@bufbuild/protobuf');
const { FileDescriptorProtoSchema, FieldDescriptorProto_Type: FieldType } = require('@bufbuild/protobuf/wkt');
const sr = require('@confluentinc/schemaregistry');

const { VALUE } = sr.SerdeType;
const REGISTERING = { autoRegisterSchemas: true };
const LATEST = { useLatestVersion: true };
const registry = (node) => new sr.SchemaRegistryClient({ baseURLs: [process.env.REGISTRY.split(',')[node]] });
const named = (suffix) => `${process.env.PREFIX}-${suffix}`;
const refusedWith = (code) => (error) => error.errorCode === code;
const plain = (value) => JSON.parse(JSON.stringify(value));
const avro = (name, ...fields) => ({ schemaType: 'AVRO', schema: JSON.stringify({ type: 'record', name, fields }, null, 2) });

// The second schema refers to `price`. The third does not fit it.
async function evolve(topic, Serializer, Deserializer, price, schemas) {
  const values = [{ number: 1 }, { number: 2, price: { cents: 5 } }];
  await registry(0).register(`${topic}-price`, price);
  for (const [i, value] of values.entries()) {
    await registry(i).register(`${topic}-value`, schemas[i]);
    const bytes = await new Serializer(registry(1 - i), VALUE, LATEST).serialize(topic, value);
    assert.deepEqual(plain(await new Deserializer(registry(2), VALUE, {}).deserialize(topic, bytes)), value);
  }
  await assert.rejects(registry(2).register(`${topic}-value`, schemas[2]), refusedWith(409));
}

// A serializer for a message Order with these fields, and a function that makes such a message.
function protobufOrder(node, ...fields) {
  const file = (name, message, field, dependency = []) =>
    create(FileDescriptorProtoSchema, { name, dependency, syntax: 'proto3', package: 'shop', messageType: [{ name: message, field }] });
  const price = file(named('shop/price.proto'), 'Price', [{ name: 'cents', jsonName: 'cents', number: 1, label: 1, type: FieldType.INT32 }]);
  const order = file('order.proto', 'Order', fields.map((field, i) => ({ ...field, jsonName: field.name, number: i + 1, label: 1 })), [price.name]);
  const type = createFileRegistry(order, () => price).getMessage('shop.Order');
  const serializer = new sr.ProtobufSerializer(registry(node), VALUE, REGISTERING);
  serializer.registry.add(type);
  return (topic, value) => serializer.serialize(topic, create(type, value));
}

const cases = {
  async 'registry-avro'() {
    const topic = named('avro'), number = { name: 'number', type: 'int' };
    const references = [{ name: 'Price', subject: `${topic}-price`, version: 1 }];
    await evolve(topic, sr.AvroSerializer, sr.AvroDeserializer, avro('Price', { name: 'cents', type: 'int' }), [
      avro('Order', number), { ...avro('Order', number, { name: 'price', type: 'Price', default: { cents: 0 } }), references },
      avro('Order', number, { name: 'item', type: 'string' })]);
  },

  async 'registry-json'() {
    const topic = named('json'), number = { type: 'integer' };
    const json = (properties) => ({ schemaType: 'JSON', schema: JSON.stringify({ type: 'object', properties, additionalProperties: false }, null, 2) });
    const references = [{ name: 'price.json', subject: `${topic}-price`, version: 1 }];
    await evolve(topic, sr.JsonSerializer, sr.JsonDeserializer, json({ cents: number }), [
      json({ number }), { ...json({ number, price: { $ref: 'price.json' } }), references }, json({ number: { type: 'string' } })]);
  },

  async 'registry-protobuf'() {
    const topic = named('protobuf'), number = { name: 'number', type: FieldType.INT32 };
    const read = (bytes) => new sr.ProtobufDeserializer(registry(2), VALUE, {}).deserialize(topic, bytes);
    assert.equal((await read(await protobufOrder(0, number)(topic, { number: 1 }))).number, 1);
    const withPrice = protobufOrder(1, number, { name: 'price', type: FieldType.MESSAGE, typeName: '.shop.Price' });
    assert.equal((await read(await withPrice(topic, { number: 2, price: { cents: 5 } }))).price.cents, 5);
    await assert.rejects(protobufOrder(2, { name: 'number', type: FieldType.STRING })(topic, { number: '3' }), refusedWith(409));
  },

  async 'registry-guid'() {
    const topic = named('guid'), headers = {};
    const serializer = new sr.AvroSerializer(registry(0), VALUE, { ...REGISTERING, schemaIdSerializer: sr.HeaderSchemaIdSerializer });
    const bytes = await serializer.serialize(topic, { number: 1 }, headers);
    assert.deepEqual([...bytes], [2]);
    assert.deepEqual(plain(await new sr.AvroDeserializer(registry(1), VALUE, {}).deserialize(topic, bytes, headers)), { number: 1 });
  },

  async 'registry-admin'() {
    const subject = named('admin'), [old, wider] = ['int', 'long'].map((type) => avro('Script', { name: 'number', type }));
    const id = await registry(0).register(subject, old);
    await registry(0).register(subject, wider);
    assert.ok((await registry(1).getAllSubjects()).includes(subject));
    assert.deepEqual([await registry(1).getId(subject, old), await registry(1).getVersion(subject, wider)], [id, 2]);
    await registry(0).updateCompatibility(subject, sr.Compatibility.FULL);
    assert.equal(await registry(1).getCompatibility(subject), sr.Compatibility.FULL);
    assert.equal(await registry(0).deleteSubjectVersion(subject, 2), 2);
    assert.deepEqual(await registry(1).getAllVersions(subject), [1]);
    await assert.rejects(registry(1).deleteSubject(subject, true), refusedWith(40405));
    assert.deepEqual([await registry(1).deleteSubject(subject), await registry(2).deleteSubject(subject, true)], [[1], [1, 2]]);
    await assert.rejects(registry(0).getBySubjectAndId(subject, id), refusedWith(40403));
  },
};

async function main(wanted) {
  if (wanted[0] === '--version') return console.log(`@confluentinc/schemaregistry ${require('@confluentinc/schemaregistry/package.json').version}`);
  for (const [name, run] of Object.entries(cases)) {
    if (wanted.length > 0 && !wanted.includes(name)) continue;
    try {
      await run();
      console.log(`ok - ${name}`);
    } catch (error) {
      console.error(error);
      console.log(`not ok - ${name}: ${String(error.message).replace(/[\s|#]+/g, ' ').slice(0, 300)}`);
      process.exitCode = 1;
    }
  }
}

main(process.argv.slice(2));
