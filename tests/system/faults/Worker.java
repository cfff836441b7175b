import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client's worker for real_clients.py. */
public final class Worker {
    public static void main(String[] arguments) throws InterruptedException {
        String role = arguments[1], name = arguments[2];
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("client.id", name);
        if (role.equals("classic") || role.equals("consumer")) consume(settings, role, name);
        else produce(settings, role, name);
    }

    private static void consume(Properties settings, String protocol, String name) {
        settings.put("group.id", name);
        settings.put("group.protocol", protocol);
        settings.put("auto.offset.reset", "earliest");
        settings.put("auto.commit.interval.ms", 100);
        if (protocol.equals("classic")) settings.put("heartbeat.interval.ms", 500);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                if (!partitions.isEmpty()) System.out.println("assigned");
            }
        });
        while (true) consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(record.value()));
    }

    private static void produce(Properties settings, String role, String name) throws InterruptedException {
        settings.put("enable.idempotence", !role.equals("plain"));
        settings.put("batch.size", 200);
        if (role.equals("transactional")) settings.put("transactional.id", name);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        if (role.equals("transactional")) producer.initTransactions();
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            String line = input.nextLine();
            try {
                if (line.equals("begin")) producer.beginTransaction();
                else if (line.equals("commit")) producer.commitTransaction();
                else for (var sent : Stream.of(line.split(" ")).map(v -> producer.send(new ProducerRecord<>(name, v))).toList()) sent.get();
                System.out.println("ok");
            } catch (KafkaException | ExecutionException error) {
                System.out.println("error " + error);
            }
        }
    }
}
