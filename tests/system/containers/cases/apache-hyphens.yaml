# A listener with a hyphen in a variable's name, and a value of several lines.
x-client: plain
x-refused: plain wrong-password
services:
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: MY-APPS://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: MY-APPS://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: MY-APPS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: MY-APPS
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_LISTENER_NAME_MY-APPS_PLAIN_SASL_JAAS_CONFIG: |
        org.apache.kafka.common.security.plain.PlainLoginModule required \
        username="ann" password="ann-pw" \
        user_ann="ann-pw";
    healthcheck:
      test: bash -c '</dev/tcp/localhost/9092'
      interval: 1s
      retries: 60
