# One broker with only advertised listeners, telemetry, and a container that creates a topic.
x-logs: no effect here. CONFLUENT_METRICS_ENABLE KAFKA_METRIC_REPORTERS
services:
  kafka:
    image: confluentinc/cp-kafka
    ports: ["9092:9092"]
    extra_hosts: ["zookeeper:host-gateway"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_METRIC_REPORTERS: io.confluent.metrics.reporter.ConfluentMetricsReporter
      CONFLUENT_METRICS_ENABLE: "true"
    healthcheck:
      test: kafka-topics --bootstrap-server kafka:29092 --list | grep kept
      interval: 1s
      retries: 60
  init:
    image: confluentinc/cp-kafka
    init: true
    command: >
      bash -c 'cub kafka-ready -b kafka:29092 1 60 &&
      kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic kept && sleep infinity'
volumes:
  data:
