"""The rows, disks and systems of disks.py. README.md explains the method."""

from dataclasses import dataclass

RECORD_BYTES = 1024
ORDINARY = "ordinary"  # the checkout's own disk, whose operations are not counted
DISKS = {"cloud": 125e6, "desktop": 1000e6, ORDINARY: float("inf")}  # bytes a second, as in tests/support/slow_disk/main.c
RELEASE = "2352b8b1"


@dataclass(frozen=True)
class Row:
    title: str
    work: str  # of disk_client.c, or `java`
    settings: tuple[str, ...]  # of librdkafka
    partitions: int = 1
    number: int = 1  # records a second, or producers
    batch_bytes: int = 0  # only in the rows at full speed

    def partitions_on(self, nodes: int) -> int:
        """With fewer partitions on a node than requests in flight, the idempotent producer of librdkafka 2.0 spins."""
        return max(self.partitions, 6 * nodes) if self.batch_bytes else self.partitions


def at_full_speed(title: str, batch_bytes: int, partitions: int, producers: int = 1, acks: str = "enable.idempotence=true") -> Row:
    return Row(title, "full", (acks, "linger.ms=100", f"batch.size={batch_bytes}"), partitions, producers, batch_bytes)


ROWS = {
    "acks-1": Row("`acks=1`, one record at a time", "single", ("acks=1", "linger.ms=0")),
    "acks-all": Row("`acks=all`, one record at a time", "single", ("acks=all", "linger.ms=0")),
    "paced": Row("a fixed rate on 100 partitions", "paced", ("enable.idempotence=true", "linger.ms=0"), 100, 1000),
    "small": at_full_speed("16 KiB batches, 100 partitions", 16384, 100),
    "large": at_full_speed("128 KiB batches, 6 partitions a node", 131072, 6),
    "many": at_full_speed("12 producers, 16 KiB batches, 6 partitions a node", 16384, 6, 12),
    "java": Row("Java's producer, 6 partitions a node", "java", (), 6, batch_bytes=16384),
    "commit": Row("an offset commit", "commit", ("group.id=row", "enable.auto.commit=false")),
    "transaction": Row("a transaction on two partitions", "transaction", ("transactional.id=row", "linger.ms=0"), 2),
    "large-acks-1": at_full_speed("`acks=1`, 128 KiB batches, 6 partitions a node", 131072, 6, acks="acks=1"),
}
USUAL_ROWS = [name for name in ROWS if name != "large-acks-1"]


@dataclass(frozen=True)
class System:
    title: str
    node_settings: tuple[str, ...] = ()
    topic_settings: tuple[str, ...] = ()


SYSTEMS = {
    "floor": System("floor"),
    "skiff-fsync": System("Skiff `fsync`"),
    "skiff-os": System("Skiff `os`", node_settings=("log.flush.policy=os",)),
    "skiff-topic-os": System("Skiff, topic with `os`", topic_settings=("flush.policy=os",)),
    "baseline": System("baseline"),
    "kafka": System("Kafka"),
}


def metric_of(disk: str, nodes: int, row: str, figure: str) -> str:
    return f"disks/{disk}/{nodes}/{row}/{figure}"
