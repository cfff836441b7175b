import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OrdersTest {
    @RegisterExtension
    static final Skiff skiff = new Skiff();

    @Test
    void anOrderReachesAGroup() throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", skiff.bootstrap(), "group.id", "shipping", "auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            producer.send(new ProducerRecord<>("orders", "two oars")).get();

            consumer.subscribe(List.of("orders"));
            var records = consumer.poll(Duration.ofMinutes(1));
            assertEquals(1, records.count());
            assertEquals("two oars", records.iterator().next().value());
        }
    }
}
