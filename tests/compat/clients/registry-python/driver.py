"""Confluent's Python client of the schema registry, with its serializers: driver.py [CASE...], or --version."""

import json
import os
import sys

import confluent_kafka
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.schema_registry.rule_registry import RuleRegistry
from confluent_kafka.schema_registry.serde import RuleExecutor
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

import kit

INCOMPATIBLE = 409


def registry(node=None):
    """Of one node, or of all. The client spends all its retries on a dead node before it takes the next URL, at each request."""
    urls = os.environ["REGISTRY"]
    return sr.SchemaRegistryClient({"url": urls if node is None else urls.split(",")[node], "retries.wait.ms": 10, "retries.max.wait.ms": 20})


def context(topic, headers=None):
    return SerializationContext(topic, MessageField.VALUE, [] if headers is None else headers)


def error_code(error):
    return getattr(error, "error_code", repr(error))


def through_topic(topic, writes, deserializer):
    """Produces each (serializer, value), and returns what a consumer makes of the records."""
    producer, read = confluent_kafka.Producer({"bootstrap.servers": kit.bootstrap()}), []
    for serializer, value in writes:
        own = context(topic)
        producer.produce(topic, serializer(value, own), headers=own.headers, partition=0)
        producer.poll(0)
    kit.same("records that were not sent", 0, producer.flush(kit.WAIT_S))
    consumer = confluent_kafka.Consumer({"bootstrap.servers": kit.bootstrap(), "group.id": topic, "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])

    def take():
        read.extend(deserializer(each.value(), context(topic, each.headers())) for each in consumer.consume(100, 0.2) if not each.error())
    kit.wait_for("not all records are read", lambda: len(read) >= len(writes), take)
    consumer.close()
    return read


def avro_record(name, *fields):
    return json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": list(fields)}, indent=2)


def evolve(topic, serializer_of, schemas, values, deserializer):
    """The first two schemas are written and read. The third does not fit them."""
    kit.same("the records", values[:2], through_topic(topic, [(serializer_of(schemas[i], i), values[i]) for i in (0, 1)], deserializer))
    kit.expect_error("a third version", INCOMPATIBLE, lambda: serializer_of(schemas[2], 2)(values[2], context(topic)), error_code)
    kit.same("the versions", [1, 2], registry(2).get_versions(topic + "-value"))


def case_avro():
    topic, number = kit.name("avro"), {"name": "number", "type": "long"}
    registry(0).register_schema(topic + "-price", sr.Schema(avro_record("Price", {"name": "cents", "type": "int"})))
    references = [sr.SchemaReference("shop.Price", topic + "-price", 1)]
    schemas = [sr.Schema(avro_record("Order", number)),
               sr.Schema(avro_record("Order", number, {"name": "price", "type": ["null", "shop.Price"], "default": None}), "AVRO", references),
               sr.Schema(avro_record("Order", number, {"name": "item", "type": "string"}))]
    values = [{"number": 1}, {"number": 2, "price": {"cents": 5}}, {"number": 3, "item": "rope"}]
    evolve(topic, lambda schema, node: AvroSerializer(registry(node), schema), schemas, values, AvroDeserializer(registry(2)))
    for setting in ({}, {"use.latest.version": True}):
        fixed = AvroSerializer(registry(0), schemas[1], conf={"auto.register.schemas": False, **setting})
        kit.same("a record of a serializer that registers nothing", values[1], AvroDeserializer(registry(1))(fixed(values[1], context(topic)), context(topic)))


def case_json():
    topic = kit.name("json")

    def order(references=None, **properties):
        text = {"$schema": "http://json-schema.org/draft-07/schema#", "title": "Order", "type": "object", "properties": properties, "additionalProperties": False}
        return sr.Schema(json.dumps(text, indent=2), "JSON", references or [])
    registry(0).register_schema(topic + "-price", sr.Schema('{"type": "object", "properties": {"cents": {"type": "integer"}}}', "JSON"))
    schemas = [order(number={"type": "integer"}),
               order([sr.SchemaReference("price.json", topic + "-price", 1)], number={"type": "integer"}, price={"$ref": "price.json"}),
               order(number={"type": "string"})]
    values = [{"number": 1}, {"number": 2, "price": {"cents": 5}}, {"number": "3"}]
    evolve(topic, lambda schema, node: JSONSerializer(schema, registry(node)), schemas, values, JSONDeserializer(None, schema_registry_client=registry(2)))


def protobuf_order(fields):
    """The class that protoc would make of a file with these fields."""
    pool, price = descriptor_pool.DescriptorPool(), kit.name("shop/price.proto")
    for text in (f'name: "{price}" message_type {{ name: "Price" field {{ name: "cents" number: 1 type: TYPE_INT32 label: LABEL_OPTIONAL }} }}',
                 f'name: "order.proto" dependency: "{price}" message_type {{ name: "Order" {fields} }}'):
        pool.Add(text_format.Parse(f'syntax: "proto3" package: "shop" {text}', descriptor_pb2.FileDescriptorProto()))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def case_protobuf():
    topic, number = kit.name("protobuf"), 'field { name: "number" number: 1 type: TYPE_INT64 label: LABEL_OPTIONAL }'
    price = 'field { name: "price" number: 2 type: TYPE_MESSAGE type_name: ".shop.Price" label: LABEL_OPTIONAL }'
    old, new, wrong = protobuf_order(number), protobuf_order(number + price), protobuf_order(number.replace("INT64", "STRING"))
    deserializer = ProtobufDeserializer(new, {}, registry(2))
    writes = [(ProtobufSerializer(old, registry(0)), old(number=1)), (ProtobufSerializer(new, registry(1)), new(number=2, price={"cents": 5}))]
    kit.same("the records", [(1, 0), (2, 5)], [(each.number, each.price.cents) for each in through_topic(topic, writes, deserializer)])
    kit.expect_error("a third version", INCOMPATIBLE, lambda: ProtobufSerializer(wrong, registry(2))(wrong(number="3"), context(topic)), error_code)
    latest = registry(0).get_latest_version(topic + "-value")
    kit.expect(latest.version == 2 and "Price price = 2;" in latest.schema.schema_str, f"the latest version is no .proto file: {latest.schema.schema_str}")
    for setting in ({}, {"use.latest.version": True}):
        fixed = ProtobufSerializer(new, registry(0), {"auto.register.schemas": False, **setting})
        kit.same("a record of a serializer that registers nothing", 4, deserializer(fixed(new(number=4), context(topic)), context(topic)).number)


def case_guid():
    topic, schema = kit.name("guid"), avro_record("Tagged", {"name": "item", "type": "string"})
    serializer = AvroSerializer(registry(0), schema, conf={"schema.id.serializer": sr.header_schema_id_serializer})
    kit.same("a value without the id in front", b"\x0cladder", serializer({"item": "ladder"}, context(topic)))
    kit.same("the records", [{"item": "ladder"}], through_topic(topic, [(serializer, {"item": "ladder"})], AvroDeserializer(registry(1))))


class Doubler(RuleExecutor):
    def type(self):
        return "DOUBLE"

    def transform(self, ctx, message):
        return {**message, ctx.rule.expr: 2 * message[ctx.rule.expr]}


def case_rules():
    topic, rules = kit.name("rules"), RuleRegistry()
    rules.register_executor(Doubler())
    rule = sr.Rule("twice", "", sr.RuleKind.TRANSFORM, sr.RuleMode.WRITE, "DOUBLE", None, None, "number", None, None, False)
    metadata = sr.Metadata(None, sr.MetadataProperties({"owner": "ann"}), None)
    registry(0).register_schema(topic + "-value", sr.Schema(avro_record("Ruled", {"name": "number", "type": "long"}), "AVRO", [], metadata, sr.RuleSet(None, [rule])))
    serializer = AvroSerializer(registry(1), None, conf={"auto.register.schemas": False, "use.latest.with.metadata": {"owner": "ann"}}, rule_registry=rules)
    kit.same("the records", [{"number": 42}], through_topic(topic, [(serializer, {"number": 21})], AvroDeserializer(registry(2), rule_registry=rules)))


def case_admin():
    subject, first, second = kit.name("admin"), registry(0), registry(1)
    old, new = (sr.Schema(avro_record("Admin", {"name": "number", "type": kind})) for kind in ("int", "long"))
    ids = [first.register_schema(subject, each) for each in (old, new)]
    kit.same("the types", ["AVRO", "JSON", "PROTOBUF"], sorted(second.get_schema_types()))
    kit.same("the subjects", [subject], second.get_subjects(subject_prefix=subject))
    kit.same("the lookup", (ids[0], 1), (lambda found: (found.schema_id, found.version))(second.lookup_schema(subject, old)))
    kit.same("the subjects of an id", [subject], second.get_subjects_by_schema_id(ids[1]))
    kit.same("int after long", False, second.test_compatibility(subject, old))
    first.set_compatibility(subject, "FORWARD")
    kit.same("the same under FORWARD", ("FORWARD", True), (second.get_compatibility(subject), second.test_compatibility_all_versions(subject, old)))
    kit.same("the mode", ("READONLY", "READONLY"), (first.update_mode(subject, "READONLY"), second.get_mode(subject)))
    kit.expect_error("a delete in that mode", 42205, lambda: second.delete_subject(subject), error_code)
    first.delete_mode(subject)
    kit.same("a deleted version", (2, [1]), (first.delete_version(subject, 2), second.get_versions(subject)))
    kit.same("a deleted subject", [1], first.delete_subject(subject))
    kit.expect("Admin" in registry(2).get_schema(ids[0]).schema_str, "a softly deleted schema is not served")
    first.delete_subject(subject, permanent=True)
    kit.expect_error("an id that is deleted for good", 40403, lambda: registry(2).get_schema(ids[0]), error_code)


def case_leader_killed():
    topic, client, count = kit.name("killed"), registry(), 40
    serializers = [AvroSerializer(client, avro_record("Grown", *({"name": f"f{k}", "type": "int", "default": 0} for k in range(i + 1)))) for i in range(count)]
    values = [{f"f{k}": i for k in range(i + 1)} for i in range(count)]

    def kill_and_serialize(value, own):
        kit.kill_leader("_schemas", 0)
        return serializers[count // 2](value, own)
    writes = [(kill_and_serialize if i == count // 2 else serializers[i], values[i]) for i in range(count)]
    kit.same("the records", values, through_topic(topic, writes, AvroDeserializer(registry())))
    kit.bring_back_nodes()
    kit.same("the versions at each node", [list(range(1, count + 1))] * 3, [registry(node).get_versions(topic + "-value") for node in range(3)])


def main():
    wanted = sys.argv[1:]
    if wanted == ["--version"]:
        print(f"confluent-kafka {confluent_kafka.__version__} (schema_registry)")
        return 0
    cases = {"registry-" + name[len("case_"):].replace("_", "-"): case for name, case in globals().items() if name.startswith("case_")}
    results = [kit.run_case(name, case) for name, case in cases.items() if not wanted or name in wanted]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
