import { mqtt, mqttWs } from '../../support/uniform-clients/mqtt.js';
import type { ClientName } from '../script.js';
import { amqp10Client, amqpClient, stompClient } from './amqp.js';
import { eventBridgeClient, snsClient, sqsClient, webhookClient } from './aws.js';
import type { Client } from './client.js';
import { kafkaClient } from './kafka.js';
import { mqttClient } from './mqtt.js';
import { adminClient, nativeClient } from './native.js';
import { pubSubClient } from './pubsub.js';
import { serviceBusClient, serviceBusJmsClient } from './service-bus.js';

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
  mqtt: mqttClient(mqtt),
  'mqtt-ws': mqttClient(mqttWs),
  native: nativeClient,
  admin: adminClient,
};
