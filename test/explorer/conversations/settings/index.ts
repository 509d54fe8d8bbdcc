import type { Conversation } from '../talk.js';
import { CONNECTIONS, NATIVE_CONNECTIONS } from './connections.js';
import { DECLARED } from './declared.js';
import { DEFAULTS } from './defaults.js';
import { DIALECTS } from './dialects.js';
import { FULL_DISK, LIMITS, RATES } from './limits.js';
import { sharingBroker } from './probe.js';
import { REQUESTS } from './requests.js';
import { SERVICES } from './services.js';

export const PROBES = {
  limits: LIMITS,
  rates: RATES,
  fullDisk: FULL_DISK,
  defaults: DEFAULTS,
  declared: DECLARED,
  dialects: [...DIALECTS, ...REQUESTS, ...NATIVE_CONNECTIONS],
  services: [...SERVICES, ...CONNECTIONS],
};

export const SETTINGS: readonly Conversation[] = Object.entries(PROBES).map(([name, probes]) =>
  sharingBroker(name, probes),
);
