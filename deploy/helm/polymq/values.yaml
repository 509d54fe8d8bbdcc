# single: one pod with its store on a persistent volume.
# cluster: several pods with the store in a NATS JetStream cluster that you run separately.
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
    # Required. Comma-separated servers, NATS 2.12 or later with the settings in deploy/README.md.
    url: ''
    # A Secret with a NATS credentials file under the key nats.creds. For a password or a token, use existingSecrets.
    credentialsSecret: ''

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

# The configuration file, written as YAML here or passed with `--set-file config=polymq.yaml`. It is stored in a ConfigMap.
config: null
# A Secret with the configuration file under the key polymq.yaml, instead of `config`. If the file turns on TLS, also set tls.existingSecret.
existingConfigSecret: ''

# Names of Secrets whose keys become environment variables, such as CONNECTORS_AWS_CREDENTIALS or NATS_PASSWORD.
existingSecrets: []
# Secrets to mount as files, for settings that name a file.
# For example: [{ secretName: polymq-policy, mountPath: /etc/polymq/policy }]
secretMounts: []

tls:
  # A Secret with tls.crt and tls.key. It turns on TLS for every port.
  existingSecret: ''
  # none, optional or required. Client certificates are verified against ca.crt in the same Secret.
  # The kubelet has no client certificate, so with `required` the probes only check that the API port is open.
  clientCertificates: none
  # Also accept connections without TLS.
  allowPlain: false

# The broker uses about one core. Its own memory bounds follow the limit: STORE_MEMORY_MAX_BYTES is a quarter of it, at most 1 GiB.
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

service:
  type: ClusterIP
  annotations: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # How Prometheus verifies the broker's certificate when TLS is on. Default: with ca.crt in tls.existingSecret, for the Service's name.
  tlsConfig: {}
  # A Secret with a user's token under the key token, for a broker that guards its metrics, as after `polymq secure`.
  tokenSecret: ''

# With `maxUnavailable: 0` in single mode, a node drain waits until you delete the pod yourself.
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1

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
