import java.util.Collections;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Sends one record to a topic that does not exist yet, and reads it, with the settings that tutorials for Kafka 2 print. */
public final class FirstProgram {
    private static final String STRING = "org.apache.kafka.common.serialization.String";

    private static Properties settings(String... pairs) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", "localhost:9092");
        for (String pair : pairs) settings.put(pair.split("=")[0], pair.split("=")[1]);
        return settings;
    }

    @SuppressWarnings("deprecation")
    public static void main(String[] arguments) {
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings("acks=all", "retries=0", "batch.size=16384",
                 "linger.ms=1", "key.serializer=" + STRING + "Serializer", "value.serializer=" + STRING + "Serializer"))) {
            producer.send(new ProducerRecord<>("my-topic", "my msg"));
        }
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings("group.id=group-1", "auto.offset.reset=earliest",
                 "key.deserializer=" + STRING + "Deserializer", "value.deserializer=" + STRING + "Deserializer"))) {
            consumer.subscribe(Collections.singletonList("my-topic"));
            while (true) {
                for (ConsumerRecord<String, String> record : consumer.poll(100)) {
                    System.out.printf("offset = %d, value = %s%n", record.offset(), record.value());
                    return;
                }
            }
        }
    }
}
