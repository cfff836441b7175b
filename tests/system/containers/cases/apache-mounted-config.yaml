# A config that was saved on Windows, and a variable that overrides it.
x-logs: nodeId=5
services:
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
    volumes: ["./config:/mnt/shared/config:ro"]
    environment:
      KAFKA_num.partitions: 1
