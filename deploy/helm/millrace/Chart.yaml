apiVersion: v2
name: millrace
description: Event streaming on the Apache Kafka protocol
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
