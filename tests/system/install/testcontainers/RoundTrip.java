import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Each Kafka class of Java's testcontainers starts the image; records go in and come out through a consumer group. */
public class RoundTrip {
    static final List<String> SENT = IntStream.range(0, 100).mapToObj(i -> "record " + i).toList();

    @SuppressWarnings("deprecation")
    public static void main(String[] arguments) {
        var apache = DockerImageName.parse("skiff:latest").asCompatibleSubstituteFor("apache/kafka");
        var confluent = DockerImageName.parse("skiff:7.6.0").asCompatibleSubstituteFor("confluentinc/cp-kafka");
        test("KafkaContainer", new KafkaContainer(apache), c -> c.getBootstrapServers());
        test("ConfluentKafkaContainer", new ConfluentKafkaContainer(confluent), c -> c.getBootstrapServers());
        test("the deprecated KafkaContainer", new org.testcontainers.containers.KafkaContainer(confluent), c -> c.getBootstrapServers());
        test("the same withKraft", new org.testcontainers.containers.KafkaContainer(confluent).withKraft(), c -> c.getBootstrapServers());
    }

    static <C extends GenericContainer<C>> void test(String name, C container, Function<C, String> servers) {
        try (container) {
            container.start();
            produce(servers.apply(container));
            System.out.println((consume(servers.apply(container)).equals(SENT) ? "ok" : "not ok") + " - testcontainers: Java, " + name);
        }
    }

    static void produce(String servers) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "compression.type", "snappy");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            SENT.forEach(value -> producer.send(new ProducerRecord<>("events", value)));
        }
    }

    static List<String> consume(String servers) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", "readers", "auto.offset.reset", "earliest");
        var received = new ArrayList<String>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("events"));
            for (var end = Instant.now().plusSeconds(60); received.size() < SENT.size() && Instant.now().isBefore(end);)
                consumer.poll(Duration.ofMillis(200)).forEach(record -> received.add(record.value()));
        }
        return received;
    }
}
