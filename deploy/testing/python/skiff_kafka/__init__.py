"""A Kafka-compatible broker for each test: pytest's fixture `kafka`, or `with Kafka() as kafka`."""

from .cluster import Kafka, Node, Record, SkiffError

__all__ = ["Kafka", "Node", "Record", "SkiffError"]
