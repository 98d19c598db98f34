# Three controllers and three storage nodes. Clients connect to localhost:9092, 10092 and 11092 on this machine, and to
# node-1:19092, node-2:19092 and node-3:19092 from other containers. The web console is at http://localhost:9645.
#
#   deploy/container/build.sh
#   docker compose -f deploy/compose/cluster.yaml up --wait
name: millrace-cluster

x-server: &server
  image: ${MILLRACE_IMAGE:-millrace:latest}
  read_only: true
  restart: on-failure
  stop_grace_period: 1m

x-node: &node
  <<: *server
  # Compose stops a service before those that it depends on, so a node can hand over its partitions.
  depends_on: [controller-101, controller-102, controller-103]
  healthcheck:
    test: [CMD, millrace, node, ls, --timeout, "3"]
    interval: 5s
    start_period: 2m

x-settings: &settings
  CLUSTER_ID: ${CLUSTER_ID:-bWlsbHJhY2UtY29tcG9zZQ}
  KAFKA_CONTROLLER_QUORUM_VOTERS: 101@controller-101:9093,102@controller-102:9093,103@controller-103:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT

x-controller-settings: &controller-settings
  <<: *settings
  KAFKA_PROCESS_ROLES: controller
  KAFKA_CONSOLE_ANONYMOUS_ACCESS: write

x-node-settings: &node-settings
  <<: *settings
  KAFKA_PROCESS_ROLES: broker
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL

services:
  controller-101:
    <<: *server
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 101
    ports: ["127.0.0.1:9645:9645"]
    volumes: ["controller-101:/var/lib/kafka/data"]
  controller-102:
    <<: *server
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 102
    volumes: ["controller-102:/var/lib/kafka/data"]
  controller-103:
    <<: *server
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 103
    volumes: ["controller-103:/var/lib/kafka/data"]
  node-1:
    <<: *node
    environment:
      <<: *node-settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-1:19092,HOST://localhost:9092
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["node-1:/var/lib/kafka/data", "links:/etc/millrace/links"]
  node-2:
    <<: *node
    environment:
      <<: *node-settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-2:19092,HOST://localhost:10092
    ports: ["127.0.0.1:10092:10092"]
    volumes: ["node-2:/var/lib/kafka/data", "links:/etc/millrace/links"]
  node-3:
    <<: *node
    environment:
      <<: *node-settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://node-3:19092,HOST://localhost:11092
    ports: ["127.0.0.1:11092:11092"]
    volumes: ["node-3:/var/lib/kafka/data", "links:/etc/millrace/links"]

volumes:
  controller-101:
  controller-102:
  controller-103:
  node-1:
  node-2:
  node-3:
  # The files of mirror links, shared by the nodes; docs/containers.md says how to add one.
  links:
