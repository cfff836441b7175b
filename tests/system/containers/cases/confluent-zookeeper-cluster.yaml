# Three brokers that know only their ZooKeeper, and get new host names with each container.
x-brokers: 3
x-shared: &shared
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/cluster
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
services:
  kafka:
    image: confluentinc/cp-kafka
    ports: ["9092:9092"]
    extra_hosts: ["zookeeper:host-gateway"]
    volumes: ["data1:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
  kafka2:
    image: confluentinc/cp-kafka
    ports: ["9093:9093"]
    extra_hosts: ["zookeeper:host-gateway"]
    volumes: ["data2:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka2:29092,PLAINTEXT_HOST://localhost:9093
  kafka3:
    image: confluentinc/cp-kafka
    ports: ["9094:9094"]
    extra_hosts: ["zookeeper:host-gateway"]
    volumes: ["data3:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka3:29092,PLAINTEXT_HOST://localhost:9094
volumes:
  data1:
  data2:
  data3:
