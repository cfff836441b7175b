import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.utils.Utils;

/** Transactions: commits, aborts, fences, and a copy that is made exactly once. */
final class TransactionCases {
    private static final int PARTITIONS = 4;
    private static final int RECORDS = 1000;
    private static final String STATE_TOPIC = "__transaction_state";
    private static final String[] COMMITTED = {"isolation.level", "read_committed"};

    private TransactionCases() {}

    static void addTo(Map<String, Matrix.Case> cases) {
        cases.put("txn", TransactionCases::commitAndAbort);
        cases.put("txn-fenced", TransactionCases::fenced);
    }

    private static KafkaProducer<byte[], byte[]> transactional(Lab lab, String id) {
        KafkaProducer<byte[], byte[]> producer = lab.producer("transactional.id", id);
        producer.initTransactions();
        return producer;
    }

    /** Begins a transaction with the numbers from `first` up to `end`, and waits until they are in the log. */
    private static void begin(KafkaProducer<byte[], byte[]> producer, String topic, int first, int end) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        producer.beginTransaction();
        for (int i = first; i < end; i++) sent.add(producer.send(new ProducerRecord<>(topic, i % PARTITIONS, null, RecordCases.bytes(i))));
        for (Future<?> one : sent) one.get();
    }

    /** A consumer with these settings reads each number below `end` once, and no other. */
    private static void expectNumbers(Lab lab, String topic, int end, String... settings) {
        Check.same("the records", IntStream.range(0, end).boxed().collect(Collectors.toList()),
            lab.readAll(topic, PARTITIONS, settings).values().stream().flatMap(List::stream)
                .map(record -> RecordCases.number(record.value())).sorted().collect(Collectors.toList()));
    }

    private static void commitAndAbort(Lab lab) throws Exception {
        String topic = lab.topic("txn", PARTITIONS, 3);
        TopicPartition first = new TopicPartition(topic, 0);
        try (KafkaProducer<byte[], byte[]> producer = transactional(lab, topic);
             KafkaConsumer<byte[], byte[]> consumer = lab.consumer(COMMITTED)) {
            begin(producer, topic, 0, 100);
            Check.same("the stable offset while it is open", 0L, consumer.endOffsets(List.of(first)).get(first));
            producer.commitTransaction();
            begin(producer, topic, 200, 300);
            producer.abortTransaction();
            begin(producer, topic, 100, 200);
            producer.commitTransaction();
        }
        expectNumbers(lab, topic, 200, COMMITTED);
        expectNumbers(lab, topic, 300);
    }

    private static void fenced(Lab lab) throws Exception {
        String topic = lab.topic("fenced", PARTITIONS, 3);
        try (KafkaProducer<byte[], byte[]> old = transactional(lab, topic)) {
            begin(old, topic, 100, 200);
            try (KafkaProducer<byte[], byte[]> successor = transactional(lab, topic)) {
                begin(successor, topic, 0, 100);
                Check.fails("the old producer's commit", ProducerFencedException.class, old::commitTransaction);
                successor.commitTransaction();
            }
        }
        expectNumbers(lab, topic, 100, COMMITTED);
    }

    /** Copies a topic. Its group and its transactional id have the name of the output. */
    private static final class Copier implements AutoCloseable {
        final KafkaProducer<byte[], byte[]> producer;
        final KafkaConsumer<byte[], byte[]> consumer;
        private final String output;
        private ConsumerRecords<byte[], byte[]> batch;

        /** A library that knows only the classic protocol ignores `protocol`. */
        Copier(Lab lab, String input, String output, String protocol) {
            this.output = output;
            producer = transactional(lab, output);
            // Java does not send LeaveGroup again if the coordinator has moved. The successor then waits for this session to expire.
            consumer = protocol.equals("classic")
                    ? lab.consumer("group.id", output, "group.protocol", protocol, "max.poll.records", "50", "session.timeout.ms", "15000")
                    : lab.consumer("group.id", output, "group.protocol", protocol, "max.poll.records", "50");
            consumer.subscribe(Collections.singleton(input));
        }

        /** Writes the next batch and its offsets, and leaves the transaction open. */
        void stage() {
            Check.await("more input", 40, () -> !(batch = consumer.poll(Duration.ofMillis(100))).isEmpty());
            producer.beginTransaction();
            for (ConsumerRecord<byte[], byte[]> record : batch) producer.send(new ProducerRecord<>(output, record.value(), record.value()));
            producer.flush();
            ClientApi.sendOffsets(producer, ExactlyOnce.offsetsAfter(batch), consumer, output);
        }

        /** Returns how many records the transaction had. */
        int commit() {
            producer.commitTransaction();
            return batch.count();
        }

        @Override public void close() {
            consumer.close();
            producer.close();
        }
    }

    static void pipeline(Lab lab) throws Exception {
        String input = lab.topic("eos-input", PARTITIONS, 3);
        String output = lab.topic("eos-output", PARTITIONS, 3, "min.insync.replicas", "2");
        GroupCases.produce(lab, input, 0, RECORDS);
        try (Copier first = new Copier(lab, input, output, "classic")) {
            first.stage();
            int copied = first.commit();
            first.stage();
            first.consumer.close();
            try (Copier second = new Copier(lab, input, output, "consumer")) {
                second.stage();
                int partition = Utils.abs(output.hashCode()) % second.consumer.partitionsFor(STATE_TOPIC).size();
                Check.same("the status of the kill", 0, lab.killLeader(STATE_TOPIC, partition).waitFor());
                for (copied += second.commit(); copied < RECORDS; copied += second.commit()) second.stage();
            }
        }
        expectNumbers(lab, output, RECORDS, COMMITTED);
    }
}
