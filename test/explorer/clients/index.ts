import { mqtt, mqttWs } from '../../rig/clients/mqtt.js';
import { pubSub } from '../../rig/clients/pubsub.js';
import type { ClientName } from '../script.js';
import { amqp10Client, amqpClient, stompClient } from './amqp.js';
import { eventBridgeClient, snsClient, sqsClient, webhookClient } from './aws.js';
import type { Client } from './client.js';
import { kafkaClient } from './kafka.js';
import { decodeWithKey } from './messages.js';
import { mqttClient } from './mqtt.js';
import { adminClient, nativeClient } from './native.js';
import { serviceBusClient, serviceBusJmsClient } from './service-bus.js';
import { translate } from './translate.js';

export const CLIENTS: Readonly<Record<ClientName, Client>> = {
  sqs: sqsClient,
  sns: snsClient,
  eventbridge: eventBridgeClient,
  webhook: webhookClient,
  pubsub: translate({ protocol: pubSub, decode: decodeWithKey }),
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
