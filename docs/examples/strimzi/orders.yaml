# The label is the one that Strimzi's deployments select by default.
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: orders
  labels: {strimzi.io/cluster: my-cluster}
spec:
  partitions: 6
  config: {retention.ms: 604800000}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: shop
  labels: {strimzi.io/cluster: my-cluster}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: orders}, operations: [Read, Write]}
      - {resource: {type: group, name: billing}, operations: [Read]}
  quotas: {producerByteRate: 10485760}
