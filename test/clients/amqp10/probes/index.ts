import { LINK_PROBES } from './links.js';
import { MANAGEMENT_PROBES } from './management.js';
import { MESSAGE_PROBES } from './messages.js';
import type { Probes } from './probe.js';

/** They run one after the other on a new broker, so each uses names of its own. */
export const PROBES: Probes = { ...LINK_PROBES, ...MESSAGE_PROBES, ...MANAGEMENT_PROBES };
