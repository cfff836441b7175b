import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** CoordinatorLogs BOOTSTRAP: a member of the consumer protocol aborts a transaction with offset 41, commits one with 42, and leaves. */
public class CoordinatorLogs {
    public static void main(String[] args) throws Exception {
        Map<String, Object> reading =
            Map.of("bootstrap.servers", args[0], "group.id", "readers", "group.protocol", "consumer", "enable.auto.commit", false);
        Map<String, Object> writing = Map.of("bootstrap.servers", args[0], "transactional.id", "copy");
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
             var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            consumer.subscribe(new SubscriptionPattern("ev.*"));
            for (int polls = 0; consumer.assignment().isEmpty(); polls++) {
                if (polls == 600) throw new IllegalStateException("no partition was assigned in a minute");
                consumer.poll(Duration.ofMillis(100));
            }
            producer.initTransactions();
            for (int offset = 41; offset <= 42; offset++) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("events", 1, "key", "value")).get();
                producer.sendOffsetsToTransaction(Map.of(new TopicPartition("events", 0), new OffsetAndMetadata(offset)), consumer.groupMetadata());
                if (offset == 41) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
    }
}
