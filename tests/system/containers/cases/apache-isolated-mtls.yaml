# A controller and two brokers, with JKS files and their passwords in files.
x-brokers: 2
x-client: ssl certificate
x-refused: ssl
x-shared: &shared
  KAFKA_PROCESS_ROLES: broker
  KAFKA_CONTROLLER_QUORUM_VOTERS: 9@controller:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: SSL-INNER:SSL,SSL:SSL,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: SSL-INNER
  KAFKA_DEFAULT_REPLICATION_FACTOR: 2
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_SECURITY_PROTOCOL: SSL
  KAFKA_SSL_CLIENT_AUTH: required
  KAFKA_SSL_KEYSTORE_FILENAME: kafka.keystore.jks
  KAFKA_SSL_TRUSTSTORE_FILENAME: kafka.truststore.jks
  KAFKA_SSL_KEY_CREDENTIALS: password
  KAFKA_SSL_KEYSTORE_CREDENTIALS: password
  KAFKA_SSL_TRUSTSTORE_CREDENTIALS: password
services:
  controller:
    image: apache/kafka
    environment:
      KAFKA_NODE_ID: 9
      KAFKA_PROCESS_ROLES: controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 9@controller:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: ""
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
    volumes: ["./secrets:/etc/kafka/secrets:ro"]
    environment:
      <<: *shared
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: SSL-INNER://kafka:19092,SSL://localhost:9092
  kafka2:
    image: apache/kafka
    ports: ["9093:9093"]
    volumes: ["./secrets:/etc/kafka/secrets:ro"]
    environment:
      <<: *shared
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: SSL-INNER://kafka2:19092,SSL://localhost:9093
