# KEDA's scalers for a release without TLS and users. It accepts any login, but the scalers need one.
apiVersion: v1
kind: Secret
metadata: { name: polymq-keda }
stringData:
  username: keda
  password: unused
  signingKey: unused
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata: { name: polymq-login }
spec:
  secretTargetRef:
    - { parameter: username, name: polymq-keda, key: username }
    - { parameter: password, name: polymq-keda, key: password }
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata: { name: polymq-aws }
spec:
  secretTargetRef:
    - { parameter: awsAccessKeyID, name: polymq-keda, key: username }
    - { parameter: awsSecretAccessKey, name: polymq-keda, key: signingKey }
---
# Counts the ready messages. A consumer's unacknowledged ones do not count.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: amqp-worker }
spec:
  scaleTargetRef: { name: amqp-worker }
  maxReplicaCount: 10
  triggers:
    - type: rabbitmq
      metadata:
        host: amqp://polymq.default.svc:5672/
        queueName: orders
        mode: QueueLength
        value: '10'
      authenticationRef: { name: polymq-login }
---
# Counts the ready and the unacknowledged messages. It needs listeners.amqpManagement.enabled=true.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: amqp-http-worker }
spec:
  scaleTargetRef: { name: amqp-http-worker }
  maxReplicaCount: 10
  triggers:
    - type: rabbitmq
      metadata:
        host: http://polymq.default.svc:15672/
        queueName: orders
        mode: QueueLength
        value: '10'
      authenticationRef: { name: polymq-login }
---
# The same, summed over several queues.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: amqp-regex-worker }
spec:
  scaleTargetRef: { name: amqp-regex-worker }
  maxReplicaCount: 10
  triggers:
    - type: rabbitmq
      metadata:
        host: http://polymq.default.svc:15672/
        queueName: '^orders'
        useRegex: 'true'
        operation: sum
        mode: QueueLength
        value: '10'
      authenticationRef: { name: polymq-login }
---
# Counts the visible messages and those in flight. Without awsEndpoint, KEDA would call AWS.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: sqs-worker }
spec:
  scaleTargetRef: { name: sqs-worker }
  maxReplicaCount: 10
  triggers:
    - type: aws-sqs-queue
      metadata:
        awsEndpoint: http://polymq.default.svc:4566
        queueURL: http://polymq.default.svc:4566/000000000000/orders
        awsRegion: us-east-1
        queueLength: '10'
      authenticationRef: { name: polymq-aws }
---
# Counts the group's lag. KEDA starts no more pods than the topic has partitions.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: kafka-worker }
spec:
  scaleTargetRef: { name: kafka-worker }
  maxReplicaCount: 10
  triggers:
    - type: kafka
      metadata:
        bootstrapServers: polymq.default.svc:9092
        topic: orders
        consumerGroup: billing
        offsetResetPolicy: earliest
        lagThreshold: '10'
---
# Counts a native queue's waiting messages. It needs KubeMQ's scaler, github.com/kubemq-io/kubemq-keda, at scalerAddress.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: native-worker }
spec:
  scaleTargetRef: { name: native-worker }
  maxReplicaCount: 10
  triggers:
    - type: external
      metadata:
        scalerAddress: kubemq-keda-scaler.default.svc:9090
        kubemqAddress: polymq.default.svc:50000
        queueName: orders
        targetWaiting: '10'
---
# Counts the ready and the unacknowledged messages of the subscription orders. KEDA's gcp-pubsub scaler cannot be used, because it asks
# Google's monitoring. This one needs a Prometheus at serverAddress, and serviceMonitor.enabled=true.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: pubsub-worker }
spec:
  scaleTargetRef: { name: pubsub-worker }
  maxReplicaCount: 10
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus-operated.monitoring.svc:9090
        # `max` counts a queue once while it moves between two nodes.
        query: >-
          sum(max by (state) (polymq_queue_messages{namespace="default", service="polymq",
          queue="gcp.sub.orders", state=~"ready|in_flight"}))
        threshold: '10'
        # A missing series is an error, and not a reason to stop the workers.
        ignoreNullValues: 'false'
