import type { Kind } from '../model.ts';
import { AMQP_KINDS } from './amqp.ts';
import { AMQP_LINK_KINDS } from './amqp-links.ts';
import { AWS_KINDS } from './aws.ts';
import { EVENTBRIDGE_KINDS } from './eventbridge.ts';
import { SCHEDULER_KINDS } from './scheduler.ts';
import { CROSS_PROTOCOL_KINDS } from './cross-protocol.ts';
import { withDefaults } from './defaults.ts';
import { KAFKA_KINDS } from './kafka.ts';
import { SHARE_KINDS } from './kafka-share.ts';
import { MQTT_KINDS } from './mqtt.ts';
import { NATIVE_KINDS } from './native.ts';
import { PUBSUB_KINDS } from './pubsub.ts';
import { SERVICE_BUS_KINDS } from './service-bus.ts';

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
