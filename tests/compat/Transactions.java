import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactions BOOTSTRAP TOPIC...: commits and aborts records with repeated keys and tombstones. The last one lies minutes after the rest. */
public class Transactions {
    static KafkaProducer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    public static void main(String[] args) throws Exception {
        long time = System.currentTimeMillis() - 1000;
        try (var once = producer(Map.of("bootstrap.servers", args[0], "compression.type", "gzip"));
             var atomic = producer(Map.of("bootstrap.servers", args[0], "transactional.id", "files", "compression.type", "gzip"))) {
            atomic.initTransactions();
            for (int t = 1; t < args.length; t++) {
                // Compaction leaves this producer's only batch empty.
                once.send(new ProducerRecord<>(args[t], 0, time, "shared-0", "overwritten")).get();
                for (int round = 0; round < 7; round++) {
                    atomic.beginTransaction();
                    for (int i = 0; i < 20; i++)
                        atomic.send(new ProducerRecord<>(args[t], i % 2 == 0 ? "shared-" + i : round + "-" + i, i == 5 ? null : "value"));
                    atomic.flush();
                    if (round % 3 == 1) atomic.abortTransaction();
                    else atomic.commitTransaction();
                }
                atomic.beginTransaction();
                atomic.send(new ProducerRecord<>(args[t], 0, time + 1_800_000, "late", "begins a segment")).get();
                atomic.commitTransaction();
            }
        }
    }
}
