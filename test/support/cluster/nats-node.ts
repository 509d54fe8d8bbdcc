import { onTestFinished } from 'vitest';
import { startPolymq, type ConfigOverrides, type RunningBroker } from '../../../src/app/index.js';
import type { StartOptions } from '../../../src/app/start.js';
import type { Log, LogFields } from '../../../src/base/log.js';
import { watchedLog } from '../harness/internal-errors.js';

export type NatsSettings = NonNullable<ConfigOverrides['nats']>;

/** Starts a node, by default with one partition, one replica and no connector. It is stopped when the test ends. */
export async function startNatsNode(
  nats: NatsSettings,
  options: Pick<StartOptions, 'log' | 'limits' | 'clock'> = {},
  connectors: ConfigOverrides['connectors'] = {},
): Promise<RunningBroker> {
  const node = await startPolymq({
    config: {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: { enable: false },
      rest: { enable: false },
      connectors,
      store: { engine: 'nats' },
      nats: { replicas: 1, partitions: 1, ...nats },
    },
    ...options,
  });
  onTestFinished(() => node.stop(0));
  return node;
}

/** A log that collects its warnings and errors, each as its message followed by its fields in JSON. */
export function warningLog(): Log & { readonly lines: readonly string[] } {
  const lines: string[] = [];
  const keep = (message: string, fields?: LogFields): void =>
    void lines.push(`${message} ${JSON.stringify(fields ?? {})}`);
  return { ...watchedLog({ warn: keep, error: keep }), lines };
}
