import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;

/** The life of a topic through the admin client. Like a tutorial, it looks at each change at once. */
public final class AdminTour {
    private static final String TOPIC = "tour";
    private static final ConfigResource CONFIG = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);

    private static void describe(Admin admin) throws Exception {
        int partitions = admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().size();
        String retention = admin.describeConfigs(List.of(CONFIG)).all().get().get(CONFIG).get("retention.ms").value();
        System.out.println(partitions + " partitions, retention.ms=" + retention);
    }

    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", "localhost:9092"))) {
            admin.createTopics(List.of(new NewTopic(TOPIC, 3, (short) 1))).all().get();
            System.out.println("topics: " + admin.listTopics().names().get());
            describe(admin);
            AlterConfigOp twoDays = new AlterConfigOp(new ConfigEntry("retention.ms", "172800000"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(CONFIG, List.of(twoDays))).all().get();
            admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(5))).all().get();
            describe(admin);
            try {
                admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(2))).all().get();
            } catch (ExecutionException refusal) {
                System.out.println(refusal.getCause());
            }
            admin.deleteTopics(List.of(TOPIC)).all().get();
            System.out.println("topics: " + admin.listTopics().names().get());
        }
    }
}
