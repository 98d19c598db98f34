# In the style of confluentinc/cp-kafka: listeners bound to the container's name, nc, and no wait for health.
services:
  broker:
    image: millrace
    hostname: broker
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://broker:29092,CONTROLLER://broker:29093,HOST://broker:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
    healthcheck:
      test: nc -z broker 9092 && millrace topic ls
      interval: 1s
      retries: 60
  setup:
    image: millrace
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        kafka-topics --bootstrap-server broker:29092 --list
        kafka-topics --bootstrap-server broker:29092 --create --if-not-exists --topic orders --partitions 6
        cub kafka-ready -b broker:29092 1 30
        /usr/bin/kafka-topics --bootstrap-server PLAINTEXT://broker:29092 --create --topic users --partitions 2 \
          --config cleanup.policy=compact
