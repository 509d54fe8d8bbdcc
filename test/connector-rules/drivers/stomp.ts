import { stompDeclaring } from '../../support/uniform-clients/stomp.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES } from './raw.ts';

export const stompDriver: Driver = {
  ...using(stompDeclaring),
  name: 'STOMP',
  connector: 'amqp',
  kind: 'amqp-queue',
  type: 'AMQP queue',
  createsOnSend: { exception: 'A send to /queue/ declares the queue, as in RabbitMQ.' },
  declare: (name) => ({ connectors: { amqp: { queues: [name] } } }),
  errors: {
    unauthenticated: /Bad CONNECT/,
    forbidden: /access_refused/,
    unavailable: /resource_error/,
    tooLarge: /precondition_failed.*\b4096\b/,
  },
  tooLarge: { bytes: 4097, settings: { CONNECTORS_AMQP_MAX_MESSAGE_SIZE: '4096' } },
  largeRequest: {
    begin: (port) => answerTo(port, `SEND\ndestination:/queue/a\ncontent-length:${LARGE_BYTES}\n\n`, /\0/),
    refusal: /must log in/,
  },
  nesting: { exception: 'Headers are plain text.' },
  connectionsVariable: 'CONNECTORS_STOMP_MAX_CONNECTIONS',
  addressVariable: 'STOMP_URL',
  leaseMs: { exception: 'A delivery stays with its subscription until that ends.' },
  tagOf: { exception: "Headers are AMQP's, which become the native API's metadata instead of tags." },
};
