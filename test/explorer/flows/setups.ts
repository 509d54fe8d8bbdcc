/* The settings of the brokers on which flows run. */
import { MIB } from '../model/copy.ts';

/** The quota covers the queues whose names contain this. */
export const NARROW = 'narrow';
export const NARROW_BYTES = 40_000;
/** The length limit of a queue that refuses messages when it is full. */
export const NARROW_LENGTH = 6;
export const ALARM_BYTES = MIB;
export const MESSAGES_PER_SECOND = 20;

/** These replace the tight limits that some seeds choose. */
const ROOMY = {
  QUOTAS_STORAGE: JSON.stringify([{ name: NARROW, channels: [`*${NARROW}*`], bytes: NARROW_BYTES }]),
  STORE_MEMORY_MAX_BYTES: String(256 * MIB),
  CONNECTORS_MQTT_MAX_QUEUED_MESSAGES: '100000',
  CONNECTORS_MQTT_EXCHANGE: '',
};
/** In a cluster, the bridge moves all AMQP connections to the controller's leader, so only some flows have it. */
const BRIDGED = { ...ROOMY, CONNECTORS_MQTT_EXCHANGE: 'amq.topic' };

export const FLOW_SETTINGS = {
  roomy: ROOMY,
  bridged: BRIDGED,
  alarm: { ...BRIDGED, STORE_MEMORY_MAX_BYTES: String(ALARM_BYTES) },
  throttled: { ...ROOMY, QUOTAS_MESSAGES_PER_SECOND: String(MESSAGES_PER_SECOND) },
} as const;
