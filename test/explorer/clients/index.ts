import { mqtt, mqttWs } from '../../support/uniform-clients/mqtt.ts';
import type { ClientName } from '../script.ts';
import { amqp10Client, amqpClient, stompClient } from './amqp.ts';
import { eventBridgeClient, snsClient, sqsClient, webhookClient } from './aws.ts';
import type { Client } from './client.ts';
import { kafkaClient } from './kafka.ts';
import { mqttClient } from './mqtt.ts';
import { adminClient, nativeClient } from './native.ts';
import { pubSubClient } from './pubsub.ts';
import { serviceBusClient, serviceBusJmsClient } from './service-bus.ts';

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
