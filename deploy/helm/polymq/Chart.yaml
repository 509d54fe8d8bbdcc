apiVersion: v2
name: polymq
description: A durable message broker for SQS, SNS, Google Pub/Sub, AMQP 0-9-1, Kafka and KubeMQ clients
type: application
version: 0.1.0
appVersion: 0.1.0
keywords: [messaging, queue, sqs, sns, pubsub, amqp, kafka]
