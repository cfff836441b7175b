package org.apache.kafka.common.test;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Stands before Kafka's class of this name on the class path. So the tests get nodes that are processes of their own, in place of embedded
 * brokers. It has only what EmbeddedKafkaCluster calls. The properties `cluster.script` and `cluster.dir` say how and where.
 */
public final class KafkaClusterTestKit implements AutoCloseable {
    public static final class Builder {
        private final KafkaClusterTestKit kit;

        public Builder(TestKitNodes nodes) {
            kit = new KafkaClusterTestKit(nodes.brokerNodes());
        }

        public Builder setConfigProp(String key, Object value) {
            kit.start.addAll(List.of("--set", key + "=" + value));
            return this;
        }

        public KafkaClusterTestKit build() {
            return kit;
        }
    }

    private final Map<Integer, TestKitNode> brokers;
    private final List<String> start;
    private String bootstrap;

    private KafkaClusterTestKit(Map<Integer, TestKitNode> brokers) {
        this.brokers = brokers;
        start = new ArrayList<>(List.of("start", "--nodes", Integer.toString(brokers.size()), "--port", "0", "--wait", "--timeout", "120",
            "--set", "default.replication.factor=1", "--set", "min.insync.replicas=1", "--set", "transaction.state.log.min.isr=1"));
    }

    private static String cluster(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(System.getProperty("cluster.script")));
        command.addAll(arguments);
        command.addAll(List.of("--dir", System.getProperty("cluster.dir")));
        try {
            Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
            String said = new String(process.getInputStream().readAllBytes()).strip();
            if (process.onExit().join().exitValue() != 0) throw new IOException(command + ": " + said);
            return said;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void format() {
        cluster(List.of("clean"));
    }

    public void startup() {
        cluster(start);
    }

    public void waitForReadyBrokers() {
        bootstrap = cluster(List.of("bootstrap"));
    }

    public String bootstrapServers() {
        return bootstrap;
    }

    /** The tests only count them. */
    public Map<Integer, TestKitNode> brokers() {
        return brokers;
    }

    public MockFaultHandler nonFatalFaultHandler() {
        return new MockFaultHandler("unused");
    }

    @Override
    public void close() {
        cluster(List.of("stop"));
    }
}
