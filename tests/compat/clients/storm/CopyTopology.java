import java.io.File;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.storm.Config;
import org.apache.storm.LocalCluster;
import org.apache.storm.kafka.bolt.KafkaBolt;
import org.apache.storm.kafka.bolt.mapper.FieldNameBasedTupleToKafkaMapper;
import org.apache.storm.kafka.spout.KafkaSpout;
import org.apache.storm.kafka.spout.KafkaSpoutConfig;
import org.apache.storm.shade.org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.storm.shade.org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.storm.topology.TopologyBuilder;

/**
 * Copies a topic in Storm's local cluster. The spout commits an offset after the bolt has acknowledged the tuple.
 *
 *   java CopyTopology BOOTSTRAP GROUP INPUT OUTPUT
 */
public final class CopyTopology {
    public static void main(String[] arguments) throws Exception {
        var spout = new KafkaSpout<>(KafkaSpoutConfig.builder(arguments[0], arguments[2]).setProp("group.id", arguments[1])
            .setOffsetCommitPeriodMs(1000).build());
        var producer = new Properties();
        producer.putAll(Map.of("bootstrap.servers", arguments[0], "key.serializer", StringSerializer.class.getName(),
            "value.serializer", StringSerializer.class.getName()));
        var bolt = new KafkaBolt<String, String>().withProducerProperties(producer).withTopicSelector(arguments[3])
            .withTupleToKafkaMapper(new FieldNameBasedTupleToKafkaMapper<>("key", "value"));
        var topology = new TopologyBuilder();
        topology.setSpout("in", spout);
        topology.setBolt("out", bolt).shuffleGrouping("in");

        // Idle executors wake every millisecond by default, which takes the CPU from the brokers.
        Map<String, Object> settings = Map.of(Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL2_COUNT, 0,
            Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL3_SLEEP_MILLIS, 20);
        new LocalCluster.Builder().withSupervisors(1).withDaemonConf(Map.of(Config.STORM_ZOOKEEPER_SERVERS, List.of("127.0.0.1"),
            Config.STORM_ZOOKEEPER_PORT, startZooKeeper(), Config.STORM_LOCAL_HOSTNAME, "127.0.0.1"))
            .build().submitTopology("copy", settings, topology.createTopology());
    }

    /** Returns the port. The ZooKeeper that the local cluster would start by itself listens on all interfaces. */
    private static int startZooKeeper() throws Exception {
        File folder = Files.createTempDirectory("zookeeper").toFile();
        var listener = ServerCnxnFactory.createFactory(new InetSocketAddress("127.0.0.1", 0), 0);
        listener.startup(new ZooKeeperServer(folder, folder, 2000));
        return listener.getLocalPort();
    }
}
