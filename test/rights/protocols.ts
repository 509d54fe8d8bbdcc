import { ADMIN_API } from './samples/admin-api.ts';
import { AMQP, STOMP } from './samples/amqp.ts';
import { KUBEMQ_LINKS, RABBITMQ_LINKS } from './samples/amqp10.ts';
import { CLOUD_EVENTS } from './samples/cloud-events.ts';
import { KAFKA } from './samples/kafka.ts';
import { MQTT } from './samples/mqtt.ts';
import { NATIVE } from './samples/native.ts';
import { RABBITMQ_MANAGEMENT } from './samples/rabbitmq-management.ts';
import { SCHEMA_REGISTRY } from './samples/schema-registry.ts';
import { SERVICE_BUS } from './samples/service-bus.ts';
import { EVENTBRIDGE, SCHEDULER } from './samples/eventbridge.ts';
import { PUBSUB, PUBSUB_REST } from './samples/pubsub.ts';
import { INSPECTION, SNS } from './samples/sns.ts';
import { SQS } from './samples/sqs.ts';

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
