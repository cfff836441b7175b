import java.util.HashMap;
import java.util.Map;
import org.apache.samza.application.TaskApplication;
import org.apache.samza.config.MapConfig;
import org.apache.samza.runtime.LocalApplicationRunner;
import org.apache.samza.serializers.KVSerde;
import org.apache.samza.serializers.StringSerde;
import org.apache.samza.system.OutgoingMessageEnvelope;
import org.apache.samza.system.SystemStream;
import org.apache.samza.system.kafka.descriptors.KafkaSystemDescriptor;
import org.apache.samza.task.StreamTaskFactory;

/**
 * Copies a topic in a Samza application of one processor. Samza creates a compacted topic for its checkpoints, and resumes from them.
 *
 *   java CopyTask BOOTSTRAP NAME INPUT OUTPUT FOLDER
 */
public final class CopyTask {
    public static void main(String[] arguments) {
        String bootstrap = arguments[0], name = arguments[1], input = arguments[2], output = arguments[3];
        var kafka = new KafkaSystemDescriptor("kafka");
        var strings = KVSerde.of(new StringSerde(), new StringSerde());
        TaskApplication application = descriptor -> descriptor.withDefaultSystem(kafka)
            .withInputStream(kafka.getInputDescriptor(input, strings)).withOutputStream(kafka.getOutputDescriptor(output, strings))
            .withTaskFactory(copyTo(output));

        var settings = new HashMap<>(Map.of("app.name", name, "processor.id", "0", "job.jmx.enabled", "false",
            "job.logged.store.base.dir", arguments[4], "job.non-logged.store.base.dir", arguments[4],
            "job.coordinator.factory", "org.apache.samza.standalone.PassthroughJobCoordinatorFactory",
            "task.name.grouper.factory", "org.apache.samza.container.grouper.task.SingleContainerGrouperFactory"));
        settings.putAll(Map.of("systems.kafka.consumer.bootstrap.servers", bootstrap, "systems.kafka.producer.bootstrap.servers", bootstrap,
            "systems.kafka.producer.acks", "all", "systems.kafka.default.stream.samza.offset.default", "oldest",
            "task.checkpoint.factory", "org.apache.samza.checkpoint.kafka.KafkaCheckpointManagerFactory",
            "task.checkpoint.replication.factor", "3", "task.commit.ms", "1000"));
        var runner = new LocalApplicationRunner(application, new MapConfig(settings));
        runner.run();
        runner.waitForFinish();
    }

    private static StreamTaskFactory copyTo(String topic) {
        return () -> (message, collector, coordinator) ->
            collector.send(new OutgoingMessageEnvelope(new SystemStream("kafka", topic), message.getKey(), message.getMessage()));
    }
}
