# One node with the schema registry and the console, without authentication. docs/operate/containers.md has the addresses.
name: skiff
services:
  kafka:
    image: skiff
    pull_policy: never
    hostname: kafka
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9644:9644"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: DOCKER:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: DOCKER
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_SCHEMA_REGISTRY_LISTENER: 0.0.0.0:8081
      KAFKA_ADMIN_HTTP_LISTENER: 0.0.0.0:9644
      KAFKA_ADMIN_HTTP_RECORDS: write
    volumes: ["data:/var/lib/kafka/data"]
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 30s
    healthcheck:
      test: wget -q -Y off -O - http://127.0.0.1:9644/ready
      interval: 2s
      start_period: 1m
volumes:
  data:
