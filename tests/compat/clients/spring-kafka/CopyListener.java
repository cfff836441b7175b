import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.BatchMessageListener;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/**
 * Copies a topic in a listener, around which Spring's container puts a transaction with the offsets.
 *
 *   java CopyListener BOOTSTRAP NAME INPUT OUTPUT
 */
public final class CopyListener {
    private static final long WORK_NANOS = 400_000_000; // so that a kill meets an open transaction

    private static int batches;

    public static void main(String[] arguments) {
        var producers = new DefaultKafkaProducerFactory<>(Map.of("bootstrap.servers", arguments[0]), new StringSerializer(),
            new StringSerializer());
        producers.setTransactionIdPrefix(arguments[1]);
        var consumers = new DefaultKafkaConsumerFactory<>(Map.of("bootstrap.servers", arguments[0], "group.id", arguments[1],
            "isolation.level", "read_committed", "auto.offset.reset", "earliest", "session.timeout.ms", 10000),
            new StringDeserializer(), new StringDeserializer());
        var template = new KafkaTemplate<>(producers);
        var container = new ContainerProperties(arguments[2]);
        container.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        container.setMessageListener((BatchMessageListener<String, String>) records -> {
            records.forEach(record -> template.send(arguments[3], record.key(), record.value()));
            template.flush();
            LockSupport.parkNanos(WORK_NANOS);
            if (++batches == 2) throw new IllegalStateException("on purpose: the container must abort this batch and deliver it again");
        });
        new KafkaMessageListenerContainer<>(consumers, container).start();
    }
}
