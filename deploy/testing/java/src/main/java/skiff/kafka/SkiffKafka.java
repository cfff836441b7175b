package skiff.kafka;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A Kafka-compatible cluster. With {@code @RegisterExtension} there is a new one for each test, or in a static field one for each class.
 * After {@link #start} it runs until {@link #close} or the end of the JVM.
 */
public final class SkiffKafka implements AutoCloseable, BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final String SPRING_TESTS = "/org/springframework/test/context/TestContext.class";

    private final List<String> options = new ArrayList<>();
    private final List<ExtensionContext> users = new ArrayList<>();
    private volatile Supervisor supervisor;
    private boolean isRunning;
    private boolean isStartedByHand;

    /** The default is 1. */
    public SkiffKafka withNodes(int count) { return withOption("--nodes", count); }

    /** Changes a broker setting. */
    public SkiffKafka withConfig(String name, Object value) { return withOption("--override", name + "=" + settingText(value)); }

    /** Sets the first node's port, which the others follow. By default the system chooses them. */
    public SkiffKafka withPort(int first) { return withOption("--port", first); }

    /** The same for the schema registry. */
    public SkiffKafka withRegistryPort(int first) { return withOption("--registry-port", first); }

    /** Sets the IPv4 address of the brokers and the registry. The default is 127.0.0.1. */
    public SkiffKafka withHost(String address) { return withOption("--host", address); }

    /** Starts the cluster unless it runs. From now on JUnit does not stop it. */
    public synchronized SkiffKafka start() {
        launch();
        isStartedByHand = true;
        return this;
    }

    /** Ends the nodes and removes their data. */
    @Override
    public synchronized void close() {
        if (isRunning) supervisor.stop();
        isRunning = isStartedByHand = false;
    }

    public String bootstrap() { return started().bootstrap; }
    public List<Node> nodes() { return started().nodes; }

    /** The schema registry of a running node. */
    public String registryUrl() { return started().runningNode().registryUrl(); }

    /** The warnings and errors that the nodes have logged. */
    public String warnings() { return started().command("warnings").get("warnings").text(); }

    public void createTopic(String topic, int partitions) { createTopic(topic, partitions, Map.of()); }

    public void createTopic(String topic, int partitions, Map<String, ?> config) {
        var texts = config.keySet().stream().collect(Collectors.toMap(name -> name, name -> settingText(config.get(name))));
        started().ask("create-topic", Map.of("topic", topic, "partitions", partitions, "config", texts));
    }

    /** The key and the value may be null. */
    public void send(String topic, String key, String value) { send(new SentRecord(topic).key(key).value(value)); }

    public void send(SentRecord record) { started().ask("send", record.members); }

    /** The topic's records, without those of aborted and open transactions. */
    public List<StoredRecord> records(String topic) { return records(topic, 0); }

    /** Waits up to 30 seconds until there are at least {@code count}. */
    public List<StoredRecord> records(String topic, int count) { return records(topic, count, TIMEOUT); }

    public List<StoredRecord> records(String topic, int count, Duration timeout) { return read(topic, count, timeout, false); }

    /** The same, but keys and values with a schema become JSON. */
    public List<StoredRecord> decodedRecords(String topic, int count) { return decodedRecords(topic, count, TIMEOUT); }

    public List<StoredRecord> decodedRecords(String topic, int count, Duration timeout) { return read(topic, count, timeout, true); }

    /** Waits until a running node leads the partition. */
    public Node leaderOf(String topic, int partition) {
        return nodes().get((int) started().ask("leader", Map.of("topic", topic, "partition", partition)).get("leader").number());
    }

    /** Injects a fault while the block runs, and fails if no request has hit it. */
    public <E extends Exception> void fault(Fault fault, Fault.Block<E> block) throws E {
        var id = Map.of("id", started().ask("begin-fault", Map.of("rule", fault.rule)).get("id").number());
        try {
            block.run();
        } catch (Throwable failure) {
            try {
                started().ask("end-fault", id);
            } catch (RuntimeException e) {
                failure.addSuppressed(e);
            }
            throw failure;
        }
        if (started().ask("end-fault", id).get("hits").number() == 0) throw new AssertionError("the fault was never hit: " + fault.rule);
    }

    public void rebalance(String group) { act(Map.of("action", "rebalance", "group", group)); }
    public void evictMember(String group) { act(Map.of("action", "evict-member", "group", group)); }
    public void evictMember(String group, String member) { act(Map.of("action", "evict-member", "group", group, "member", member)); }
    public void fenceProducer(String id) { act(Map.of("action", "fence-producer", "transactional_id", id)); }
    public void expireTransaction(String id) { act(Map.of("action", "expire-transaction", "transactional_id", id)); }

    @Override
    public synchronized void beforeAll(ExtensionContext context) {
        if (supervisor != null && !isRunning && SkiffKafka.class.getResource(SPRING_TESTS) != null)
            System.err.println("SkiffKafka starts a new cluster for " + context.getDisplayName() + ". If Spring keeps its context, that "
                               + "still talks to the old one: write new SkiffKafka().start() to keep one cluster for all classes.");
        beforeEach(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        afterEach(context);
    }

    @Override
    public synchronized void beforeEach(ExtensionContext context) {
        launch();
        users.add(context);
    }

    @Override
    public synchronized void afterEach(ExtensionContext context) {
        if (!users.remove(context)) return;
        try {
            String warnings = isRunning && context.getExecutionException().isPresent() ? warnings() : "";
            if (!warnings.isEmpty()) System.err.print("Kafka broker warnings of " + context.getDisplayName() + ":\n" + warnings);
        } finally {
            if (users.isEmpty() && !isStartedByHand) close();
        }
    }

    /** Kafka's own configs also take lists, so tests pass them. */
    private static String settingText(Object value) {
        if (value instanceof Collection<?> items) return items.stream().map(String::valueOf).collect(Collectors.joining(","));
        return String.valueOf(value);
    }

    private void launch() {
        if (!isRunning) supervisor = new Supervisor(options);
        isRunning = true;
    }

    private SkiffKafka withOption(String flag, Object value) {
        if (supervisor != null) throw new IllegalStateException("the cluster has started: configure it where the field is declared");
        options.addAll(List.of(flag, String.valueOf(value)));
        return this;
    }

    private Supervisor started() {
        if (supervisor == null) throw new IllegalStateException("the cluster has not started: call start(), or use @RegisterExtension");
        return supervisor;
    }

    private void act(Map<String, String> action) { started().ask("do", Map.of("action", action)); }

    private List<StoredRecord> read(String topic, int count, Duration timeout, boolean decodes) {
        Json reply = started().ask("records", Map.of("topic", topic, "count", count, "timeout_ms", timeout.toMillis(), "decode", decodes));
        return new ArrayList<>(reply.get("records").items().stream().map(StoredRecord::of).toList());
    }
}
