import { amqp10Driver } from './amqp10.js';
import { amqpDriver } from './amqp.js';
import { snsDriver, sqsDriver } from './aws.js';
import type { Driver } from './driver.js';
import { kafkaDriver } from './kafka.js';
import { linesDriver, scrollsDriver } from './lines.js';
import { mqttDriver } from './mqtt.js';
import { nativeDriver } from './native.js';
import { pubSubDriver } from './pubsub.js';
import { serviceBusDriver, serviceBusTopicDriver } from './service-bus.js';
import { stompDriver } from './stomp.js';

/** Every connector needs at least one. */
export const DRIVERS: readonly Driver[] = [
  nativeDriver,
  sqsDriver,
  snsDriver,
  pubSubDriver,
  amqpDriver,
  amqp10Driver,
  stompDriver,
  kafkaDriver,
  serviceBusDriver,
  serviceBusTopicDriver,
  mqttDriver,
  linesDriver,
  scrollsDriver,
];
