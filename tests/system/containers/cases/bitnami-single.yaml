# One node with an init script, started by a command of its own.
services:
  kafka:
    image: bitnami/kafka
    ports: ["9092:9092"]
    command: /opt/bitnami/scripts/kafka/entrypoint.sh /run.sh
    volumes: ["data:/bitnami", "./init:/docker-entrypoint-initdb.d"]
    environment:
      KAFKA_CFG_NODE_ID: 1
      KAFKA_CFG_PROCESS_ROLES: broker,controller
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092
      KAFKA_ENABLE_KRAFT: "yes"
      KAFKA_CFG_MAX_REQUEST_SIZE: 2000000
    healthcheck:
      test: /opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --list | grep from-script
      interval: 1s
      retries: 60
volumes:
  data:
