# docs/kubernetes.md explains how to install, connect, secure, scale, upgrade and back up.

# single: one pod with its store on a persistent volume.
# cluster: several pods with the store in NATS JetStream, on three servers from this chart or on your own.
mode: single

image:
  # Required. No Polymq image is published: build the Dockerfile and push the image to your own registry.
  repository: ''
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
# For example: [{ name: registry-login }]
imagePullSecrets: []

# Default: the release name, followed by "-polymq" unless it already contains that word.
fullnameOverride: ''

# Used in single mode only.
persistence:
  # An upgrade with a larger size grows the volume, if its storage class allows that.
  size: 10Gi
  # Default: the cluster's default storage class.
  storageClass: ''
  # Use this PersistentVolumeClaim instead of creating one.
  existingClaim: ''

# Used in cluster mode only.
cluster:
  # A new cluster gets the partitions for twice as many nodes, and at least for six, unless `settings` or `config` chooses them.
  # A later change of the replicas leaves the partitions as they are.
  replicas: 3
  nats:
    # Your own servers, separated by commas: NATS 2.12 or later with the settings in docs/reference/own-nats.md. Default: the chart runs three.
    url: ''
    # A Secret with a credentials file for your own servers, under the key nats.creds. For a password or a token, use existingSecrets.
    credentialsSecret: ''

    # The remaining values are for the chart's servers.
    image: nats:2.15.3
    # Each server's volume. Every message is on all three, and NATS fills at most four fifths.
    persistence:
      size: 10Gi
      storageClass: ''
    # Without a CPU request, busy neighbours can starve NATS until the brokers lose their leases.
    resources:
      requests: { cpu: 500m, memory: 512Mi }
    # Like podOverrides below. The container's name is nats.
    podOverrides: {}

# Turns on TLS and a login for every port, with the user admin, as `polymq secure` does. The chart's NATS servers get TLS and passwords too.
secure:
  # Default: true. The upgrade of a release that was installed without it fails until you choose.
  # With false, the broker accepts every client, unless your own configuration has logins.
  enabled: null
  # Further names and addresses for the generated certificate, such as that of a load balancer.
  hosts: []
  # With false, you supply the Secrets. A tool that only renders the chart needs that, because it would generate new ones each time.
  generateSecrets: true

# The ports of the container and of the Service.
listeners:
  # Console, admin API, probes and metrics.
  api: { port: 8080 }
  aws: { enabled: true, port: 4566 }
  pubsub: { enabled: true, port: 8085 }
  # With TLS, tlsPort replaces port unless tls.allowPlain is set.
  amqp: { enabled: true, port: 5672, tlsPort: 5671 }
  amqpManagement: { enabled: false, port: 15672 }
  amqpWebSocket: { enabled: false, port: 15678 }
  # STOMP needs amqp, and its WebSocket port needs stomp.
  stomp: { enabled: false, port: 61613, tlsPort: 61614 }
  stompWebSocket: { enabled: false, port: 15674 }
  # Kafka clients are told to connect to advertisedHost. Default: the Service's name, which works inside the Kubernetes cluster.
  kafka: { enabled: true, port: 9092, tlsPort: 9093, advertisedHost: '' }
  # Needs the Kafka listener.
  schemaRegistry: { enabled: false, port: 8081 }
  # Service Bus clients can also use AMQP's ports.
  serviceBus: { enabled: true, port: 5300 }
  mqtt: { enabled: true, port: 1883, tlsPort: 8883, wsPort: 8083 }
  grpc: { enabled: true, port: 50000 }
  rest: { enabled: true, port: 9090 }

# Settings by their environment variable (docs/settings.md). They override the configuration file.
# For example: { LOG_LEVEL: debug, STORE_MIN_FREE_BYTES: 1GiB, NATS_PARTITIONS: 8 }
# If you choose the partitions of a new cluster, also add CONNECTORS_AMQP_SPREAD_VHOSTS: '*', which spreads AMQP's queues over the nodes.
settings: {}

# The configuration file, written as YAML here or passed with `--set-file config=polymq.yaml`. It is stored in ConfigMaps.
# A change of its queues, topics, routes and other resources restarts no pod.
config: null
# A Secret with the configuration file under the key polymq.yaml, instead of `config`. If the file turns on TLS, also set tls.existingSecret.
# With secure.enabled, the file must declare the chart's users. See docs/kubernetes.md.
existingConfigSecret: ''

# Names of Secrets whose keys become environment variables, such as CONNECTORS_AWS_CREDENTIALS or NATS_PASSWORD.
existingSecrets: []
# The same for ConfigMaps. The Secrets override them, and `settings` overrides both.
existingConfigMaps: []
# Secrets to mount as files, for settings that name a file.
# For example: [{ secretName: polymq-policy, mountPath: /etc/polymq/policy }]
secretMounts: []

tls:
  # A Secret with tls.crt and tls.key. It turns on TLS for every port.
  # `kubectl exec`, `helm test` and the backups trust its ca.crt, which only a public authority's certificate can do without.
  existingSecret: ''
  # The certificate comes from variables such as SECURITY_CERT_DATA. Helm sees that in existingSecrets, but a tool that only renders the chart does not.
  fromVariables: false
  # none, optional or required. Client certificates are verified against ca.crt in the same Secret.
  # The kubelet has no client certificate, so with `required` the probes only check that the API port is open.
  clientCertificates: none
  # Also accept connections without TLS.
  allowPlain: false

# The broker uses about one core, and up to three more for its I/O threads when many clients are connected.
# Its own memory bounds follow the limit: STORE_MEMORY_MAX_BYTES is a quarter of it, at most 1 GiB.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

probes:
  # A single node opens its ports after it has read its store. This allows ten minutes for that.
  startup: { path: /health, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 300 }
  liveness: { path: /health, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
  # Unlike /ready, this path stays 200 during a disk or memory alarm, so consumers can still reach the pod and drain it.
  readiness: { path: /ready/consumers, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 }

# Longer than twice SHUTDOWN_GRACE_MS: a node hands over its partitions, drains its clients and writes a checkpoint.
terminationGracePeriodSeconds: 60

# The Service with every port, including the admin API's. To open single protocols to the outside, leave it alone and use `expose`.
service:
  type: ClusterIP
  annotations: {}

# A Service of its own for each listener that you name here. `spec` takes further fields of the Service. For example:
#   amqp: { type: LoadBalancer, annotations: {}, spec: { loadBalancerSourceRanges: [10.0.0.0/8] } }
#   mqtt: { type: NodePort, nodePorts: { mqtt: 31883 } }
# With TLS, the ports of AMQP, STOMP and MQTT have the names amqps, stomp-tls and mqtts. MQTT also has mqtt-ws.
# Kafka gets a further port, on which clients are told `host`, and the node port or `port`:
#   kafka: { type: LoadBalancer, host: kafka.example.com, port: 9094 }
#   kafka: { type: NodePort, host: 192.0.2.10, nodePorts: { kafka: 31094 } }
expose: {}

# Limits who can connect to the broker. Exposed ports stay open to every address.
networkPolicy:
  enabled: false
  # The `from` entries for the protocols' ports. Default: the pods of the release's namespace.
  clients: []
  # The same for the port of the console, the admin API and the metrics.
  admins: []

backup:
  # A CronJob's schedule, such as '0 3 * * *'. Empty means no backups.
  schedule: ''
  # Your PersistentVolumeClaim for the backups. They go into a folder with the name of the broker's Service.
  claim: ''
  # How many backups are kept.
  keep: 7

# For a new installation: imports a backup, and starts no broker until an upgrade empties `claim`.
restore:
  claim: ''
  # A backup on that volume, or a folder, whose newest backup is taken. Default: the folder of this release's own backups.
  path: ''

# The pods of the backups and of `helm test`.
jobs:
  # A Secret with an administrator's token under the key token, for a broker that you have secured without secure.enabled.
  tokenSecret: ''
  # Like podOverrides below.
  podOverrides: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # How Prometheus verifies the broker's certificate when TLS is on. Default: with ca.crt in tls.existingSecret, for the Service's name.
  tlsConfig: {}
  # A Secret with a user's token under the key token, for a broker that you have secured without secure.enabled.
  tokenSecret: ''

# The alerts of deploy/monitoring, for this release's serviceMonitor. Needs the Prometheus Operator.
prometheusRule:
  enabled: false
  labels: {}

# With `maxUnavailable: 0` in single mode, a node drain waits until you delete the pod yourself.
podDisruptionBudget:
  # Default: true in cluster mode, unless another budget selects the pods.
  enabled: null
  maxUnavailable: 1

# The next two values, imagePullSecrets, nodeSelector and tolerations also apply to the pods of NATS and of the jobs.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Default in cluster mode: prefer a different Kubernetes node for each pod.
affinity: {}

# Changes any field of the broker's pod template. Maps are merged, and null removes a field. Lists whose entries have a name are merged
# by that name, and the broker's container has the name polymq. For example:
#   spec:
#     priorityClassName: high
#     containers: [{ name: polymq, env: [{ name: NODE_OPTIONS, value: --enable-source-maps }] }]
podOverrides: {}
