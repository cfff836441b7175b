#!/usr/bin/env bash
# Stands for the script of that name in a download of Apache Kafka, which Maven does not have.
KAFKA_NODE_OPTS=-XX:TieredStopAtLevel=1 exec "$SOURCE/tests/compat/kafka-node.sh" server --config "$1"
