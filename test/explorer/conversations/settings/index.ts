import type { Conversation } from '../talk.ts';
import { CONNECTIONS, NATIVE_CONNECTIONS } from './connections.ts';
import { DECLARED } from './declared.ts';
import { DEFAULTS } from './defaults.ts';
import { DIALECTS } from './dialects.ts';
import { FULL_DISK, LIMITS, RATES } from './limits.ts';
import { sharingBroker } from './probe.ts';
import { REQUESTS } from './requests.ts';
import { SERVICES } from './services.ts';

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
