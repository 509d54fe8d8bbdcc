import { ADMIN_API } from './samples/admin-api.js';
import { AMQP, STOMP } from './samples/amqp.js';
import { KUBEMQ_LINKS, RABBITMQ_LINKS } from './samples/amqp10.js';
import { CLOUD_EVENTS } from './samples/cloud-events.js';
import { KAFKA } from './samples/kafka.js';
import { MQTT } from './samples/mqtt.js';
import { NATIVE } from './samples/native.js';
import { RABBITMQ_MANAGEMENT } from './samples/rabbitmq-management.js';
import { SCHEMA_REGISTRY } from './samples/schema-registry.js';
import { SERVICE_BUS } from './samples/service-bus.js';
import { EVENTBRIDGE, SCHEDULER } from './samples/eventbridge.js';
import { PUBSUB, PUBSUB_REST } from './samples/pubsub.js';
import { INSPECTION, SNS } from './samples/sns.js';
import { SQS } from './samples/sqs.js';

/** Every table of operations that the product declares. */
export const PROTOCOLS = [
  SQS,
  SNS,
  INSPECTION,
  EVENTBRIDGE,
  SCHEDULER,
  PUBSUB,
  PUBSUB_REST,
  AMQP,
  STOMP,
  RABBITMQ_MANAGEMENT,
  RABBITMQ_LINKS,
  KUBEMQ_LINKS,
  SERVICE_BUS,
  MQTT,
  KAFKA,
  SCHEMA_REGISTRY,
  NATIVE,
  CLOUD_EVENTS,
  ADMIN_API,
];
