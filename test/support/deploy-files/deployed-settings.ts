import { expect } from 'vitest';
import { plannedListeners } from '../../../src/app/serving/listeners.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { SETTINGS, type Config } from '../../../src/app/settings.ts';
import type { TlsSource } from '../../../src/transport/net/tls-gate.ts';

/** Variables that the program reads although they are not settings. The chart's configuration file refers to the last two. */
const OTHER_VARIABLES = [
  'POLYMQ_CONFIG',
  'POLYMQ_SERVE_HOST',
  'POLYMQ_API',
  'POLYMQ_CA',
  'POLYMQ_CERT',
  'POLYMQ_KEY',
  'POLYMQ_TOKEN',
  'CONNECTORS_AWS_CREDENTIALS_DATA',
  'ADMIN_PASSWORD',
  'METRICS_PASSWORD',
];

/** What the image adds to the variables of a container. */
export const IMAGE_VARIABLES = { POLYMQ_SERVE_HOST: '0.0.0.0' };

/**
 * The configuration that a deployment file's variables give. Fails the test when one is not a setting or has a value that the broker
 * refuses. `file` stands in for the configuration file that POLYMQ_CONFIG names on the target machine, and `files` for
 * those of `--config`.
 */
export async function deployedConfig(
  variables: Readonly<Record<string, string>>,
  { all = false, file = '', files = [] as readonly string[] } = {},
): Promise<Config> {
  const known = new Set([
    ...SETTINGS.flatMap(({ environment, otherEnvironments }) => [environment, ...otherEnvironments]),
    ...OTHER_VARIABLES,
  ]);
  expect(Object.keys(variables).filter((name) => !known.has(name))).toEqual([]);
  return (
    await readConfig({ flags: new Map(), environment: { ...variables, POLYMQ_CONFIG: file }, files, all })
  ).config;
}

/** The ports that a broker with this configuration opens, in ascending order. */
export function openPorts(config: Config): readonly number[] {
  const { allowPlain, certFilename } = config.security;
  // Only the presence of TLS and `allowPlain` decide which ports are open.
  const tls = certFilename === '' ? undefined : ({ allowPlain } as TlsSource);
  return ascending([config.api.port, ...plannedListeners(config, tls).map(({ port }) => port)]);
}

export function ascending(numbers: readonly number[]): readonly number[] {
  return numbers.toSorted((a, b) => a - b);
}
