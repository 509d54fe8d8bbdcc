import { kafka } from '../../support/uniform-clients/kafka.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES } from './raw.ts';

function sizePrefix(bytes: number): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(bytes);
  return prefix;
}

export const kafkaDriver: Driver = {
  ...using(kafka),
  name: 'Kafka',
  connector: 'kafka',
  kind: 'kafka-topic',
  type: 'Kafka topic',
  settings: { CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0' },
  declare: (name) => ({ connectors: { kafka: { topics: [{ name }] } } }),
  errors: {
    // Kafka closes the connection of a client that has not logged in.
    unauthenticated: /SASL PLAIN authentication failed|Closed connection/,
    forbidden: /Not authorized to access (topics|group)/,
    // The connection closes behind a refused batch, which kafkajs may report instead when it asks for new metadata.
    unavailable: /Disk error|not the leader|Closed connection|Connection error/,
    tooLarge: /larger than the max message size/,
  },
  tooLarge: { bytes: 2 ** 21 },
  largeRequest: { begin: (port) => answerTo(port, sizePrefix(LARGE_BYTES)), refusal: /^$/ },
  nesting: { exception: 'Each request has a fixed layout.' },
  connectionsVariable: 'CONNECTORS_KAFKA_MAX_CONNECTIONS',
  addressVariable: 'KAFKA_BROKERS',
  leaseMs: { exception: 'A consumer keeps its own position.' },
};
