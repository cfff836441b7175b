# No variable at all.
services:
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
    healthcheck:
      test: [CMD, nc, -z, localhost, "9092"]
      interval: 1s
      retries: 60
