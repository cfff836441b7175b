package skiff.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static skiff.kafka.Supervisor.retry;

import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import skiff.kafka.Supervisor.Unavailable;

/** A Kafka-compatible cluster for {@code @RegisterExtension}: a new one for each test, or in a static field one for the class. */
public final class SkiffKafka implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private static final long MARKER_WAIT_MS = 1000; // a commit returns before its markers are written

    private final List<String> options = new ArrayList<>();
    private final List<ExtensionContext> users = new ArrayList<>();
    private volatile Supervisor supervisor;

    /** The default is 1. */
    public SkiffKafka withNodes(int count) { return withOption("--nodes", String.valueOf(count)); }

    /** Changes a broker setting. */
    public SkiffKafka withConfig(String name, Object value) { return withOption("--override", name + "=" + value); }

    public String bootstrap() { return started().bootstrap; }
    public List<Node> nodes() { return started().nodes; }

    /** The schema registry of a running node. */
    public String registryUrl() { return started().runningNode().registryUrl(); }

    /** The warnings and errors that the nodes have logged. */
    public String warnings() { return started().command("warnings").get("warnings").text(); }

    /** The topic's records, without those of aborted and open transactions. */
    public List<StoredRecord> records(String topic) { return retry(waitedMs -> readRecords(topic, waitedMs)); }

    /** Waits until a running node leads the partition. */
    public Node leaderOf(String topic, int partition) { return retry(waitedMs -> findLeader(topic, partition)); }

    /** Injects a fault while the block runs, and fails if no request has hit it. */
    public <E extends Exception> void fault(Fault fault, Fault.Block<E> block) throws E {
        Rules.Rule rule = started().rules.add(fault);
        try {
            block.run();
        } catch (Throwable failure) {
            try {
                started().rules.close(rule);
            } catch (RuntimeException e) {
                failure.addSuppressed(e);
            }
            throw failure;
        }
        if (!started().rules.close(rule)) throw new AssertionError("the fault was never hit: " + fault.rule);
    }

    public void rebalance(String group) { act(Map.of("action", "rebalance", "group", group)); }
    public void evictMember(String group) { act(Map.of("action", "evict-member", "group", group)); }
    public void evictMember(String group, String member) { act(Map.of("action", "evict-member", "group", group, "member", member)); }
    public void fenceProducer(String id) { act(Map.of("action", "fence-producer", "transactional_id", id)); }
    public void expireTransaction(String id) { act(Map.of("action", "expire-transaction", "transactional_id", id)); }

    @Override
    public void beforeAll(ExtensionContext context) {
        beforeEach(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        afterEach(context);
    }

    @Override
    public synchronized void beforeEach(ExtensionContext context) {
        if (users.isEmpty()) supervisor = new Supervisor(options);
        users.add(context);
    }

    @Override
    public synchronized void afterEach(ExtensionContext context) {
        if (!users.remove(context)) return;
        try {
            String warnings = context.getExecutionException().isPresent() ? warnings() : "";
            if (!warnings.isEmpty()) System.err.print("Kafka broker warnings of " + context.getDisplayName() + ":\n" + warnings);
        } finally {
            if (users.isEmpty()) supervisor.stop();
        }
    }

    private SkiffKafka withOption(String flag, String value) {
        if (supervisor != null) throw new IllegalStateException("the cluster has started: configure it where the field is declared");
        options.addAll(List.of(flag, value));
        return this;
    }

    private Supervisor started() {
        if (supervisor == null) throw new IllegalStateException("the cluster starts with the test, if its field has @RegisterExtension");
        return supervisor;
    }

    private void act(Map<String, String> action) { started().request("POST", "/faults/do", action); }

    private Json getTopic(String topic, String rest) {
        return started().request("GET", "/topics/" + URLEncoder.encode(topic, UTF_8) + rest, null);
    }

    private List<StoredRecord> readRecords(String topic, long waitedMs) {
        var records = new ArrayList<StoredRecord>();
        for (String from = "earliest"; from != null;) {
            Json page = getTopic(topic, "/records?limit=1000&from=" + from);
            if (!page.get("warnings").items().isEmpty())
                throw new Unavailable("cannot read " + topic + ": " + page.get("warnings").value());
            for (Json row : page.get("records").items()) {
                Json transaction = row.get("transaction");
                if (transaction.is("pending") && waitedMs < MARKER_WAIT_MS) throw new Unavailable("a transaction is open");
                if (transaction.text() == null || transaction.is("committed")) records.add(StoredRecord.of(row));
            }
            from = page.get("more").is("true") ? page.get("next").text() : null;
        }
        return records;
    }

    private Node findLeader(String topic, int partition) {
        List<Json> partitions = getTopic(topic, "").get("partitions").items();
        if (partition < 0 || partition >= partitions.size())
            throw new IllegalArgumentException(topic + " has no partition " + partition + ": it has " + partitions.size());
        for (Node node : started().running)
            if (node.id() == partitions.get(partition).get("leader").number()) return node;
        throw new Unavailable(topic + "-" + partition + " has no running leader");
    }
}
