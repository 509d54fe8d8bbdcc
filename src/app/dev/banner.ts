import { resolve } from 'node:path';
import type { Environment } from '../../input/files/variables.ts';
import type { RunningBroker } from '../instance.ts';
import { enabledConnectors } from '../serving/connectors.ts';
import { configuredListeners } from '../serving/listeners.ts';
import type { Config } from '../settings.ts';
import { VERSION } from '../version.ts';
import { clientSetup } from './client-setup.ts';
import { problemOf } from './script-problem.ts';

/** What `polymq dev` prints when it is ready. Tools that wait for LocalStack look for the last line. */
export function banner(
  running: RunningBroker,
  environment: Environment,
  platform = process.platform,
): string {
  const { endpoints, variables } = clientSetup(running, environment);
  const width = Math.max(...present(endpoints).map(([label]) => label.length));
  const assignment = ([name, value]: readonly [string, string]): string =>
    platform === 'win32' ? `  $env:${name} = "${value}"` : `  export ${name}=${shellWord(value)}`;
  return [
    '',
    `Polymq ${VERSION}. ${storeOf(running.config)}`,
    '',
    ...present(endpoints).map(([label, url]) => `  ${label.padEnd(width)}  ${url}`),
    '',
    'Point your clients at it:',
    '',
    ...present(variables).map(assignment),
    '',
    ...readyLines(running),
    ...(running.initScripts ?? []).flatMap((script) => problemOf(script) ?? []),
    'Ready.',
    '',
  ].join('\n');
}

/** A connector whose first port stayed closed has none, because the tool that waits for it would then use another program. */
function readyLines({ config, addresses }: RunningBroker): readonly string[] {
  const configured = new Set(configuredListeners(config).map(({ name }) => name));
  return enabledConnectors(config).flatMap((connector) => {
    const first = connector.listeners(config).find(({ name }) => configured.has(name));
    return addresses.some(({ name }) => name === first?.name) ? (connector.readyLine?.(config) ?? []) : [];
  });
}

/** A connection string has semicolons, which would end the command. */
function shellWord(value: string): string {
  return /^[\w@%+=:,./-]*$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`;
}

function present(values: Environment): readonly (readonly [string, string])[] {
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
}

function storeOf({ store }: Config): string {
  if (store.engine === 'memory') return 'Data is in memory and is lost on exit; PERSISTENCE=1 keeps it.';
  return `Data is stored in ${store.engine === 'disk' ? resolve(store.path) : 'NATS'}.`;
}
