import { COSTLY_AMQP, COSTLY_STOMP } from './amqp.js';
import { COSTLY_AMQP10, COSTLY_SERVICE_BUS } from './amqp10.js';
import { COSTLY_AWS, COSTLY_EVENTBRIDGE } from './aws.js';
import { COSTLY_KAFKA } from './kafka.js';
import { COSTLY_MQTT } from './mqtt.js';
import { COSTLY_CLOUDEVENTS, COSTLY_NATIVE } from './native.js';
import { COSTLY_PUBSUB } from './pubsub.js';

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
