# One node with a volume, JMX, and a relative path in the health check.
x-logs: no effect here. KAFKA_JMX_PORT KAFKA_OPTS
services:
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
    volumes: ["data:/tmp/kraft-combined-logs"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092
      CLUSTER_ID: -my cluster/1
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
      KAFKA_JMX_PORT: 9101
      KAFKA_OPTS: -javaagent:/exporter.jar
    healthcheck:
      test: ./opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server kafka:9092 | grep -e '-my cluster/1'
      interval: 1s
      retries: 60
volumes:
  data:
