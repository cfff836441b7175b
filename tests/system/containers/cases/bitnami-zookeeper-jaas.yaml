# An older file: ZooKeeper, no broker id, and a JAAS file that no variable names.
x-client: plain
x-refused: plain wrong-password
services:
  kafka:
    image: bitnami/kafka
    ports: ["9092:9092"]
    extra_hosts: ["zookeeper:host-gateway"]
    volumes: ["data:/bitnami", "./secrets/jaas.conf:/opt/bitnami/kafka/config/kafka_jaas.conf:ro"]
    environment:
      ALLOW_PLAINTEXT_LISTENER: "yes"
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2181/bitnami
      KAFKA_CFG_LISTENERS: CLIENT://:9092,INTERNAL://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: CLIENT://localhost:9092,INTERNAL://:9093
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT
volumes:
  data:
