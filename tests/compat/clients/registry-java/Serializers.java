import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.confluent.kafka.schemaregistry.client.rest.RestService;
import io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import io.confluent.kafka.schemaregistry.json.JsonSchema;
import io.confluent.kafka.schemaregistry.json.JsonSchemaUtils;
import io.confluent.kafka.schemaregistry.protobuf.ProtobufSchema;
import io.confluent.kafka.schemaregistry.protobuf.ProtobufSchemaUtils;
import io.confluent.kafka.serializers.KafkaAvroDeserializer;
import io.confluent.kafka.serializers.KafkaAvroSerializer;
import io.confluent.kafka.serializers.json.KafkaJsonSchemaDeserializer;
import io.confluent.kafka.serializers.json.KafkaJsonSchemaSerializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufSerializer;
import io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import shop.Order;
import shop.Price;

/** Confluent's Java serializers in Kafka's producer and consumer: Serializers FOLDER [CASE...]. */
public class Serializers {
    static final String[] URLS = System.getenv("REGISTRY").split(",");
    static final RestService REGISTRY = new RestService(URLS[1]);
    static final Map<String, Object> DEFAULTS = Map.of(), LOOK_UP = Map.of("auto.register.schemas", false);
    static Path folder;

    interface Case {
        void run(String topic) throws Exception;
    }

    static void same(String what, Object expected, Object actual) {
        if (!expected.equals(actual)) throw new IllegalStateException(what + ": " + actual + ", not " + expected);
    }

    static Map<String, Object> config(int node, Map<String, Object> settings) {
        Map<String, Object> config = new HashMap<>(settings);
        config.putAll(Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "schema.registry.url", URLS[node]));
        return config;
    }

    static void write(String topic, Class<?> serializer, Map<String, Object> settings, Object value) throws Exception {
        Map<String, Object> config = config(0, settings);
        config.putAll(Map.of("key.serializer", StringSerializer.class, "value.serializer", serializer));
        try (KafkaProducer<String, Object> producer = new KafkaProducer<>(config)) {
            producer.send(new ProducerRecord<>(topic, 0, null, value)).get();
        }
    }

    static List<Object> read(String topic, Class<?> deserializer, Map<String, Object> settings, int count) {
        Map<String, Object> config = config(2, settings);
        config.putAll(Map.of("key.deserializer", StringDeserializer.class, "value.deserializer", deserializer));
        List<Object> values = new ArrayList<>();
        try (KafkaConsumer<String, Object> consumer = new KafkaConsumer<>(config)) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            consumer.seekToBeginning(consumer.assignment());
            for (Instant end = Instant.now().plusSeconds(120); values.size() < count && Instant.now().isBefore(end);)
                consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
        }
        return values;
    }

    /** Writes the second version with and without registering it. The third is refused. */
    static void evolve(String topic, Class<?> serializer, Object second, Object third) throws Exception {
        write(topic, serializer, DEFAULTS, second);
        write(topic, serializer, LOOK_UP, second);
        Object outcome = "written";
        try {
            write(topic, serializer, DEFAULTS, third);
        } catch (Exception error) {
            outcome = error.toString().contains("error code: 409") ? 409 : error;
            if (error.getCause() instanceof RestClientException refusal) outcome = refusal.getStatus();
        }
        same("a third version", 409, outcome);
        same("the versions", List.of(1, 2), REGISTRY.getAllVersions(topic + "-value"));
    }

    static Object avroOrder(String type, Object number) {
        return new GenericRecordBuilder(SchemaBuilder.record("shop.Order").fields().name("number").type(type).noDefault().endRecord())
            .set("number", number).build();
    }

    /** The second version is stored with a reference. The generated class has that type written out. */
    static void avro(String topic) throws Exception {
        Order order = new Order(2L, new Price(5));
        write(topic, KafkaAvroSerializer.class, DEFAULTS, avroOrder("long", 1L));
        REGISTRY.registerSchema(Files.readString(folder.resolve("price.avsc")), topic + "-price");
        REGISTRY.registerSchema(Files.readString(folder.resolve("order.avsc")), "AVRO",
            List.of(new SchemaReference("shop.Price", topic + "-price", 1)), topic + "-value");
        evolve(topic, KafkaAvroSerializer.class, order, avroOrder("string", "3"));
        same("the records", List.of(new Order(1L, null), order, order),
            read(topic, KafkaAvroDeserializer.class, Map.of("specific.avro.reader", true), 3));
    }

    static Object jsonOrder(String properties, String value, List<SchemaReference> references) throws Exception {
        String text = "{'type':'object','additionalProperties':false,'properties':{" + properties + "}}";
        return JsonSchemaUtils.envelope(new JsonSchema(text.replace('\'', '"'), references, Map.of(), null), tree(value));
    }

    static JsonNode tree(String text) throws Exception {
        return new ObjectMapper().readTree(text.replace('\'', '"'));
    }

    static void json(String topic) throws Exception {
        String number = "'number':{'type':'integer'}", first = "{'number':1}", second = "{'number':2,'price':5}";
        REGISTRY.registerSchema("{\"type\":\"integer\"}", "JSON", List.of(), topic + "-price");
        write(topic, KafkaJsonSchemaSerializer.class, DEFAULTS, jsonOrder(number, first, List.of()));
        evolve(topic, KafkaJsonSchemaSerializer.class,
            jsonOrder(number + ",'price':{'$ref':'price.json'}", second, List.of(new SchemaReference("price.json", topic + "-price", 1))),
            jsonOrder("'number':{'type':'string'}", "{'number':'3'}", List.of()));
        same("the records", List.of(tree(first), tree(second), tree(second)),
            read(topic, KafkaJsonSchemaDeserializer.class, Map.of("json.value.type", JsonNode.class), 3));
    }

    static Object protobufOrder(String topic, String fields, String value) throws Exception {
        String head = "syntax = \"proto3\"; package shop; ", path = topic + "/price.proto";
        ProtobufSchema schema = new ProtobufSchema(head + "import \"" + path + "\"; message Order { " + fields + " }",
            List.of(new SchemaReference(path, path, 1)), Map.of(path, head + "message Price { int32 cents = 1; }"), null, null);
        return ProtobufSchemaUtils.toObject(tree(value), schema);
    }

    static void protobuf(String topic) throws Exception {
        String second = "number: 2 price { cents: 5 }";
        write(topic, KafkaProtobufSerializer.class, DEFAULTS, protobufOrder(topic, "int64 number = 1;", "{'number':1}"));
        evolve(topic, KafkaProtobufSerializer.class,
            protobufOrder(topic, "int64 number = 1; Price price = 2;", "{'number':2,'price':{'cents':5}}"),
            protobufOrder(topic, "string number = 1;", "{'number':'3'}"));
        same("the records", List.of("number: 1", second, second), read(topic, KafkaProtobufDeserializer.class, DEFAULTS, 3).stream()
            .map(value -> TextFormat.printer().emittingSingleLine(true).printToString((Message) value).trim()).toList());
    }

    static void guid(String topic) throws Exception {
        Object order = avroOrder("string", "ladder");
        write(topic, KafkaAvroSerializer.class, Map.of("value.schema.id.serializer", HeaderSchemaIdSerializer.class), order);
        same("a value without the id in front", List.of("\fladder"), read(topic, StringDeserializer.class, DEFAULTS, 1));
        same("the records", List.of(order), read(topic, KafkaAvroDeserializer.class, DEFAULTS, 1));
    }

    public static void main(String[] arguments) {
        folder = Path.of(arguments[0]);
        Map<String, Case> cases = new TreeMap<>(Map.<String, Case>of("registry-avro", Serializers::avro, "registry-json", Serializers::json,
            "registry-protobuf", Serializers::protobuf, "registry-guid", Serializers::guid));
        if (arguments.length > 1) cases.keySet().retainAll(List.of(arguments));
        int status = 0;
        for (String name : cases.keySet()) {
            try {
                cases.get(name).run(System.getenv("PREFIX") + "-" + name);
                System.out.println("ok - " + name);
            } catch (Exception error) {
                error.printStackTrace();
                System.out.println("not ok - " + name + ": " + error.toString().replace('\n', ' '));
                status = 1;
            }
        }
        System.exit(status);
    }
}
