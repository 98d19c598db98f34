# In the style of apache/kafka: scripts by their full paths, and a second container that creates the topics.
services:
  broker:
    image: millrace
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:9092
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
    healthcheck:
      test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 > /dev/null 2>&1
      interval: 1s
      retries: 60
  setup:
    image: millrace
    depends_on:
      broker: {condition: service_healthy}
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        /opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server broker:9092
        /opt/kafka/bin/kafka-topics.sh --bootstrap-server broker:9092 --create --topic orders --partitions 6
        /opt/kafka/bin/kafka-topics.sh --create --if-not-exists --topic users --bootstrap-server=broker:9092 \
          --partitions=2 --replication-factor 1 --config cleanup.policy=compact --config segment.ms=60000
