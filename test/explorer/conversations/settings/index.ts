import type { Conversation } from '../talk.js';
import { DECLARED } from './declared.js';
import { DEFAULTS } from './defaults.js';
import { DIALECTS } from './dialects.js';
import { FULL_DISK, LIMITS, RATES } from './limits.js';
import { sharingBroker } from './probe.js';

export const PROBES = {
  limits: LIMITS,
  rates: RATES,
  fullDisk: FULL_DISK,
  defaults: DEFAULTS,
  declared: DECLARED,
  dialects: DIALECTS,
};

export const SETTINGS: readonly Conversation[] = Object.entries(PROBES).map(([name, probes]) =>
  sharingBroker(name, probes),
);
