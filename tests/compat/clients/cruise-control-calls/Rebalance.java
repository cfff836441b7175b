import java.time.Duration;
import java.util.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/**
 * This is not Cruise Control. It makes the calls with which Cruise Control 2.5.146 carries out a proposal and finds failed brokers and disks.
 * A replica moves from broker 0 to broker 2 under a throttle, and broker 0, which leads, is killed meanwhile. Arguments: BOOTSTRAP TOPIC.
 *
 * Making a proposal is not covered. That needs load samples from the metrics reporter, which is a Java plugin of the broker.
 */
public final class Rebalance {
    private static final int RECORDS = 400, RECORD_BYTES = 50_000;
    private static final String SLOW = "10000", FAST = "1000000000"; // bytes a second
    private static final List<Integer> BEFORE = List.of(0, 1), AFTER = List.of(2, 1);

    private static Map<String, Object> clientSettings;
    private static Admin admin;
    private static TopicPartition partition;
    private static ConfigResource topic;

    private static ConfigResource broker(int id) { return new ConfigResource(ConfigResource.Type.BROKER, String.valueOf(id)); }

    private static Config settings(ConfigResource resource) throws Exception {
        return admin.describeConfigs(List.of(resource)).all().get().get(resource);
    }

    private static TopicPartitionInfo described() throws Exception {
        return admin.describeTopics(List.of(topic.name())).allTopicNames().get().get(topic.name()).partitions().get(0);
    }

    private static List<Integer> ids(Collection<Node> nodes) { return nodes.stream().map(Node::id).toList(); }

    private static Set<Integer> brokers() throws Exception { return Set.copyOf(ids(admin.describeCluster().nodes().get())); }

    private static void fill() throws Exception {
        admin.createTopics(List.of(new NewTopic(topic.name(), Map.of(0, BEFORE)).configs(Map.of("min.insync.replicas", "1")))).all().get();
        try (var producer = new KafkaProducer<>(clientSettings, new IntegerSerializer(), new ByteArraySerializer())) {
            for (int i = 0; i < RECORDS; i++) producer.send(new ProducerRecord<>(topic.name(), i, new byte[RECORD_BYTES])).get();
        }
    }

    /** Sets `leader.` and `follower.replication.throttled.WHAT`, or removes them for null. Cruise Control waits until it reads the change back. */
    private static void throttle(ConfigResource resource, String what, String value) throws Exception {
        for (String side : List.of("leader", "follower")) {
            String key = side + ".replication.throttled." + what;
            ConfigEntry before = settings(resource).get(key);
            Check.that(before == null || before.value() != null, key + " is listed without a value, which Cruise Control does not expect");
            var change = new AlterConfigOp(new ConfigEntry(key, value), value == null ? OpType.DELETE : OpType.SET);
            admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
            Check.await(key + " = " + value, 20, () -> {
                ConfigEntry found = settings(resource).get(key);
                return Objects.equals(value, found == null || found.value().isEmpty() ? null : found.value());
            });
        }
    }

    private static KafkaFuture<Void> reassign(Optional<List<Integer>> replicas) {
        return admin.alterPartitionReassignments(Map.of(partition, replicas.map(NewPartitionReassignment::new))).all();
    }

    private static PartitionReassignment move() throws Exception { return admin.listPartitionReassignments().reassignments().get().get(partition); }

    /** Cruise Control tells these errors apart by their exact class. */
    private static void stopAnExecution() throws Exception {
        Check.fails("a move to an unknown broker", InvalidReplicaAssignmentException.class, reassign(Optional.of(List.of(1, 7))));
        reassign(Optional.of(AFTER)).get();
        reassign(Optional.empty()).get();
        Check.fails("stopping twice", NoReassignmentInProgressException.class, reassign(Optional.empty()));
        Check.await("the old replicas", 20, () -> Set.copyOf(ids(described().replicas())).equals(Set.copyOf(BEFORE)));
    }

    /** Without arguments KILL_LEADER brings the killed node back. */
    private static void killLeader(String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(System.getenv("KILL_LEADER")));
        command.addAll(List.of(arguments));
        Check.same("the status of " + command, 0, new ProcessBuilder(command).inheritIO().start().waitFor());
    }

    private static void moveThroughAKill(String sentinel) throws Exception {
        reassign(Optional.of(AFTER)).get();
        killLeader(sentinel, "0");
        Check.await("the failure of broker 0", 60, () -> brokers().equals(Set.of(1, 2)));
        Check.that(move() != null, "the throttle did not hold the move back");
        Check.same("replicas that are added", List.of(2), move().addingReplicas());
        Check.same("replicas that are removed", List.of(0), move().removingReplicas());
        for (int id : AFTER) throttle(broker(id), "rate", FAST);
        Check.await("the end of the move", 120, () -> move() == null && ids(described().replicas()).equals(AFTER));
    }

    private static Throwable elect() throws Exception {
        return admin.electLeaders(ElectionType.PREFERRED, Set.of(partition)).partitions().get().get(partition).orElse(null);
    }

    private static void moveLeadership() throws Exception {
        Throwable error = elect(); // the controller may have done it already
        Check.that(error == null || error instanceof ElectionNotNeededException, "the election: " + error);
        Check.await("broker 2 as the leader", 20, () -> described().leader().id() == 2);
        Check.that(elect() instanceof ElectionNotNeededException, "a second election is not refused as needless");
    }

    private static List<Integer> brokersWithTheReplica() throws Exception {
        List<Integer> found = new ArrayList<>();
        for (var broker : new TreeMap<>(admin.describeLogDirs(brokers()).allDescriptions().get()).entrySet()) {
            for (LogDirDescription dir : broker.getValue().values()) {
                Check.same("the error of a log directory", null, dir.error());
                if (dir.replicaInfos().containsKey(partition)) found.add(broker.getKey());
            }
        }
        return found;
    }

    private static void readAll() {
        List<Integer> keys = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(clientSettings, new IntegerDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            Check.await("the last record", 60, () -> {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> keys.add(record.key()));
                return keys.size() >= RECORDS;
            });
        }
        Check.same("the keys", IntStream.range(0, RECORDS).boxed().toList(), keys);
    }

    private static void rebalance() throws Exception {
        // KILL_LEADER waits until a partition's replicas are in sync, so it is given one that does not move.
        String sentinel = topic.name() + "-still";
        admin.createTopics(List.of(new NewTopic(sentinel, Map.of(0, BEFORE)))).all().get();
        fill();
        for (int id : brokers()) throttle(broker(id), "rate", SLOW);
        throttle(topic, "replicas", "0:0,0:1,0:2");
        stopAnExecution();
        moveThroughAKill(sentinel);
        moveLeadership();
        killLeader();
        Check.await("the return of broker 0 without the replica", 60, () -> brokers().size() == 3 && brokersWithTheReplica().equals(List.of(1, 2)));
        readAll();
        throttle(topic, "replicas", null);
        for (int id : brokers()) throttle(broker(id), "rate", null);
    }

    public static void main(String[] arguments) {
        clientSettings = Map.of("bootstrap.servers", arguments[0]);
        partition = new TopicPartition(arguments[1], 0);
        topic = new ConfigResource(ConfigResource.Type.TOPIC, arguments[1]);
        try (Admin opened = Admin.create(clientSettings)) {
            admin = opened;
            rebalance();
        } catch (Exception e) {
            e.printStackTrace();
            System.out.println(e.getMessage());
            System.exit(1);
        }
    }
}
