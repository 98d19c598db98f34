# One container that is a whole cluster. Clients connect to localhost:9092 on this machine, and to millrace:19092 from
# other containers. The web console is at http://localhost:9645.
#
#   deploy/container/build.sh
#   docker compose -f deploy/compose/single.yaml up --wait
name: millrace
services:
  millrace:
    image: ${MILLRACE_IMAGE:-millrace:latest}
    read_only: true
    stop_grace_period: 1m
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9645:9645
    environment:
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://millrace:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CONSOLE_ANONYMOUS_ACCESS: write
    volumes:
      - data:/var/lib/kafka/data
      - links:/etc/millrace/links  # docs/containers.md says how to add a mirror link
    healthcheck:
      test: [CMD, millrace, status, --timeout, "3"]
      interval: 5s
      start_period: 2m
volumes:
  data:
  links:
