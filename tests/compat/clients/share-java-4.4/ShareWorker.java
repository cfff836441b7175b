import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The worker of ../share/driver.py with KafkaShareConsumer. */
public final class ShareWorker {
    private static final Duration POLL = Duration.ofMillis(200);

    private final KafkaShareConsumer<String, String> consumer;
    private final List<ConsumerRecord<String, String>> held = new ArrayList<>();

    private ShareWorker(KafkaShareConsumer<String, String> consumer) { this.consumer = consumer; }

    public static void main(String[] arguments) throws IOException {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "group.id", arguments[0],
            "share.acknowledgement.mode", "explicit"));
        if (!arguments[2].equals("0")) settings.putAll(Map.of("share.acquire.mode", "record_limit", "max.poll.records", arguments[2]));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            ShareWorker worker = new ShareWorker(consumer);
            consumer.subscribe(List.of(arguments[1]));
            for (String line; (line = input.readLine()) != null;) System.out.println(worker.answer(line.split(" ")));
        }
    }

    private String answer(String[] words) {
        if (words[0].equals("poll")) return poll();
        if (words[0].equals("renew")) return renew();
        for (int i = 0; i < held.size(); i++) consumer.acknowledge(held.get(i), AcknowledgeType.valueOf(words[i + 1].toUpperCase(Locale.ROOT)));
        return commit();
    }

    private String poll() {
        held.clear();
        consumer.poll(POLL).forEach(held::add);
        return held.stream().map(r -> r.partition() + ":" + r.offset() + ":" + r.deliveryCount().orElseThrow() + ":" + r.value())
            .collect(Collectors.joining(" "));
    }

    /** A poll returns the renewed records again. */
    private String renew() {
        held.forEach(record -> consumer.acknowledge(record, AcknowledgeType.RENEW));
        String errors = commit();
        do poll(); while (errors.isEmpty() && held.isEmpty());
        return errors;
    }

    /** A partition for which the client has no result has failed, too. */
    private String commit() {
        Map<Integer, String> errors = new HashMap<>();
        held.forEach(record -> errors.put(record.partition(), "NoResult"));
        consumer.commitSync().forEach((where, error) -> errors.compute(where.partition(), (p, none) -> error.map(e -> e.getClass().getSimpleName()).orElse(null)));
        return errors.entrySet().stream().map(error -> error.getKey() + ":" + error.getValue()).collect(Collectors.joining(" "));
    }
}
