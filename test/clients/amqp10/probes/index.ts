import { LINK_PROBES } from './links.ts';
import { MANAGEMENT_PROBES } from './management.ts';
import { MESSAGE_PROBES } from './messages.ts';
import type { Probes } from './probe.ts';

/** They run one after the other on a new broker, so each uses names of its own. */
export const PROBES: Probes = { ...LINK_PROBES, ...MESSAGE_PROBES, ...MANAGEMENT_PROBES };
