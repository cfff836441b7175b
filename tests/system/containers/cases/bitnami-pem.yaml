# PEM files. Clients need a certificate by default.
x-client: ssl certificate
x-refused: ssl
services:
  kafka:
    image: bitnami/kafka
    ports: ["9092:9092"]
    volumes: ["./secrets:/bitnami/kafka/config/certs:ro"]
    environment:
      KAFKA_CFG_NODE_ID: 1
      KAFKA_CFG_PROCESS_ROLES: broker,controller
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: SECURE://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: SECURE://localhost:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: SECURE:SSL,CONTROLLER:PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: SECURE
      KAFKA_TLS_TYPE: PEM
