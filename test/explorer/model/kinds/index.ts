import type { Kind } from '../model.js';
import { AMQP_KINDS } from './amqp.js';
import { AWS_KINDS } from './aws.js';
import { CROSS_PROTOCOL_KINDS } from './cross-protocol.js';
import { KAFKA_KINDS } from './kafka.js';
import { MQTT_KINDS } from './mqtt.js';
import { NATIVE_KINDS } from './native.js';
import { PUBSUB_KINDS } from './pubsub.js';
import { SERVICE_BUS_KINDS } from './service-bus.js';

export const KINDS: Readonly<Record<string, Kind>> = {
  ...AWS_KINDS,
  ...PUBSUB_KINDS,
  ...AMQP_KINDS,
  ...SERVICE_BUS_KINDS,
  ...KAFKA_KINDS,
  ...MQTT_KINDS,
  ...NATIVE_KINDS,
  ...CROSS_PROTOCOL_KINDS,
};
