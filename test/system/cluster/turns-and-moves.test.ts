import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Client, Consumer, Delivery, Protocol } from '../../support/uniform-clients/client.ts';
import { mqtt } from '../../support/uniform-clients/mqtt.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs, sqsFifo } from '../../support/uniform-clients/sqs.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';

const COUNT = 60;
const TURN = 7;
const KEY = 'key';
const NUMBERS = Array.from({ length: COUNT }, (_, i) => i);
const LEASE_MS = 300_000;

/** Each protocol, with the options that give one key's messages to one consumer at a time, and return them when it leaves. */
const IN_TURNS: readonly (readonly [Protocol, create: object, consume: object])[] = [
  [amqp, {}, {}],
  [amqp10, {}, {}],
  [stomp, {}, {}],
  [mqtt, {}, {}],
  [native, {}, { prefetch: 0 }],
  [sqsFifo, {}, {}],
  [pubSub, {}, { prefetch: 0 }],
  [serviceBus, { settings: { requiresSession: true } }, { session: KEY }],
];

async function take(consumer: Consumer, count: number): Promise<Delivery[]> {
  const taken: Delivery[] = [];
  while (taken.length < count)
    taken.push(...(await consumer.take(Math.min(count - taken.length, 10), 1_000)));
  return taken;
}

describe.skipIf(natsMissing !== undefined)('consumers in a cluster with partitions', () => {
  const folder = temporaryFolder();
  const clients: Client[] = [];
  let nats: NatsServers;
  let cluster: ForwardedBroker;
  let names = 0;

  beforeAll(async () => {
    nats = await startNats();
    const on = { enable: true, port: 0 };
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: on,
      nats: { replicas: 1 as const },
      connectors: {
        aws: on,
        gcp: { enable: true },
        pubSub: { port: 0 },
        amqp: { ...on, spreadVhosts: '*' },
        amqp10: { enable: true },
        stomp: { ...on, webSocketPort: 0 },
        mqtt: { ...on, wsPort: 0 },
        serviceBus: on,
      },
    };
    cluster = await startForwarded({ config }, folder.path, nats.url);
  });
  afterAll(async () => {
    for (const client of clients) client.cut();
    await cluster.stop(0);
    await nats.stop();
    folder.remove();
  });

  const third = (): RunningBroker => cluster.third.running!;

  async function connect(protocol: Protocol, node: RunningBroker): Promise<Client> {
    const client = await protocol.connect({ port: (listener) => node.address(listener).port });
    clients.push(client);
    return client;
  }

  /** Fills a queue that the third node leads. MQTT's sessions are always with the controller. */
  async function filled(protocol: Protocol, options: object, key?: string) {
    const client = await connect(protocol, cluster.nodes[0]!);
    for (;;) {
      const name = `queue-${++names}`;
      await client.create(name, { ...options, isOrdered: key !== undefined, leaseMs: LEASE_MS });
      const channel = channelName(protocol.channelOf(name));
      if (protocol !== mqtt && third().placement?.owns({ queue: channel }) !== true) continue;
      await client.send(
        name,
        NUMBERS.map((number) => ({ body: `${number}`, id: `id-${number}`, key })),
      );
      return { client, name, channel };
    }
  }

  it.each(IN_TURNS.map((one) => [one[0].name, ...one] as const))(
    'that take turns through different nodes get the messages in order: %s',
    async (_, protocol, create, consume) => {
      const { name } = await filled(protocol, create, KEY);
      const seen = new Set<number>();
      for (let turn = 0; seen.size < COUNT; turn++) {
        const client = await connect(protocol, cluster.nodes[turn % cluster.nodes.length]!);
        const consumer = await client.consume(name, { leaseMs: LEASE_MS, ...consume });
        for (let left = TURN; left > 0 && seen.size < COUNT; left--) {
          const taken = await take(consumer, 1);
          seen.add(Number(taken[0]!.body));
          await consumer.ack(taken);
        }
        // The next MQTT client takes the session over.
        if (protocol !== mqtt) await client.close();
      }
      expect([...seen]).toEqual(NUMBERS);
    },
  );

  it('lose no acknowledgement while their partition is handed over', async () => {
    const holders = [];
    for (const protocol of [amqp, amqp10, stomp, native, sqs, pubSub, serviceBus]) {
      const { client, name, channel } = await filled(protocol, {});
      const consumer = await client.consume(name, { prefetch: COUNT, leaseMs: LEASE_MS });
      holders.push({ channel, consumer, held: await take(consumer, COUNT) });
    }
    const stopped = third().stop(1_000);
    const acknowledged: Promise<void>[] = [];
    for (const number of NUMBERS) {
      for (const { consumer, held } of holders) acknowledged.push(consumer.ack([held[number]!]));
      await Promise.race([sleep(10), stopped]);
    }
    await Promise.all([stopped, ...acknowledged]);
    for (const { channel } of holders)
      await expect
        .poll(() => cluster.leader.broker.queueStats(channel), { message: channel, timeout: 10_000 })
        .toMatchObject({ ready: 0, inFlight: 0 });
  });
});
