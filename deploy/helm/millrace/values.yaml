# docs/kubernetes.md explains these values.

# Required, and fixed for the life of the cluster. To make one:
#   head -c 16 /dev/urandom | basenc --base64url | cut -c 1-22
clusterId: ""

image:
  # Required: where you have pushed the image of deploy/container/build.sh.
  repository: ""
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Objects are named after the release: with nameOverride, RELEASE-NAME; with fullnameOverride, that name alone. Fixed at
# installation.
nameOverride: ""
fullnameOverride: ""
# Of all objects and pods.
commonLabels: {}

clusterDomain: cluster.local
# How long the cluster's DNS may cache a name. A server in a new pod waits that long, and 5 seconds more, before it is
# ready and leads partitions: until then others may get its old address.
dnsCacheSeconds: 30

# Requires a machine of its own for each controller, and for each node. A controller and a node may share one.
separateMachines: false

# Settings of all servers (docs/settings.md). They are visible in the pods' arguments: pass secrets in extraEnv.
# cluster.name is RELEASE.NAMESPACE unless it is set here.
config: {}

# More variables for all servers, such as a KAFKA_* setting with a secretKeyRef.
extraEnv: []

# How long a restarted server must have been ready before a rolling update takes down the next.
minReadySeconds: 5

# Mounts the token of the servers' ServiceAccount and Kubernetes' CA, with which they can verify the tokens of other
# pods (docs/oauth.md).
automountServiceAccountToken: false

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

controllers:
  # 1, 3 or 5. Fixed at installation.
  replicas: 3
  config: {}
  storage:
    size: 5Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  serviceAccountName: ""
  extraVolumes: []
  extraVolumeMounts: []

nodes:
  # Without zones. The nodes have the ids 100, 101, ...
  replicas: 3
  # One StatefulSet per entry, on the machines with that topology.kubernetes.io/zone. The name is the nodes' rack.
  #   - {name: eu-west-1a, replicas: 2, firstId: 100}
  #   - {name: eu-west-1b, replicas: 2, firstId: 200}
  zones: []
  # If set, an upgrade replaces the working nodes of this zone only, for example to try a change there.
  updateZone: ""
  config: {}
  storage:
    size: 50Gi
    className: ""
  # A node runs one event loop per processor that it may use: set a CPU limit or num.loops on large machines.
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  serviceAccountName: ""
  extraVolumes: []
  extraVolumeMounts: []

# The Jobs that check a change, drain nodes and replace pods in an upgrade or rollback.
hooks:
  # Seconds after which each Job fails. By default 600, and more for each server: start nothing, drain 3600, remove 30,
  # and roll 300 with minReadySeconds and the wait for DNS. For example {roll: 7200}.
  deadlineSeconds: {}
  # Whether Argo CD runs the checks before all other objects of its application. By default it does, unless
  # image.pullSecrets is set: the checks then follow sync wave 0, which may create that Secret, and the servers are in
  # wave 2.
  preSync: null
  # If empty, these three are those of the controllers, so that quotas and limit ranges admit both alike.
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  # An existing ServiceAccount with the rights in templates/hooks.yaml. The chart then creates no accounts and roles.
  serviceAccountName: ""
  extraVolumes: []
  extraVolumeMounts: []

# Objects for the Prometheus Operator (docs/monitoring.md). Its selectors may require labels.
metrics:
  podMonitor:
    enabled: false
    labels: {}
    # Also scrapes the nodes' series for each partition.
    partitions: false
    # More fields of each endpoint, such as interval. With tls.secret or auth.secret, the chart fills in scheme, tlsConfig
    # and basicAuth unless they are given here.
    endpoint: {}
  # The rules of millrace generate alerts. They cover all clusters: enable them in one release for each Prometheus.
  rules:
    enabled: false
    labels: {}

# For the loss of half of the controllers or more. docs/kubernetes.md has the procedure.
restore:
  # A new name begins a restore: every server whose pod is deleted then waits for the operator. Keep it afterwards.
  name: ""
  # Ends the restore. A controller with metadata from before it still does not start.
  finished: false

tls:
  # A Secret with tls.key, tls.crt and ca.crt. If set, all listeners use TLS.
  secret: ""

auth:
  # A Secret with the key password. If set, all Kafka listeners require SASL, and the servers authenticate as this user.
  secret: ""
  username: member
  # Whether users need ACLs. By default they do in a new release, and an existing release keeps what it has.
  acls: null
  # A second Secret whose password the servers accept too, while you change the password.
  alternateSecret: ""

schemaRegistry:
  # The nodes serve a schema registry (docs/schema-registry.md) on port 8081 of the Service RELEASE-registry, with HTTPS if
  # tls.secret is set.
  enabled: false

mirror:
  # A Secret with a key NAME.properties for each link (docs/mirroring.md), and the certificates that they name. Only the
  # nodes get it, in /etc/millrace/links. They take up changes of its keys without a restart.
  secret: ""

# The object store of tiered storage (docs/tiering.md), which all servers get. Set url or claim.
store:
  # s3://BUCKET or s3://BUCKET/PREFIX.
  url: ""
  # Of a store other than Amazon's, such as https://minio.example.com:9000.
  endpoint: ""
  region: ""
  # A Secret with the key credentials, in the format of AWS's credentials file. A change needs no restart.
  secret: ""
  # A Secret with the key ca.crt, if the endpoint's certificate has a private authority.
  caSecret: ""
  # Instead of secret: an existing ServiceAccount whose pods get a web identity token, as with IAM roles on EKS.
  serviceAccount: ""
  # Instead of url: an existing ReadWriteMany claim, whose file system serves as the store.
  claim: ""

# Access from outside Kubernetes, by one Service per node.
external:
  # NodePort or LoadBalancer; empty for none.
  type: ""
  # The host name that a node advertises, in which {id} stands for its id. With NodePort it may be empty: a node then
  # advertises the address of its machine.
  host: ""
  # With LoadBalancer, the port of each Service.
  port: 9094
  # With LoadBalancer, the networks that may connect, such as [10.0.0.0/8].
  loadBalancerSourceRanges: []
  # With NodePort, a node's port is this plus its id.
  nodePortBase: 30000
  # Of each Service; {id} is replaced.
  annotations: {}
  # Allows outside access without auth.secret.
  allowAnonymous: false
