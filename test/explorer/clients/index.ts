import type { ClientName } from '../script.js';
import { amqpClient } from './amqp.js';
import { amqp10Client, serviceBusJmsClient } from './amqp10.js';
import { eventBridgeClient, snsClient, sqsClient, webhookClient } from './aws.js';
import type { Client } from './client.js';
import { kafkaClient } from './kafka.js';
import { mqttClient } from './mqtt.js';
import { adminClient, nativeClient } from './native.js';
import { pubSubClient } from './pubsub.js';
import { serviceBusClient } from './service-bus.js';
import { stompClient } from './stomp.js';

export const CLIENTS: Readonly<Record<ClientName, Client>> = {
  sqs: sqsClient,
  sns: snsClient,
  eventbridge: eventBridgeClient,
  webhook: webhookClient,
  pubsub: pubSubClient,
  amqp: amqpClient,
  amqp10: amqp10Client,
  stomp: stompClient,
  servicebus: serviceBusClient,
  'servicebus-jms': serviceBusJmsClient,
  kafka: kafkaClient,
  mqtt: mqttClient('mqtt'),
  'mqtt-ws': mqttClient('mqtt-ws'),
  native: nativeClient,
  admin: adminClient,
};
