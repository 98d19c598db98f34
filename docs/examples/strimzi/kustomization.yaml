# Connects Strimzi's standalone operators to Millrace. It belongs in the install folder of Strimzi 1.2; see
# docs/operators.md.
resources:
  - topic-operator/01-ServiceAccount-strimzi-topic-operator.yaml
  - topic-operator/02-Role-strimzi-topic-operator.yaml
  - topic-operator/03-RoleBinding-strimzi-topic-operator.yaml
  - topic-operator/04-Crd-kafkatopic.yaml
  - topic-operator/05-Deployment-strimzi-topic-operator.yaml
  - user-operator/01-ServiceAccount-strimzi-user-operator.yaml
  - user-operator/02-Role-strimzi-user-operator.yaml
  - user-operator/03-RoleBinding-strimzi-user-operator.yaml
  - user-operator/04-Crd-kafkauser.yaml
  - user-operator/05-Deployment-strimzi-user-operator.yaml
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: strimzi-topic-operator}
      spec:
        template:
          spec:
            containers:
              - name: strimzi-topic-operator
                env:
                  - {name: STRIMZI_KAFKA_BOOTSTRAP_SERVERS, value: "m1.example:9092,m2.example:9092"}
                  - {name: STRIMZI_SECURITY_PROTOCOL, value: SASL_SSL}
                  - {name: STRIMZI_TLS_TRUSTED_CERTS_SECRET_NAME, value: millrace-ca}
                  - {name: STRIMZI_CLUSTER_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
                  - {name: STRIMZI_SASL_ENABLED, value: "true"}
                  - {name: STRIMZI_SASL_MECHANISM, value: scram-sha-512}
                  - {name: STRIMZI_SASL_USERNAME, value: gitops}
                  - {name: STRIMZI_SASL_PASSWORD, valueFrom: {secretKeyRef: {name: millrace-gitops, key: password}}}
  # Strimzi's role does not let the topic operator read the certificate.
  - target: {kind: Role, name: strimzi-topic-operator}
    patch: |
      - op: add
        path: /rules/-
        value: {apiGroups: [""], resources: [secrets], resourceNames: [millrace-ca], verbs: [get]}
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: strimzi-user-operator}
      spec:
        template:
          spec:
            containers:
              - name: strimzi-user-operator
                env:
                  - {name: STRIMZI_KAFKA_BOOTSTRAP_SERVERS, value: "m1.example:9092,m2.example:9092"}
                  # Without this, the operator deletes every user that has no KafkaUser, including its own.
                  - {name: STRIMZI_IGNORED_USERS_PATTERN, value: ".*"}
                  - {name: STRIMZI_CLUSTER_CA_CERT_SECRET_NAME, value: millrace-ca}
                  - {name: GITOPS_PASSWORD, valueFrom: {secretKeyRef: {name: millrace-gitops, key: password}}}
                  # The operator logs this value, so it only refers to the password.
                  - name: STRIMZI_KAFKA_ADMIN_CLIENT_CONFIGURATION
                    value: |
                      security.protocol=SASL_SSL
                      sasl.mechanism=SCRAM-SHA-512
                      config.providers=env
                      config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
                      sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
                        username="gitops" password="${env:GITOPS_PASSWORD}";
