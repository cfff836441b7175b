# Three nodes, each with the schema registry and the console, without authentication. Any one of them may fail.
# Clients on the host use localhost:9092,localhost:9093,localhost:9094. Containers, also these, use kafka:19092.
name: skiff-cluster

x-node: &node
  image: skiff
  pull_policy: never
  networks:
    default:
      aliases: [kafka]
  read_only: true
  cap_drop: [ALL]
  stop_grace_period: 30s
  healthcheck:
    test: wget -q -Y off -O - http://127.0.0.1:9644/ready
    interval: 2s
    start_period: 1m

x-settings: &settings
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: kafka1:19093,kafka2:19093,kafka3:19093
  KAFKA_LISTENERS: DOCKER://:19092,CONTROLLER://:19093,HOST://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: DOCKER:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: DOCKER
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_SCHEMA_REGISTRY_LISTENER: 0.0.0.0:8081
  KAFKA_ADMIN_HTTP_LISTENER: 0.0.0.0:9644
  KAFKA_ADMIN_HTTP_HOSTS: kafka
  KAFKA_ADMIN_HTTP_RECORDS: write

services:
  kafka1:
    <<: *node
    hostname: kafka1
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:9644:9644"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka1:19092,HOST://localhost:9092
    volumes: ["data1:/var/lib/kafka/data"]
  kafka2:
    <<: *node
    hostname: kafka2
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:8082:8081", "127.0.0.1:9645:9644"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka2:19092,HOST://localhost:9093
    volumes: ["data2:/var/lib/kafka/data"]
  kafka3:
    <<: *node
    hostname: kafka3
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:8083:8081", "127.0.0.1:9646:9644"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka3:19092,HOST://localhost:9094
    volumes: ["data3:/var/lib/kafka/data"]

volumes:
  data1:
  data2:
  data3:
