import { amqp10Driver } from './amqp10.ts';
import { amqpDriver } from './amqp.ts';
import { snsDriver, sqsDriver } from './aws.ts';
import type { Driver } from './driver.ts';
import { kafkaDriver } from './kafka.ts';
import { linesDriver, scrollsDriver } from './lines.ts';
import { mqttDriver } from './mqtt.ts';
import { nativeDriver } from './native.ts';
import { pubSubDriver } from './pubsub.ts';
import { serviceBusDriver, serviceBusTopicDriver } from './service-bus.ts';
import { stompDriver } from './stomp.ts';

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
