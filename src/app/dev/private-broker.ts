import type { Environment } from '../../input/files/variables.js';
import type { RunningBroker } from '../instance.js';
import { DESCRIPTORS } from '../serving/connectors.js';
import { SETTINGS } from '../settings.js';
import { clientSetup, listenerUrls } from './client-setup.js';

/** Long enough to say goodbye to connected clients, which some of them need in order not to throw. */
const STOP_GRACE_MS = 1_000;

/** The settings that a private broker always has, by key. A private broker belongs to one test run. */
export const PRIVATE_SETTINGS = { profile: 'dev', 'testApi.enable': true } as const;

/**
 * The defaults of a private broker, by key. They rank above those of its profile. Even with the standard ports, the API gets a free
 * one, because applications often use 8080 themselves.
 */
export function privateDefaults(standardPorts = false): Readonly<Record<string, unknown>> {
  const isFree = (key: string): boolean => (standardPorts ? key === 'api.port' : /(\.p|P)ort$/.test(key));
  const ports = SETTINGS.filter(({ key }) => isFree(key)).map(({ key }) => [key, 0] as const);
  return {
    host: '127.0.0.1',
    'log.level': 'warn',
    'shutdown.graceMs': STOP_GRACE_MS,
    ...Object.fromEntries(ports),
  };
}

export interface ConnectionDetails {
  /** The variables for clients. One that is undefined must not be set. */
  readonly env: Environment;
  readonly endpoints: Environment;
  readonly ports: Readonly<Record<string, number>>;
}

/** How a test reaches a private broker. */
export function connectionDetails(running: RunningBroker): ConnectionDetails {
  const { variables, secrets } = clientSetup(running, {});
  const forTests = DESCRIPTORS.flatMap(({ testVariables = {} }) => Object.entries(testVariables));
  return {
    env: { ...Object.fromEntries(forTests), ...variables, ...secrets },
    endpoints: listenerUrls(running),
    ports: Object.fromEntries(running.addresses.map(({ name, port }) => [name, port])),
  };
}
