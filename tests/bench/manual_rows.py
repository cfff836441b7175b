"""The rows and the chart that the manual publishes. `bench.sh --manual` measures them."""

from dataclasses import dataclass

from disk_rows import RECORD_BYTES, metric_of
from figures import Results

SKIFF, SKIFF_OS, KAFKA = "skiff-fsync", "skiff-os", "kafka"
RECORDS_TO_MB, US_TO_MS = RECORD_BYTES / 1e6, 1e-3


@dataclass(frozen=True)
class Row:
    title: str
    unit: str
    method: str
    metric: str
    factor: float = 1  # from the metric's unit to the row's

    def values(self, results: Results, system: str) -> list[float]:
        return [value * self.factor for value in results.get((system, self.metric), [])]

    @property
    def is_higher_better(self) -> bool:
        return self.unit == "MB/s"


START = Row(
    "Start of a node", "ms", "From the start of the process until a new topic has acknowledged a record.", "start-to-first-ack-ms-1-node"
)
IDLE_MEMORY = Row("Memory of an idle node", "MB", "The resident size, two seconds after that record.", "rss-idle-mb-1-node")
PARTITIONS_MEMORY = Row(
    "Memory with 10,000 partitions", "MB", "The resident size of one node. The partitions are empty.", "rss-10000-partitions-mb"
)
FAILOVER = Row(
    "Pause when a leader is killed",
    "ms",
    "Of three nodes, a leader that is not the active controller gets `kill -9`. This is how long librdkafka gets no acknowledgement.",
    "kill-leader-to-next-ack-ms",
)

PRODUCE_CPU = Row("CPU to produce", "s/GB", "librdkafka writes 300 MB to one node, in batches of 128 KiB.", "PLAINTEXT-small-produce")
TLS_CPU = Row("CPU to produce with TLS", "s/GB", "librdkafka does the same over TLS 1.3.", "SSL-small-produce")
CONSUME_CPU = Row("CPU to consume", "s/GB", "librdkafka reads those 300 MB, which are in the page cache.", "PLAINTEXT-small-consume")
REPLICATE_CPU = Row(
    "CPU to produce with three replicas",
    "s/GB",
    "A load generator writes 600 MB to one partition, in batches of 128 KiB. The figure is the sum of the three nodes.",
    "replicate-rf3-cpu-s-per-gb",
)
REQUEST_CPU = Row(
    "CPU for a small request",
    "µs",
    "1,000 producers write to one partition of one node. Each sends one record of 100 bytes, and waits for the response.",
    "1000-producers-cpu-us",
)

LATENCY = Row(
    "Latency with three replicas, p50",
    "ms",
    "Three nodes take 1,000 records of 100 bytes a second for 10 s. If a record is sent late, the delay counts as latency.",
    "latency-rf3-1000-per-s-p50-us",
    US_TO_MS,
)
TAIL_LATENCY = Row("Latency with three replicas, p99", "ms", "The same run.", "latency-rf3-1000-per-s-p99-us", US_TO_MS)
THROUGHPUT = Row(
    "Throughput of a producer", "MB/s", "A load generator writes 600 MB to one node, in batches of 128 KiB.", "produce-rf1-mb-per-s"
)
FIRST_READ = Row(
    "Throughput of a late consumer",
    "MB/s",
    "The first consumer of those 600 MB starts after the producer has ended.",
    "consume-first-mb-per-s",
)

CLOUD_LATENCY = Row("Latency, p50", "ms", "librdkafka sends one record at a time.", metric_of("cloud", 1, "acks-all", "p50-us"), US_TO_MS)
CLOUD_COMMIT = Row(
    "Offset commit, p50", "ms", "librdkafka commits one offset at a time.", metric_of("cloud", 1, "commit", "p50-us"), US_TO_MS
)
CLOUD_THROUGHPUT = Row(
    "Throughput of a producer",
    "MB/s",
    "librdkafka writes batches of 128 KiB to six partitions.",
    metric_of("cloud", 1, "large", "per-s"),
    RECORDS_TO_MB,
)
CLOUD_JAVA = Row(
    "Throughput of Java's producer",
    "MB/s",
    "It writes to six partitions with its default settings.",
    metric_of("cloud", 1, "java", "per-s"),
    RECORDS_TO_MB,
)

# The names are those of the markers in docs/reference/benchmarks.md.
TABLES = {
    "node": [START, IDLE_MEMORY, PARTITIONS_MEMORY, FAILOVER],
    "cpu": [PRODUCE_CPU, TLS_CPU, CONSUME_CPU, REPLICATE_CPU, REQUEST_CPU],
    "fast": [LATENCY, TAIL_LATENCY, THROUGHPUT, FIRST_READ],
    "cloud": [CLOUD_LATENCY, CLOUD_COMMIT, CLOUD_THROUGHPUT, CLOUD_JAVA],
}
CHART = {
    "A node": [START, IDLE_MEMORY, FAILOVER],
    "On a fast disk": [THROUGHPUT, PRODUCE_CPU, CONSUME_CPU],
    "On a cloud disk": [CLOUD_THROUGHPUT, CLOUD_LATENCY, CLOUD_COMMIT],
}
