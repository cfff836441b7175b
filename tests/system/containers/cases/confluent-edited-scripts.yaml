# A command that edits the start scripts, as KRaft needed before Confluent 7.4.
services:
  kafka:
    image: confluentinc/cp-kafka
    ports: ["9092:9092"]
    command:
      - bash
      - -ec
      - |
        sed -i /ZOOKEEPER/d /etc/confluent/docker/configure
        echo kafka-storage format -g -t edited -c /etc/kafka/kafka.properties >>/etc/confluent/docker/ensure
        /etc/confluent/docker/run
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092
    healthcheck:
      test: /bin/kafka-cluster cluster-id --bootstrap-server kafka:9092 | grep edited
      interval: 1s
      retries: 60
