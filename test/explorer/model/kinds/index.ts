import type { Kind } from '../model.js';
import { AMQP_KINDS } from './amqp.js';
import { AMQP_LINK_KINDS } from './amqp-links.js';
import { AWS_KINDS } from './aws.js';
import { EVENTBRIDGE_KINDS } from './eventbridge.js';
import { SCHEDULER_KINDS } from './scheduler.js';
import { CROSS_PROTOCOL_KINDS } from './cross-protocol.js';
import { withDefaults } from './defaults.js';
import { KAFKA_KINDS } from './kafka.js';
import { SHARE_KINDS } from './kafka-share.js';
import { MQTT_KINDS } from './mqtt.js';
import { NATIVE_KINDS } from './native.js';
import { PUBSUB_KINDS } from './pubsub.js';
import { SERVICE_BUS_KINDS } from './service-bus.js';

export const KINDS: Readonly<Record<string, Kind>> = withDefaults({
  ...AWS_KINDS,
  ...EVENTBRIDGE_KINDS,
  ...SCHEDULER_KINDS,
  ...PUBSUB_KINDS,
  ...AMQP_KINDS,
  ...AMQP_LINK_KINDS,
  ...SERVICE_BUS_KINDS,
  ...KAFKA_KINDS,
  ...SHARE_KINDS,
  ...MQTT_KINDS,
  ...NATIVE_KINDS,
  ...CROSS_PROTOCOL_KINDS,
});
