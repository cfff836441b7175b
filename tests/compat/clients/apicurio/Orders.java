import io.apicurio.registry.serde.avro.AvroKafkaDeserializer;
import io.apicurio.registry.serde.avro.AvroKafkaSerializer;
import io.apicurio.registry.serde.config.SerdeConfig;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Future;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes an Avro record for each number on stdin, or prints the records of partition 0 as JSON. A record carries only the id of its schema.
 * The writer registers the schema, and the reader looks it up.
 *
 *   java Orders BOOTSTRAP REGISTRY TOPIC write-old|write-new|read
 */
public final class Orders {
    private static final Schema OLD = SchemaBuilder.record("Order").fields().requiredInt("number").endRecord();
    private static final Schema NEW = SchemaBuilder.record("Order").fields().requiredInt("number").name("item").type().stringType()
        .stringDefault("rope").endRecord();

    public static void main(String[] arguments) throws Exception {
        String bootstrap = arguments[0], registry = arguments[1], topic = arguments[2];
        switch (arguments[3]) {
            case "write-old" -> write(bootstrap, registry, topic, OLD);
            case "write-new" -> write(bootstrap, registry, topic, NEW);
            case "read" -> read(bootstrap, registry, topic);
            default -> throw new IllegalArgumentException(arguments[3]);
        }
    }

    private static void write(String bootstrap, String registry, String topic, Schema schema) throws Exception {
        try (var producer = new KafkaProducer<String, GenericRecord>(Map.of("bootstrap.servers", bootstrap, "enable.idempotence", true,
                 "key.serializer", StringSerializer.class, "value.serializer", AvroKafkaSerializer.class,
                 SerdeConfig.REGISTRY_URL, registry, SerdeConfig.AUTO_REGISTER_ARTIFACT, true))) {
            List<Future<?>> sent = new ArrayList<>();
            for (var numbers = new Scanner(System.in); numbers.hasNextInt();) {
                sent.add(producer.send(new ProducerRecord<>(topic, new GenericRecordBuilder(schema).set("number", numbers.nextInt()).build())));
            }
            for (Future<?> acknowledgement : sent) acknowledgement.get();
        }
    }

    private static void read(String bootstrap, String registry, String topic) {
        try (var consumer = new KafkaConsumer<String, GenericRecord>(Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest",
                 "key.deserializer", StringDeserializer.class, "value.deserializer", AvroKafkaDeserializer.class,
                 SerdeConfig.REGISTRY_URL, registry))) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            while (true) consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(record.value()));
        }
    }
}
