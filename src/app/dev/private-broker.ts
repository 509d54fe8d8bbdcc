import type { Environment } from '../../input/files/variables.ts';
import type { Source } from '../../ops/config/source.ts';
import type { RunningBroker } from '../instance.ts';
import { givenValue } from '../profile.ts';
import { DESCRIPTORS } from '../serving/connectors.ts';
import { SETTINGS } from '../settings.ts';
import { clientSetup, listenerUrls } from './client-setup.ts';

/** Long enough to say goodbye to connected clients, which some of them need in order not to throw. */
const STOP_GRACE_MS = 1_000;

/** The settings that a private broker always has, by key. A private broker belongs to one test run. */
export const PRIVATE_SETTINGS = { profile: 'dev', 'testApi.enable': true } as const;

/**
 * The defaults of a private broker, by key. They rank above those of its profile. Even with the standard ports, the API gets a free
 * one, because applications often use 8080 themselves.
 */
export function privateDefaults(
  standardPorts = false,
  given: readonly Source[] = [],
): Readonly<Record<string, unknown>> {
  const isFree = (key: string): boolean => (standardPorts ? key === 'api.port' : /(\.p|P)ort$/.test(key));
  const ports = SETTINGS.filter(({ key }) => isFree(key) && !isListed(key, given)).map(
    ({ key }) => [key, 0] as const,
  );
  return {
    host: '127.0.0.1',
    'log.level': 'warn',
    'shutdown.graceMs': STOP_GRACE_MS,
    ...Object.fromEntries(ports),
  };
}

/** Whether a list of listeners gives this port. A default for the setting would move the list's first listener. */
function isListed(key: string, given: readonly Source[]): boolean {
  const [, section] = /^(.*)\.(?:port|tlsPort)$/.exec(key) ?? [];
  const list = section === undefined ? undefined : givenValue(given, `${section}.listeners`);
  // A flag's list is JSON text.
  return Array.isArray(list) ? list.length > 0 : typeof list === 'string' && list.includes('{');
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
