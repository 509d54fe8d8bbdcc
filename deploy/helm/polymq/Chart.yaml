apiVersion: v2
name: polymq
description: A durable message broker for SQS, SNS, EventBridge, Google Pub/Sub, Azure Service Bus, AMQP, Kafka, MQTT, STOMP and KubeMQ clients
type: application
version: 0.9.0
appVersion: 0.9.0
keywords: [messaging, queue, sqs, sns, eventbridge, pubsub, servicebus, amqp, kafka, mqtt, stomp]
