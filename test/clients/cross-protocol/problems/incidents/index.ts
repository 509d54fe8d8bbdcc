/* How a real client of each connector causes each problem, or why it cannot. */
import type { ConfigOverrides } from '../../../../../src/app/read-config.ts';
import type { WatchedCode } from '../../../../../src/ops/problems/findings.ts';
import { WITH_LOGINS } from '../scene.ts';
import { CLIENT_RECONNECTING } from './client-reconnecting.ts';
import { CONSUMER_STALLED } from './consumer-stalled.ts';
import { DELIVERY_FAILING, WITH_TARGETS } from './delivery-failing.ts';
import { FALLING_BEHIND } from './falling-behind.ts';
import { GROUP_BLOCKED } from './group-blocked.ts';
import { GROUP_REBALANCING } from './group-rebalancing.ts';
import type { Row } from './incident.ts';
import { MESSAGES_DROPPED } from './messages-dropped.ts';
import { PARTITION_BLOCKED } from './partition-blocked.ts';
import { REDELIVERY_LOOP } from './redelivery-loop.ts';
import { SENDERS_REFUSED, ONLY_ADMIN_SENDS } from './senders-refused.ts';

/** The settings that the incidents of a problem need. */
export const SETTINGS: Partial<Record<WatchedCode, ConfigOverrides>> = {
  'senders-refused': ONLY_ADMIN_SENDS,
  'delivery-failing': WITH_TARGETS,
  'client-reconnecting': WITH_LOGINS,
};

export const INCIDENTS: Record<WatchedCode, Row> = {
  'consumer-stalled': CONSUMER_STALLED,
  'group-blocked': GROUP_BLOCKED,
  'partition-blocked': PARTITION_BLOCKED,
  'redelivery-loop': REDELIVERY_LOOP,
  'falling-behind': FALLING_BEHIND,
  'messages-dropped': MESSAGES_DROPPED,
  'senders-refused': SENDERS_REFUSED,
  'delivery-failing': DELIVERY_FAILING,
  'group-rebalancing': GROUP_REBALANCING,
  'client-reconnecting': CLIENT_RECONNECTING,
};
