# Resources for RabbitMQ's Messaging Topology Operator. They need listeners.amqpManagement.enabled=true, and an administrator:
#
#   polymq users add topology --admin
apiVersion: v1
kind: Secret
metadata:
  name: polymq-management
  labels: { rabbitmq.com/topology-operator: 'true' } # the operator sees no other Secrets
stringData:
  uri: https://polymq.default.svc:15672 # http for a release without TLS
  username: topology
  password: <PASSWORD>
---
apiVersion: rabbitmq.com/v1beta1
kind: Vhost
metadata: { name: shop }
spec:
  name: shop
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
apiVersion: rabbitmq.com/v1beta1
kind: Exchange
metadata: { name: events }
spec:
  name: events
  vhost: shop
  type: topic
  durable: true
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
apiVersion: rabbitmq.com/v1beta1
kind: Queue
metadata: { name: orders }
spec:
  name: orders
  vhost: shop
  type: quorum
  durable: true
  arguments: { x-delivery-limit: 5 }
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
apiVersion: rabbitmq.com/v1beta1
kind: Binding
metadata: { name: events-to-orders }
spec:
  vhost: shop
  source: events
  destination: orders
  destinationType: queue
  routingKey: 'order.*'
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
apiVersion: rabbitmq.com/v1beta1
kind: Policy
metadata: { name: orders-length }
spec:
  name: orders-length
  vhost: shop
  pattern: '^orders$'
  applyTo: queues
  definition: { max-length: 100000, overflow: reject-publish }
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
# The operator generates a name and a password, and writes them to the Secret billing-user-credentials.
apiVersion: rabbitmq.com/v1beta1
kind: User
metadata: { name: billing }
spec:
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
---
apiVersion: rabbitmq.com/v1beta1
kind: Permission
metadata: { name: billing }
spec:
  vhost: shop
  userReference: { name: billing }
  permissions: { configure: '', write: '^events$', read: '^orders$' }
  rabbitmqClusterReference: { connectionSecret: { name: polymq-management } }
