import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** This is not Kafbat UI. It makes the calls behind the buttons of Kafbat UI 1.5.0. Arguments: BOOTSTRAP NAME. */
public final class Edits {
    private static String bootstrap, name;
    private static Admin admin;
    private static TopicPartition first;

    /** The broker that is asked may not know of a change yet. Until it does, it gives the old value or an error. */
    private static void shows(String what, Object expected, Callable<Object> value) {
        Check.await(what + " = " + expected, 30, () -> {
            try {
                return expected.equals(value.call());
            } catch (ExecutionException e) {
                System.err.println(e);
                return false;
            }
        });
    }

    private static ConfigEntry setting(ConfigResource resource, String key) throws Exception {
        var options = new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true);
        return admin.describeConfigs(List.of(resource), options).all().get().get(resource).get(key);
    }

    private static void alter(ConfigResource resource, OpType how, String key, String value) throws Exception {
        admin.incrementalAlterConfigs(Map.of(resource, List.of(new AlterConfigOp(new ConfigEntry(key, value), how)))).all().get();
    }

    private static List<TopicPartitionInfo> partitions() throws Exception {
        return admin.describeTopics(List.of(name)).allTopicNames().get().get(name).partitions();
    }

    /** The answers decide which buttons there are. */
    private static void probeFeatures() throws Exception {
        var cluster = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true));
        var controller = new ConfigResource(ConfigResource.Type.BROKER, cluster.controller().get().idString());
        Check.that(cluster.authorizedOperations().get().contains(AclOperation.ALTER), "the cluster may not be altered");
        Check.same("delete.topic.enable", "true", setting(controller, "delete.topic.enable").value());
        Check.same("inter.broker.protocol.version", null, setting(controller, "inter.broker.protocol.version"));
        var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
        Check.same("metadata.version", (short) 30, features.get("metadata.version").maxVersionLevel());
        Check.fails("ACLs without an authorizer", SecurityDisabledException.class, admin.describeAcls(AclBindingFilter.ANY).values());
    }

    private static void editTopic() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
        admin.createTopics(List.of(new NewTopic(name, 1, (short) 2).configs(Map.of("cleanup.policy", "compact")))).all().get();
        shows("cleanup.policy", "compact", () -> setting(topic, "cleanup.policy").value());
        ConfigEntry policy = setting(topic, "cleanup.policy");
        Check.that(policy.documentation() != null && !policy.documentation().isEmpty(), "cleanup.policy has no documentation");
        Check.same("the default of cleanup.policy", List.of("delete"),
            policy.synonyms().stream().filter(s -> s.source() == ConfigEntry.ConfigSource.DEFAULT_CONFIG).map(s -> s.value()).toList());
        alter(topic, OpType.DELETE, "cleanup.policy", null);
        shows("cleanup.policy", "delete", () -> setting(topic, "cleanup.policy").value());
        admin.alterPartitionReassignments(Map.of(first, Optional.of(new NewPartitionReassignment(List.of(0, 1, 2))))).all().get();
        shows("replicas in sync", 3, () -> partitions().get(0).isr().size());
        admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get();
        shows("partitions", 2, () -> partitions().size());
    }

    private static void sendAndClear() throws Exception {
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap), new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < 3; i++) producer.send(new ProducerRecord<>(name, 0, "key", "value")).get();
        }
        shows("the producers' last sequences", List.of(2),
            () -> admin.describeProducers(List.of(first)).partitionResult(first).get().activeProducers().stream().map(ProducerState::lastSequence).toList());
        admin.deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(3))).all().get();
        shows("the first offset", 3L, () -> admin.listOffsets(Map.of(first, OffsetSpec.earliest())).partitionResult(first).get().offset());
    }

    private static void editGroup() throws Exception {
        var second = new TopicPartition(name, 1);
        admin.alterConsumerGroupOffsets(name, Map.of(first, new OffsetAndMetadata(3), second, new OffsetAndMetadata(0))).all().get();
        admin.deleteConsumerGroupOffsets(name, Set.of(second)).all().get();
        shows("offsets", Map.of(first, new OffsetAndMetadata(3)), () -> admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get());
        admin.deleteConsumerGroups(List.of(name)).all().get();
        Check.fails("deleting the group again", GroupIdNotFoundException.class, admin.deleteConsumerGroups(List.of(name)).all());
    }

    private static void editBroker() throws Exception {
        var broker = new ConfigResource(ConfigResource.Type.BROKER, "1");
        alter(broker, OpType.SET, "max.connections.per.ip", "100000");
        shows("max.connections.per.ip", "100000", () -> setting(broker, "max.connections.per.ip").value());
        alter(broker, OpType.DELETE, "max.connections.per.ip", null);
    }

    private static void editQuota() throws Exception {
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, name));
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(client, List.of(new ClientQuotaAlteration.Op("consumer_byte_rate", 1e6))))).all().get();
        shows("the quota", Map.of("consumer_byte_rate", 1e6), () -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().get(client));
    }

    public static void main(String[] arguments) {
        bootstrap = arguments[0];
        name = arguments[1];
        first = new TopicPartition(name, 0);
        try (Admin opened = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin = opened;
            probeFeatures();
            editTopic();
            sendAndClear();
            editGroup();
            editBroker();
            editQuota();
            admin.deleteTopics(List.of(name)).all().get();
            shows("the topic is listed", false, () -> admin.listTopics().names().get().contains(name));
        } catch (Exception e) {
            e.printStackTrace();
            System.out.println(e.getMessage());
            System.exit(1);
        }
    }
}
