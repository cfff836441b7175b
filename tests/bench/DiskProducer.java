import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Java's producer with its defaults, at full speed: DiskProducer ADDRESS SECONDS COUNT. It has the topics, the records and the output of
 * disk_client.c.
 */
public final class DiskProducer {
    private static final byte[] VALUE = new byte[1024];

    public static void main(String[] arguments) throws Exception {
        long seconds = Long.parseLong(arguments[1]);
        long count = Long.parseLong(arguments[2]);
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0]), new ByteArraySerializer(), new ByteArraySerializer());
        for (int i = 0; i < 3; i++) producer.send(new ProducerRecord<>("first", i, null, VALUE)).get();
        producer.partitionsFor("row");
        AtomicLong acked = new AtomicLong();
        Callback onDelivery = (metadata, error) -> {
            if (error != null) fail(error.toString());
            acked.incrementAndGet();
        };
        System.out.println("ready");
        if (System.in.read() != '\n') fail("no line has come");
        long beganNs = System.nanoTime();
        long sent = 0;
        for (; sent < count && System.nanoTime() - beganNs < seconds * 1_000_000_000; sent++)
            producer.send(new ProducerRecord<>("row", VALUE), onDelivery);
        if (sent == count) producer.flush();
        long done = acked.get();
        System.out.println("count " + done + "\nper-s " + done * 1_000_000_000 / (System.nanoTime() - beganNs));
        Runtime.getRuntime().halt(0); // An orderly end would send what is in the buffer.
    }

    private static void fail(String why) {
        System.err.println("DiskProducer: " + why);
        Runtime.getRuntime().halt(1);
    }
}
