import type { Probe } from '../probe.js';
import { ADMIN_PROBES } from './admin.js';
import { CLASSIC_GROUP_PROBES } from './classic-groups.js';
import { CONSUMER_GROUP_PROBES } from './consumer-groups.js';
import { RECORD_PROBES } from './records.js';
import { TOOL_PROBES } from './tools.js';
import { TRANSACTION_PROBES } from './transactions.js';

export const PROBES: Readonly<Record<string, Probe>> = {
  ...RECORD_PROBES,
  ...ADMIN_PROBES,
  ...TOOL_PROBES,
  ...CLASSIC_GROUP_PROBES,
  ...CONSUMER_GROUP_PROBES,
  ...TRANSACTION_PROBES,
};
