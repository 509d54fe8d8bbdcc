import { amqp } from './amqp.js';
import { amqp10 } from './amqp10.js';
import type { Protocol } from './client.js';
import { eventBridge } from './eventbridge.js';
import { kafka } from './kafka.js';
import { mqtt } from './mqtt.js';
import { eventsStore, native } from './native.js';
import { pubSub } from './pubsub.js';
import { serviceBus } from './service-bus.js';
import { sns, snsFifo } from './sns.js';
import { sqs, sqsFifo } from './sqs.js';
import { stomp } from './stomp.js';

/** Some of them share their queues, so give each one a name of its own. */
export const PROTOCOLS: readonly Protocol[] = [
  sqs,
  sqsFifo,
  sns,
  snsFifo,
  eventBridge,
  pubSub,
  amqp,
  amqp10,
  stomp,
  kafka,
  mqtt,
  serviceBus,
  native,
  eventsStore,
];
