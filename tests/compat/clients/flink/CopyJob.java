import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic into Flink's exactly-once sink, in one process. It resumes from the newest checkpoint in FOLDER: the sink then commits
 * that checkpoint's transaction with the producer id and epoch of the dead process, and aborts later ones. The first run
 * ends abruptly with status 9 between a checkpoint and its commit.
 *
 *   java CopyJob BOOTSTRAP NAME INPUT OUTPUT FOLDER
 */
public final class CopyJob {
    public static void main(String[] arguments) throws Exception {
        Path folder = Files.createDirectories(Path.of(arguments[4]));
        Configuration settings = Configuration.fromMap(Map.of("execution.checkpointing.interval", "1s",
            "execution.checkpointing.dir", folder.toUri().toString(), "rest.bind-address", "127.0.0.1",
            "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1"));
        Optional<Path> checkpoint = newestCheckpoint(folder);
        checkpoint.ifPresent(path -> settings.setString("execution.state-recovery.path", path.toUri().toString()));
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(arguments[0]).setGroupId(arguments[1])
            .setTopics(arguments[2]).setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaSink<String> sink = KafkaSink.<String>builder().setBootstrapServers(arguments[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(arguments[1])
            .setProperty("transaction.timeout.ms", "600000") // Flink's default of an hour exceeds transaction.max.timeout.ms
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(arguments[3])
                .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build())
            .build();
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        var numbers = flink.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers").uid("source");
        numbers.map(new Crash(checkpoint.isEmpty())).uid("crash");
        numbers.sinkTo(sink).uid("sink");
        flink.execute();
    }

    /** Hears of a checkpoint before the sink does, because it comes first in the same thread. */
    public static final class Crash implements MapFunction<String, String>, CheckpointListener {
        private final boolean isArmed;
        private boolean hasRecords;
        private int checkpoints;

        Crash(boolean isArmed) { this.isArmed = isArmed; }

        @Override public String map(String number) {
            hasRecords = true;
            return number;
        }

        @Override public void notifyCheckpointComplete(long checkpoint) {
            if (isArmed && hasRecords && ++checkpoints == 2) Runtime.getRuntime().halt(9);
        }
    }

    private static Optional<Path> newestCheckpoint(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            return files.filter(file -> file.endsWith("_metadata")).max(Comparator.comparingLong(file -> file.toFile().lastModified()));
        }
    }
}
