import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.kafka.client.consumer.KafkaConsumer;
import io.vertx.kafka.client.consumer.KafkaConsumerRecords;
import io.vertx.kafka.client.producer.KafkaProducer;
import io.vertx.kafka.client.producer.KafkaProducerRecord;
import java.time.Duration;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Copies a topic on an event loop. It commits a batch after all its copies are acknowledged, and ends if a copy fails.
 *
 *   java CopyVerticle BOOTSTRAP GROUP INPUT OUTPUT
 */
public final class CopyVerticle extends VerticleBase {
    private final String bootstrap, group, input, output;
    private KafkaConsumer<String, String> consumer;
    private KafkaProducer<String, String> producer;

    private CopyVerticle(String[] arguments) {
        bootstrap = arguments[0];
        group = arguments[1];
        input = arguments[2];
        output = arguments[3];
    }

    public static void main(String[] arguments) {
        Vertx.vertx().deployVerticle(new CopyVerticle(arguments)).onFailure(CopyVerticle::giveUp);
    }

    @Override
    public Future<?> start() {
        producer = KafkaProducer.create(vertx, Map.of("bootstrap.servers", bootstrap), String.class, String.class);
        consumer = KafkaConsumer.create(vertx, Map.of("bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest",
            "enable.auto.commit", "false", "session.timeout.ms", "10000"), String.class, String.class);
        return consumer.subscribe(input).onSuccess(subscribed -> copyNextBatch());
    }

    private void copyNextBatch() {
        consumer.poll(Duration.ofSeconds(1)).compose(this::write).compose(written -> commit())
            .onSuccess(committed -> copyNextBatch()).onFailure(CopyVerticle::giveUp);
    }

    private Future<?> write(KafkaConsumerRecords<String, String> batch) {
        return Future.all(IntStream.range(0, batch.size()).mapToObj(batch::recordAt)
            .map(record -> producer.send(KafkaProducerRecord.create(output, record.key(), record.value()))).toList());
    }

    /** A commit fails if the group rebalances meanwhile. The commit after the next poll makes up for it. */
    private Future<?> commit() {
        return consumer.commit().onFailure(Throwable::printStackTrace).otherwiseEmpty();
    }

    private static void giveUp(Throwable failure) {
        failure.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
