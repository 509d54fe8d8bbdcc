import { amqp } from './amqp.ts';
import { amqp10 } from './amqp10.ts';
import type { Protocol } from './client.ts';
import { eventBridge } from './eventbridge.ts';
import { kafka } from './kafka.ts';
import { mqtt } from './mqtt.ts';
import { eventsStore, native } from './native.ts';
import { pubSub } from './pubsub.ts';
import { serviceBus } from './service-bus.ts';
import { sns, snsFifo } from './sns.ts';
import { sqs, sqsFifo } from './sqs.ts';
import { stomp } from './stomp.ts';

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
