import { onTestFinished } from 'vitest';
import { startPolymq, type ConfigOverrides, type RunningBroker } from '../../../src/app/index.js';
import type { NatsSettings } from '../cluster/nats-node.js';

type KafkaSettings = NonNullable<NonNullable<ConfigOverrides['connectors']>['kafka']>;

/** Starts a node of a cluster in this process, with Kafka as its only protocol. It is stopped when the test ends. */
export async function startKafkaNode(nats: NatsSettings, kafka: KafkaSettings = {}): Promise<RunningBroker> {
  const node = await startPolymq({
    config: {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: { enable: false },
      rest: { enable: false },
      store: { engine: 'nats' },
      // A long lease, so that a slow machine does not move a partition.
      nats: { replicas: 1, partitions: 4, leaseMs: 10_000, ...nats },
      connectors: {
        kafka: {
          enable: true,
          port: 0,
          advertisedHost: '127.0.0.1',
          groupInitialRebalanceDelayMs: 0,
          ...kafka,
        },
      },
    },
  });
  onTestFinished(() => node.stop(0));
  return node;
}
