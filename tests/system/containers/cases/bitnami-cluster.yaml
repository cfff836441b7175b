# Three nodes with ids from a command, which advertise host names that change with each container.
x-brokers: 3
x-shared: &shared
  KAFKA_KRAFT_CLUSTER_ID: twentytwoletterslongid
  KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:19093,1@kafka2:19093,2@kafka3:19093
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_CFG_DEFAULT_REPLICATION_FACTOR: 3
services:
  kafka:
    image: bitnami/kafka
    ports: ["9092:9092"]
    volumes: ["data1:/bitnami/kafka"]
    environment:
      <<: *shared
      KAFKA_NODE_ID_COMMAND: echo $$((1 - 1))
      KAFKA_CFG_LISTENERS: INTERNAL://:19092,CONTROLLER://:19093,EXTERNAL://:9092
      KAFKA_CFG_ADVERTISED_LISTENERS: INTERNAL://:19092,EXTERNAL://localhost:9092
  kafka2:
    image: bitnami/kafka
    ports: ["9093:9093"]
    volumes: ["data2:/bitnami/kafka"]
    environment:
      <<: *shared
      KAFKA_NODE_ID_COMMAND: echo $$((2 - 1))
      KAFKA_CFG_LISTENERS: INTERNAL://:19092,CONTROLLER://:19093,EXTERNAL://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: INTERNAL://:19092,EXTERNAL://localhost:9093
  kafka3:
    image: bitnami/kafka
    ports: ["9094:9094"]
    volumes: ["data3:/bitnami/kafka"]
    environment:
      <<: *shared
      KAFKA_NODE_ID_COMMAND: echo $$((3 - 1))
      KAFKA_CFG_LISTENERS: INTERNAL://:19092,CONTROLLER://:19093,EXTERNAL://:9094
      KAFKA_CFG_ADVERTISED_LISTENERS: INTERNAL://:19092,EXTERNAL://localhost:9094
volumes:
  data1:
  data2:
  data3:
