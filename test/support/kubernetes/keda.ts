// Checks KEDA's examples against a broker, in which it creates known backlogs and removes them afterwards.
import { expect } from 'vitest';
import { amqp } from '../uniform-clients/amqp.ts';
import type { Endpoint, Protocol } from '../uniform-clients/client.ts';
import { KafkaCluster } from '../uniform-clients/kafka-cluster.ts';
import { native } from '../uniform-clients/native.ts';
import { Lifetime } from '../uniform-clients/parts.ts';
import { pubSub } from '../uniform-clients/pubsub.ts';
import { sqs } from '../uniform-clients/sqs.ts';
import { ask, withExample, type Example, type Texts } from './examples.ts';
import { expectQueryResult, readTrigger, type Trigger } from './keda-scalers.ts';

/** Of each queue's messages, a consumer holds this many without acknowledging them. */
const HELD = 2;
const LEASE_MS = 600_000;
const PATIENTLY = { timeout: 30_000, interval: 200 };

/** Every queue has another length, so that a trigger which reads the wrong one fails. */
const QUEUES: readonly (readonly [Protocol, name: string, length: number])[] = [
  [amqp, 'orders', 7],
  [amqp, 'orders-eu', 13],
  [amqp, 'old-orders', 3],
  [sqs, 'orders', 9],
  [native, 'orders', 11],
  [native, 'orders-eu', 4],
  [pubSub, 'orders', 6],
  [pubSub, 'orders-eu', 8],
];

/** The number that each ScaledObject must get. */
const EXPECTED: Readonly<Record<string, number>> = {
  'amqp-worker': 7 - HELD,
  'amqp-http-worker': 7,
  'amqp-regex-worker': 7 + 13,
  'sqs-worker': 9,
  'kafka-worker': 8 - 2 + 4,
  'native-worker': 11,
  'pubsub-worker': 6,
};

export interface KedaTarget {
  /**
   * The Service, with every default protocol and RabbitMQ's management API. A secured broker has `authority`, a certificate that includes
   * `localhost`, and an administrator's `login`, whose `token` is the password, with `bearer` and `signingKey`.
   */
  readonly broker: Endpoint;
  /** Every node, for its `/metrics`. */
  readonly nodes: readonly Endpoint[];
  /** The program's path. */
  readonly promtool: string;
}

type Undo = () => Promise<unknown>;

/** Checks keda-secured.yaml if the broker has TLS, and otherwise keda.yaml. */
export async function checkKedaExample({ broker, nodes, promtool }: KedaTarget): Promise<void> {
  const undo: Undo[] = [];
  try {
    for (const queue of QUEUES) await fillQueue(broker, queue, undo);
    await fillTopic(broker, undo);
    await withExample(
      broker.authority === undefined ? 'keda.yaml' : 'keda-secured.yaml',
      broker,
      async (example) => {
        const triggers = triggersOf(example);
        expect([...triggers.keys()]).toEqual(Object.keys(EXPECTED));
        for (const [name, trigger] of triggers) {
          // A cluster node's counts of another node's queues can be a moment behind.
          if (trigger.type !== 'prometheus')
            await expect
              .poll(() => readTrigger(trigger, broker), { ...PATIENTLY, message: name })
              .toBe(EXPECTED[name]);
          else {
            const pages = await Promise.all(
              nodes.map(async (node) => (await ask(node, 'api', 'GET /metrics')).text),
            );
            expectQueryResult(promtool, trigger.metadata['query']!, pages, EXPECTED[name]!);
          }
        }
      },
    );
  } finally {
    for (const step of undo.reverse()) await step();
  }
}

/** By the name of its ScaledObject. */
function triggersOf(example: Example): ReadonlyMap<string, Trigger> {
  interface Written {
    readonly triggers: [{ type: string; metadata: Texts; authenticationRef?: { name: string } }];
  }
  const parametersOf = (authentication: string): Texts => {
    const { spec } = example.named<{ secretTargetRef: Record<'parameter' | 'name' | 'key', string>[] }>(
      'TriggerAuthentication',
      authentication,
    );
    return Object.fromEntries(
      spec.secretTargetRef.map(({ parameter, name, key }) => {
        const value = example.named('Secret', name).stringData?.[key];
        if (value === undefined) throw new Error(`The Secret ${name} has no key ${key}`);
        return [parameter, value];
      }),
    );
  };
  return new Map(
    example.ofKind<Written>('ScaledObject').map(({ metadata, spec }) => {
      const [{ authenticationRef, ...trigger }] = spec.triggers;
      // Kubernetes refuses a number or a boolean here.
      expect(Object.values(trigger.metadata).filter((value) => typeof value !== 'string')).toEqual([]);
      return [
        metadata.name,
        { ...trigger, parameters: authenticationRef ? parametersOf(authenticationRef.name) : {} },
      ];
    }),
  );
}

async function fillQueue(
  broker: Endpoint,
  [protocol, name, length]: (typeof QUEUES)[number],
  undo: Undo[],
): Promise<void> {
  const client = await protocol.connect(broker);
  undo.push(() => client.close());
  await client.create(name);
  undo.push(() => client.remove(name));
  await client.send(
    name,
    Array.from({ length }, () => ({ body: 'order' })),
  );
  const consumer = await client.consume(name, { prefetch: HELD, leaseMs: LEASE_MS });
  let held = 0;
  await expect
    .poll(async () => (held += (await consumer.take(HELD - held, 1_000)).length), PATIENTLY)
    .toBe(HELD);
}

/** The group has committed in one partition, and not in the other two, of which one is empty. */
async function fillTopic(broker: Endpoint, undo: Undo[]): Promise<void> {
  const lifetime = new Lifetime();
  undo.push(async () => lifetime.cut());
  const cluster = new KafkaCluster({ ...broker, isPinned: true }, lifetime);
  const { kafka } = cluster;
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 3 }], waitForLeaders: false });
  undo.push(() => admin.deleteTopics({ topics: ['orders'] }));
  const producer = kafka.producer();
  await producer.connect();
  const messages = [8, 4].flatMap((length, partition) =>
    Array.from({ length }, () => ({ partition, value: 'order' })),
  );
  await producer.send({ topic: 'orders', messages });
  const coordinator = await cluster.findNode('orders', { group: 'billing' });
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '2' }] }];
  await coordinator.offsetCommit({ groupId: 'billing', groupGenerationId: -1, memberId: '', topics });
}
