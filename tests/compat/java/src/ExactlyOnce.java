import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Copies a topic exactly once: each record is written in one transaction with the offset behind it.
 *
 *   java ExactlyOnce BOOTSTRAP GROUP INPUT OUTPUT [polled|sent|offsets|committed:RECORD]
 *
 * It hangs, for somebody to kill it, after that phase of that record. It ends with the record "end".
 */
public final class ExactlyOnce {
    private final String group;
    private final String output;
    private final String hang;

    private ExactlyOnce(String group, String output, String hang) {
        this.group = group;
        this.output = output;
        this.hang = hang;
    }

    public static void main(String[] arguments) throws Exception {
        String group = arguments[1];
        Map<String, Object> writing = Map.of("bootstrap.servers", arguments[0], "transactional.id", group);
        // As a static member it need not wait until its killed predecessor is missed.
        Map<String, Object> reading = Map.of("bootstrap.servers", arguments[0], "group.id", group, "group.instance.id", group,
            "isolation.level", "read_committed", "enable.auto.commit", false, "auto.offset.reset", "earliest", "max.poll.records", 1);
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
             KafkaConsumer<String, String> consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions(); // aborts what the predecessor left open
            consumer.subscribe(Collections.singleton(arguments[2]));
            new ExactlyOnce(group, arguments[3], arguments.length > 4 ? arguments[4] : "").run(consumer, producer);
        }
    }

    private void run(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer) throws Exception {
        for (String value = ""; !value.equals("end");) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
            if (records.isEmpty()) continue;
            value = records.iterator().next().value();
            reached("polled:" + value);
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(output, value)).get();
            reached("sent:" + value);
            ClientApi.sendOffsets(producer, offsetsAfter(records), consumer, group);
            reached("offsets:" + value);
            producer.commitTransaction();
            reached("committed:" + value);
        }
    }

    static Map<TopicPartition, OffsetAndMetadata> offsetsAfter(ConsumerRecords<?, ?> records) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (ConsumerRecord<?, ?> record : records) {
            offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
        }
        return offsets;
    }

    private void reached(String point) throws InterruptedException {
        if (!point.equals(hang)) return;
        System.out.println("hangs");
        Thread.sleep(Long.MAX_VALUE);
    }
}
