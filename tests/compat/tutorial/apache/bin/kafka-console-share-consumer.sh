#!/usr/bin/env bash
# Stands for the script of that name in a download of Apache Kafka, which Maven does not have.
exec "$SOURCE/tests/compat/kafka-tool.sh" kafka-console-share-consumer "$@"
