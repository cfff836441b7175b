import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * This is not Kafbat UI. It makes the calls behind the pages of Kafbat UI 1.5.0 for brokers, topics, groups and messages.
 * ../monitors/watch.sh describes the arguments and the report.
 */
public final class Pages {
    private final String bootstrap, topic;
    private final Admin admin;
    private final List<TopicPartition> partitions;

    private Pages(String bootstrap, String topic) {
        this.bootstrap = bootstrap;
        this.topic = topic;
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "request.timeout.ms", 5000, "default.api.timeout.ms", 10000));
        partitions = List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1), new TopicPartition(topic, 2));
    }

    private String each(Function<TopicPartition, Object> value) {
        return partitions.stream().map(value).map(String::valueOf).collect(Collectors.joining(" ", "[", "]"));
    }

    private Map<TopicPartition, Long> offsets(OffsetSpec which) throws Exception {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        admin.listOffsets(partitions.stream().collect(Collectors.toMap(p -> p, p -> which))).all().get()
            .forEach((p, found) -> offsets.put(p, found.offset()));
        return offsets;
    }

    private String replicas(Set<String> topics) throws Exception {
        var described = admin.describeTopics(topics).allTopicNames().get().get(topic).partitions();
        return "leaders=" + each(p -> described.get(p.partition()).leader().id()) + " in_sync=" + each(p -> described.get(p.partition()).isr().size());
    }

    private String groups(Map<TopicPartition, Long> ends) throws Exception {
        var names = admin.listConsumerGroups().all().get().stream().map(ConsumerGroupListing::groupId).toList();
        var commits = admin.listConsumerGroupOffsets(names.stream().collect(Collectors.toMap(g -> g, g -> new ListConsumerGroupOffsetsSpec()))).all().get();
        Function<String, String> lags = group -> each(p -> ends.get(p) - commits.get(group).get(p).offset());
        Map<TopicPartition, String> owners = new HashMap<>();
        for (var member : admin.describeConsumerGroups(names).all().get().get(topic + "-reader").members()) {
            member.assignment().topicPartitions().forEach(p -> owners.put(p, member.clientId()));
        }
        return "lags=" + lags.apply(topic + "-idle") + " reader_lags=" + lags.apply(topic + "-reader") + " owners=" + each(owners::get);
    }

    private String copies(List<Integer> brokers) throws Exception {
        var dirs = admin.describeLogDirs(brokers).allDescriptions().get().values().stream().flatMap(byPath -> byPath.values().stream()).toList();
        return each(p -> dirs.stream().map(dir -> dir.replicaInfos().get(p)).filter(replica -> replica != null && replica.size() > 0).count());
    }

    private String retention(Set<String> topics) throws Exception {
        var resources = topics.stream().map(name -> new ConfigResource(ConfigResource.Type.TOPIC, name)).toList();
        var configs = admin.describeConfigs(resources, new DescribeConfigsOptions().includeSynonyms(true)).all().get();
        return configs.get(new ConfigResource(ConfigResource.Type.TOPIC, topic)).get("retention.ms").value();
    }

    /** Each look at the messages has a consumer of its own, without a group. */
    private String newest() {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", false, "allow.auto.create.topics", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            return each(p -> {
                consumer.assign(List.of(p));
                consumer.seek(p, consumer.endOffsets(List.of(p)).get(p) - 1);
                return consumer.poll(Duration.ofSeconds(5)).records(p).get(0).value();
            });
        }
    }

    private String report() throws Exception {
        var brokers = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true)).nodes().get().stream().map(Node::id).toList();
        int voters = admin.describeMetadataQuorum().quorumInfo().get().voters().size();
        var topics = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        var starts = offsets(OffsetSpec.earliest());
        var ends = offsets(OffsetSpec.latest());
        return String.join(" ", "brokers=" + brokers.size(), "voters=" + voters, replicas(topics), "starts=" + each(starts::get),
            "ends=" + each(ends::get), groups(ends), "copies=" + copies(brokers), "retention=" + retention(topics), "newest=" + newest());
    }

    public static void main(String[] arguments) throws Exception {
        Pages pages = new Pages(arguments[0], arguments[1]);
        for (;; Thread.sleep(1000)) {
            try {
                System.out.println(pages.report());
            } catch (ExecutionException | RuntimeException e) { // a leader is away, or a group has not committed yet
                System.err.println(e);
            }
        }
    }
}
