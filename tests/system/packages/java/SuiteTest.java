import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import skiff.kafka.*;

class SuiteTest {
    static final String AWKWARD = "\"two\"\\\n\t\u00e9\ud83d\udea3,]}";

    @Timeout(120)
    static class Passing {
        @RegisterExtension final SkiffKafka kafka = new SkiffKafka();

        @Test
        void recordsAndGroup() {
            try (var producer = Shop.producer(kafka.bootstrap(), null)) {
                var record = new ProducerRecord<>("orders", 0, 7L, "\0", AWKWARD);
                record.headers().add("none", null);
                for (int i = 0; i < 1500; i++) producer.send(record);
            }
            StoredRecord last = kafka.records("orders").get(1499);
            assertEquals(List.of(1499L, 7L), List.of(last.offset(), last.timestamp()));
            assertArrayEquals(new byte[1], last.key());
            assertEquals(AWKWARD, new String(last.value(), UTF_8));
            assertEquals(List.of(new StoredRecord.Header("none", null)), last.headers());

            Map<String, Object> settings = Map.of("bootstrap.servers", kafka.bootstrap(), "group.id", AWKWARD, "auto.offset.reset",
                                                  "earliest", "heartbeat.interval.ms", 100);
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("orders"));
                assertEquals(AWKWARD, consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
                var before = consumer.groupMetadata();
                kafka.rebalance(AWKWARD);
                while (consumer.groupMetadata().generationId() == before.generationId()) consumer.poll(Duration.ofMillis(50));
                kafka.evictMember(AWKWARD, before.memberId());
                while (consumer.groupMetadata().memberId().equals(before.memberId())) consumer.poll(Duration.ofMillis(50));
            }
        }

        @Test
        void transactions() throws Exception {
            for (String id : List.of("fenced", "expired", "committed")) {
                try (var producer = Shop.producer(kafka.bootstrap(), id)) {
                    producer.initTransactions();
                    producer.beginTransaction();
                    producer.send(new ProducerRecord<>("orders", id)).get();
                    if (id.equals("fenced")) kafka.fenceProducer(id);
                    if (id.equals("expired")) kafka.expireTransaction(id);
                    if (id.equals("committed"))
                        producer.commitTransaction();
                    else
                        assertThrows(KafkaException.class, producer::commitTransaction);
                }
            }
            assertEquals(List.of("committed"), kafka.records("orders").stream().map(record -> new String(record.value(), UTF_8)).toList());
        }

        static void register(SkiffKafka kafka) throws IOException {
            var post = URI.create(kafka.registryUrl() + "/subjects/orders-value/versions").toURL().openConnection();
            post.setRequestProperty("Content-Type", "application/json");
            post.setDoOutput(true);
            post.getOutputStream().write("{\"schema\":\"\\\"string\\\"\"}".getBytes(UTF_8));
            assertTrue(new String(post.getInputStream().readAllBytes(), UTF_8).contains("\"id\":1"));
        }

        @Test
        void schemas() throws Exception {
            kafka.fault(new Fault().api("SchemaRegistry").error("503"), () -> assertThrows(IOException.class, () -> register(kafka)));
            register(kafka);
            kafka.send(new SentRecord("orders").value("\"oar\"").valueSubject("orders-value"));
            assertEquals("\0\0\0\0\1\6oar", kafka.records("orders").get(0).valueText());
            assertEquals("\"oar\"", kafka.decodedRecords("orders", 1).get(0).valueText());
        }

        @Test
        void topicsAndSending() {
            kafka.createTopic("orders", 2, Map.of("retention.ms", -1));
            var late = assertThrows(IllegalStateException.class, () -> kafka.records("orders", 1, Duration.ofMillis(50)));
            assertEquals("after 0.05 s, orders has 0 of 1 records", late.getMessage());
            kafka.send(new SentRecord("orders").key(new byte[] {-1}).header(AWKWARD, (String) null).partition(1).timestamp(7));
            kafka.send("orders", null, AWKWARD);
            List<StoredRecord> records = kafka.records("orders", 2);
            assertEquals(List.of(1, 7L), List.of(records.get(0).partition(), records.get(0).timestamp()));
            assertArrayEquals(new byte[] {-1}, records.get(0).key());
            assertEquals(List.of(new StoredRecord.Header(AWKWARD, null)), records.get(0).headers());
            assertEquals(AWKWARD, records.get(1).valueText());
        }

        @Test
        void recordsAreComparedByTheirBytes() {
            for (int i = 0; i < 2; i++) kafka.send(new SentRecord("orders").value("oar").header("card", "4711"));
            List<StoredRecord> records = kafka.records("orders");
            assertTrue(records.get(0).headers().contains(new StoredRecord.Header("card", "4711".getBytes(UTF_8))));
            assertEquals(new HashSet<>(records), new HashSet<>(kafka.records("orders")));
            assertNotEquals(records.get(0), records.get(1));
            assertTrue(records.toString().contains("value=oar, headers=[Header[key=card, value=4711]]"));
        }

        @Test
        void settingsThatAreNoStrings() {
            List<String> policy = List.of("compact", "delete");
            kafka.createTopic("orders", 1, Map.of("cleanup.policy", policy, "message.timestamp.type", TimestampType.LOG_APPEND_TIME));
            new SkiffKafka().withConfig("log.cleanup.policy", policy).start().close();
        }

        @Test
        void startedByHand() {
            var own = new SkiffKafka().withPort(9092).withRegistryPort(8081).withHost("127.0.0.2");
            for (int run = 0; run < 2; run++) {
                try (var started = own.start()) {
                    assertEquals("127.0.0.2:9092 http://127.0.0.2:8081", started.bootstrap() + " " + started.registryUrl());
                    started.createTopic("orders", 1);
                }
                assertThrows(IllegalStateException.class, own::registryUrl);
            }
        }

        void hitAnd(Runnable action) throws Exception {
            kafka.fault(new Fault().api("Produce").delayMs(1), () -> {
                Shop.order(kafka.bootstrap());
                action.run();
            });
        }

        @Test
        void faultsOnANodeThatRestartsOrPauses() throws Exception {
            Node node = kafka.nodes().get(0);
            hitAnd(node::restart);
            var failure = assertThrows(AssertionError.class, () -> kafka.fault(new Fault().api("Fetch").close(), () -> {
                node.restart();
                hitAnd(node::pause); // with the same id
            }));
            assertTrue(failure.getMessage().contains("never hit: {api=Fetch"));
            node.resume();
            try (var left = URI.create(node.adminUrl() + "/faults").toURL().openStream()) {
                assertTrue(new String(left.readAllBytes(), UTF_8).contains("\"faults\":[]"));
            }
            hitAnd(node::kill);
        }

        @Test
        void faultsAndMistakes() throws Exception {
            assertThrows(IllegalArgumentException.class, () -> kafka.records("orders"));
            Fault refusal = new Fault().api("Produce").error("INVALID_RECORD").unlimited();
            assertThrows(ExecutionException.class, () -> kafka.fault(refusal, () -> Shop.order(kafka.bootstrap())));
            Shop.order(kafka.bootstrap());
            var misspelt = new SkiffKafka().withConfig("num.partition", 2);
            assertTrue(assertThrows(IllegalStateException.class, () -> misspelt.beforeEach(null)).getMessage().contains("did you mean"));
        }
    }

    static class Shared {
        @RegisterExtension static final SkiffKafka KAFKA = new SkiffKafka().withNodes(3);

        @BeforeAll
        static void order() throws Exception {
            Shop.order(KAFKA.bootstrap());
        }

        @Test
        void failover() {
            Node leader = KAFKA.leaderOf("orders", 0);
            leader.kill();
            assertNotEquals(leader, KAFKA.leaderOf("orders", 0));
            leader.restart();
            leader.pause();
            leader.resume();
        }

        @AfterAll
        static void theOrderIsThere() {
            assertEquals(1, KAFKA.records("orders").size());
        }
    }

    static class Failing {
        @RegisterExtension final SkiffKafka kafka = new SkiffKafka().withConfig("colour", "blue");

        @Test
        void hitsNoFault() {
            kafka.fault(new Fault().api("Produce").close(), () -> {});
        }
    }

    static class Killed {
        @RegisterExtension final SkiffKafka kafka = new SkiffKafka().withNodes(3);

        // A JVM refuses to kill itself, so a second one does it.
        @Test
        void killsItsRunner() throws Exception {
            kafka.nodes().get(1).pause();
            new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-cp", ".:lib/*", "SuiteTest").start().waitFor();
        }
    }

    public static void main(String[] arguments) { ProcessHandle.current().parent().orElseThrow().destroyForcibly(); }
}
