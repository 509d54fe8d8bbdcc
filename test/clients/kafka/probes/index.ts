import type { Probe } from '../probe.ts';
import { ADMIN_PROBES } from './admin.ts';
import { CLASSIC_GROUP_PROBES } from './classic-groups.ts';
import { CONSUMER_GROUP_PROBES } from './consumer-groups.ts';
import { RECORD_PROBES } from './records.ts';
import { TOOL_PROBES } from './tools.ts';
import { TRANSACTION_PROBES } from './transactions.ts';

export const PROBES: Readonly<Record<string, Probe>> = {
  ...RECORD_PROBES,
  ...ADMIN_PROBES,
  ...TOOL_PROBES,
  ...CLASSIC_GROUP_PROBES,
  ...CONSUMER_GROUP_PROBES,
  ...TRANSACTION_PROBES,
};
