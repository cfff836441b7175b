import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

class Shop {
    static KafkaProducer<String, String> producer(String bootstrap, String transactionalId) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap));
        settings.put("transactional.id", transactionalId);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static void order(String bootstrap) throws Exception {
        try (var producer = producer(bootstrap, null)) {
            producer.send(new ProducerRecord<>("orders", "two oars")).get();
        }
    }
}
