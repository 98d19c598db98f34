"""The environments and ports of compose files that are published for Kafka's images."""

COMMON = {
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": 1,
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": 0,
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": 1,
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": 1,
    "KAFKA_LOG_DIRS": "/tmp/kraft-combined-logs",
}
APACHE = COMMON | {"CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw"}

# apache/kafka, docker/examples/docker-compose-files/single-node/plaintext
APACHE_SINGLE = {"broker": {"ports": ["9092:9092"], "environment": APACHE | {
    "KAFKA_NODE_ID": 1,
    "KAFKA_LISTENERS": "CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@broker:29093",
}}}

# apache/kafka, docker/examples/docker-compose-files/single-node/ssl
APACHE_SSL = {"broker": {"ports": ["9093:9093"], "volumes": ["./:/etc/kafka/secrets"], "environment": APACHE | {
    "KAFKA_NODE_ID": 1,
    "KAFKA_LISTENERS": "SSL://:9093,CONTROLLER://:29093,SSL-INTERNAL://:19093",
    "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9093,SSL-INTERNAL://broker:19093",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "SSL-INTERNAL",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@broker:29093",
    "KAFKA_SSL_KEYSTORE_FILENAME": "kafka01.keystore.jks",
    "KAFKA_SSL_KEYSTORE_CREDENTIALS": "kafka_keystore_creds",
    "KAFKA_SSL_KEY_CREDENTIALS": "kafka_ssl_key_creds",
    "KAFKA_SSL_TRUSTSTORE_FILENAME": "kafka.truststore.jks",
    "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "kafka_truststore_creds",
    "KAFKA_SSL_CLIENT_AUTH": "required",
    "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": "",
}}}

# apache/kafka, docker/examples/docker-compose-files/cluster/combined/plaintext
APACHE_COMBINED = {f"kafka-{n}": {"ports": [f"{n + 1}9092:9092"], "environment": APACHE | {
    "KAFKA_NODE_ID": n,
    "KAFKA_LISTENERS": "PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092",
    "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://kafka-{n}:19092,PLAINTEXT_HOST://localhost:{n + 1}9092",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093",
}} for n in (1, 2, 3)}

# apache/kafka, docker/examples/docker-compose-files/cluster/isolated/plaintext
VOTERS = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@controller-1:9093,2@controller-2:9093,3@controller-3:9093"}
APACHE_ISOLATED = {f"controller-{n}": {"environment": VOTERS | {
    name: value for name, value in APACHE.items() if name != "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"
} | {
    "KAFKA_NODE_ID": n,
    "KAFKA_PROCESS_ROLES": "controller",
    "KAFKA_LISTENERS": "CONTROLLER://:9093",
}} for n in (1, 2, 3)} | {f"kafka-{n}": {"ports": [f"{n + 1}9092:9092"], "environment": APACHE | VOTERS | {
    "KAFKA_NODE_ID": n + 3,
    "KAFKA_PROCESS_ROLES": "broker",
    "KAFKA_LISTENERS": "PLAINTEXT://:19092,PLAINTEXT_HOST://:9092",
    "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://kafka-{n}:19092,PLAINTEXT_HOST://localhost:{n + 1}9092",
}} for n in (1, 2, 3)}

# confluentinc/cp-all-in-one, cp-all-in-one-kraft
CONFLUENT = {"broker": {"ports": ["9092:9092", "9101:9101"], "environment": COMMON | {
    "KAFKA_BROKER_ID": 1,
    "KAFKA_NODE_ID": 1,
    "KAFKA_LISTENERS": "PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@broker:29093",
    "KAFKA_JMX_PORT": 9101,
    "KAFKA_JMX_HOSTNAME": "localhost",
}}}

# What files for bitnami/kafka have in common.
BITNAMI = {"kafka": {"ports": ["9092:9092"], "volumes": ["bitnami:/bitnami"], "environment": {
    "KAFKA_ENABLE_KRAFT": "yes",
    "KAFKA_KRAFT_CLUSTER_ID": "development",
    "KAFKA_CFG_NODE_ID": 0,
    "KAFKA_CFG_PROCESS_ROLES": "controller,broker",
    "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS": "0@kafka:9093",
    "KAFKA_CFG_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "KAFKA_CFG_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9092",
}}}
