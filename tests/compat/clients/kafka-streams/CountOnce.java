import static org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD;
import static org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;

import java.io.FileReader;
import java.io.IOException;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * Counts numbers by their last digit, with exactly_once_v2. For the Nth number that ends in 7 it writes the Nth of 7, 17, 27 and so on.
 * So the output equals the input only if the repartition topic, the store, its changelog and the output all take each record once.
 *
 *   java [-Dgroup.protocol=streams] [-Dclient.config=FILE] [-Dreplaces.threads=true] CountOnce BOOTSTRAP NAME INPUT OUTPUT FOLDER
 */
public final class CountOnce {
    public static void main(String[] arguments) throws IOException {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("application.id", arguments[1]);
        settings.put("state.dir", arguments[4]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("replication.factor", 3);
        settings.put("commit.interval.ms", 500);
        settings.put("group.protocol", System.getProperty("group.protocol", "classic"));
        if (settings.get("group.protocol").equals("classic")) settings.put("session.timeout.ms", 10000); // else the group's setting
        // A client that loses all connections would forget its metadata. In a rebalance, Streams then misses its input and ends.
        settings.put("metadata.recovery.strategy", "none");
        settings.put("statestore.cache.max.bytes", 0); // every count is written
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        if (System.getProperty("client.config") != null) settings.load(new FileReader(System.getProperty("client.config")));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(arguments[2]).groupBy((key, number) -> number.substring(number.length() - 1)).count().toStream()
            .mapValues((digit, count) -> Long.toString(10 * (count - 1) + Long.parseLong(digit))).to(arguments[3]);
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(
            error -> Boolean.getBoolean("replaces.threads") || isRaceOfClient(error) ? REPLACE_THREAD : SHUTDOWN_CLIENT);
        streams.start();
    }

    /** A client that is evicted while it leaves can send its topology with an epoch other than 0, which the protocol forbids. */
    private static boolean isRaceOfClient(Throwable error) {
        return String.valueOf(error.getMessage()).contains("Topology can only be provided when (re-)joining");
    }
}
