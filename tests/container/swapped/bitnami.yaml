# In the style of bitnami/kafka: KAFKA_CFG_ variables, and topics from a variable.
services:
  broker:
    image: millrace
    environment:
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@broker:9093
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://broker:9092
      - KAFKA_CREATE_TOPICS=orders:6:1,users:2:1:compact
    healthcheck:
      test: kafka-topics.sh --list --bootstrap-server localhost:9092 | grep -cx 'orders\|users' | grep 2
      interval: 1s
      retries: 60
  setup:
    image: millrace
    depends_on:
      broker: {condition: service_healthy}
    command: /opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server broker:9092 --describe --topic users
