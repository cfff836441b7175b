import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic into Flink's exactly-once sink, in one process. It resumes from the newest checkpoint in FOLDER: the sink then commits
 * that checkpoint's transaction with the producer id and epoch of the dead process, and aborts later ones.
 *
 *   java CopyJob BOOTSTRAP NAME INPUT OUTPUT FOLDER
 */
public final class CopyJob {
    public static void main(String[] arguments) throws Exception {
        Path folder = Files.createDirectories(Path.of(arguments[4]));
        Configuration settings = Configuration.fromMap(Map.of("execution.checkpointing.interval", "1s",
            "execution.checkpointing.dir", folder.toUri().toString(), "rest.bind-address", "127.0.0.1"));
        newestCheckpoint(folder).ifPresent(path -> settings.setString("execution.state-recovery.path", path.toUri().toString()));
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(arguments[0]).setGroupId(arguments[1])
            .setTopics(arguments[2]).setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaSink<String> sink = KafkaSink.<String>builder().setBootstrapServers(arguments[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(arguments[1])
            .setProperty("transaction.timeout.ms", "600000") // Flink's default of an hour exceeds transaction.max.timeout.ms
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(arguments[3])
                .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build())
            .build();
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers").uid("source").sinkTo(sink).uid("sink");
        flink.execute();
    }

    private static Optional<Path> newestCheckpoint(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            return files.filter(file -> file.endsWith("_metadata")).max(Comparator.comparingLong(file -> file.toFile().lastModified()));
        }
    }
}
