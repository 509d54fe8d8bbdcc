import { onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import type { StartOptions } from '../../../src/app/start.ts';
import type { Log, LogFields } from '../../../src/base/log.ts';
import { watchedLog } from '../harness/internal-errors.ts';

export type NatsSettings = NonNullable<ConfigOverrides['nats']>;
type KafkaSettings = NonNullable<NonNullable<ConfigOverrides['connectors']>['kafka']>;

/** Starts a node, by default with one partition, one replica and no connector. It is stopped when the test ends. */
export async function startNatsNode(
  nats: NatsSettings,
  { config, ...options }: StartOptions = {},
): Promise<RunningBroker> {
  const node = await startPolymq({
    config: {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: { enable: false },
      rest: { enable: false },
      store: { engine: 'nats' },
      nats: { replicas: 1, partitions: 1, ...nats },
      ...config,
    },
    ...options,
  });
  onTestFinished(() => node.stop(0));
  return node;
}

/** A node with Kafka as its only protocol, and a long lease, so that a slow machine does not move a partition. */
export function startKafkaNode(nats: NatsSettings, settings: KafkaSettings = {}): Promise<RunningBroker> {
  const kafka = {
    enable: true,
    port: 0,
    advertisedHost: '127.0.0.1',
    groupInitialRebalanceDelayMs: 0,
    ...settings,
  };
  return startNatsNode({ partitions: 4, leaseMs: 10_000, ...nats }, { config: { connectors: { kafka } } });
}

/** A log that collects its warnings and errors, each as its message followed by its fields in JSON. */
export function warningLog(): Log & { readonly lines: readonly string[] } {
  const lines: string[] = [];
  const keep = (message: string, fields?: LogFields): void =>
    void lines.push(`${message} ${JSON.stringify(fields ?? {})}`);
  return { ...watchedLog({ warn: keep, error: keep }), lines };
}
