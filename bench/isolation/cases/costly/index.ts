import { COSTLY_AMQP, COSTLY_STOMP } from './amqp.ts';
import { COSTLY_AMQP10, COSTLY_SERVICE_BUS } from './amqp10.ts';
import { COSTLY_AWS, COSTLY_EVENTBRIDGE } from './aws.ts';
import { COSTLY_KAFKA } from './kafka.ts';
import { COSTLY_MQTT } from './mqtt.ts';
import { COSTLY_CLOUDEVENTS, COSTLY_NATIVE } from './native.ts';
import { COSTLY_PUBSUB } from './pubsub.ts';

export const COSTLY = [
  COSTLY_AWS,
  COSTLY_EVENTBRIDGE,
  COSTLY_PUBSUB,
  COSTLY_SERVICE_BUS,
  COSTLY_AMQP,
  COSTLY_AMQP10,
  COSTLY_STOMP,
  COSTLY_KAFKA,
  COSTLY_MQTT,
  COSTLY_NATIVE,
  COSTLY_CLOUDEVENTS,
].flat();
