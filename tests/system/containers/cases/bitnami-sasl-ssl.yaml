# Users from variables and a secret, JKS files, and the generated settings for tools.
x-client: ssl plain scram sasl-ssl
x-refused: ssl plain sasl-ssl wrong-password
services:
  kafka:
    image: bitnami/kafka
    ports: ["9092:9092"]
    volumes: ["./secrets:/opt/bitnami/kafka/config/certs:ro", "./secrets/ann:/run/secrets/ann:ro"]
    environment:
      KAFKA_CFG_NODE_ID: 1
      KAFKA_CFG_PROCESS_ROLES: broker,controller
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: SASL_SSL://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_SSL://localhost:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: SASL_SSL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: SASL_SSL
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: SCRAM-SHA-256
      KAFKA_CONTROLLER_PASSWORD: controller-pw
      KAFKA_INTER_BROKER_PASSWORD: broker-pw
      KAFKA_CLIENT_USERS: ann
      KAFKA_CLIENT_PASSWORDS_FILE: /run/secrets/ann
      KAFKA_CLIENT_LISTENER_NAME: SASL_SSL
      KAFKA_CERTIFICATE_PASSWORD: store-pw
    healthcheck:
      test: kafka-topics.sh --bootstrap-server kafka:9092 --list --command-config /opt/bitnami/kafka/config/producer.properties
      interval: 1s
      retries: 60
