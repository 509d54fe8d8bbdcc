// Which of three real NATS servers leads a node's streams, and what the node does while the bucket takes no writes.
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import {
  natsIsAtLeast,
  natsMissing,
  startNats,
  type NatsServers,
} from '../../support/cluster/nats-server.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';

const PATIENTLY = { timeout: 60_000, interval: 100 };
const PARTITIONS = 3;
/** More than one node lease of extensions, which come every 0.4 s at most. */
const EXTENSIONS = 6;

describe.skipIf(natsMissing !== undefined || !natsIsAtLeast(12))('a node on three NATS servers', () => {
  let nats: NatsServers;
  let admin: NatsConnection;
  let streams: JetStreamManager['streams'];
  beforeAll(async () => {
    nats = await startNats({ servers: 3 });
    admin = await connect({ servers: nats.url.split(',') });
    ({ streams } = await jetstreamManager(admin, { checkAPI: false, timeout: 1_000 }));
  });
  afterAll(() => admin.close().then(() => nats.stop()));

  function startOn(server: number, name: string): Promise<RunningBroker> {
    const urls = nats.url.split(',');
    const url = [...urls.slice(server), ...urls.slice(0, server)].join();
    return startNatsNode({ name, url, inOrder: true, replicas: 3, partitions: PARTITIONS });
  }

  async function leaderOf(stream: string): Promise<string | undefined> {
    return (await streams.info(stream)).cluster?.leader;
  }

  it('has its own server lead the streams of its partitions', { timeout: 120_000 }, async () => {
    const nodes = [await startOn(0, 'placed'), await startOn(1, 'placed')];
    await balanced(nodes);
    await vi.waitFor(async () => {
      for (const [server, node] of nodes.entries())
        for (const stream of partitionsOf(node).flatMap((one) => [`journal-${one}`, `checkpoint-${one}`]))
          expect(await leaderOf(`placed-${stream}`), stream).toBe(nats.names[server]);
    }, PATIENTLY);
  });

  it('confirms sends while the bucket accepts no renewal of its lease', { timeout: 120_000 }, async () => {
    const { broker } = await startOn(0, 'witnessed');
    const send = () =>
      broker.send([{ channel: channelName('jobs'), body: Buffer.from('x') }], {
        form: 'send',
        createMissing: true,
      });
    await vi.waitFor(send, PATIENTLY);
    const bucket = 'KV_witnessed-cluster';
    await vi.waitFor(async () => {
      if ((await leaderOf(bucket)) === 'n1') return;
      await admin.request(`$JS.API.STREAM.LEADER.STEPDOWN.${bucket}`, '{"placement":{"preferred":"n1"}}');
      throw new Error('The leader of the bucket is moving');
    }, PATIENTLY);
    const storedWitness = async (): Promise<string | undefined> => {
      const heartbeat = await streams.getMessage(bucket, { last_by_subj: '$KV.witnessed-cluster.members.*' });
      return heartbeat?.json<{ witness?: string }>().witness;
    };
    const countExtensions = async (): Promise<number> => {
      const subject = (await storedWitness()) ?? '';
      const stream = subject.split('.').slice(0, 3).join('-');
      return (await streams.info(stream, { subjects_filter: subject })).state.subjects?.[subject] ?? 0;
    };
    // On a slow machine the node may be changing its witness at that moment, and then the outage is repeated.
    await vi.waitFor(
      async () => {
        await vi.waitUntil(storedWitness, PATIENTLY);
        await streams.update(bucket, { subjects: ['nothing'] });
        try {
          await vi.waitUntil(async () => (await countExtensions()) >= EXTENSIONS, {
            ...PATIENTLY,
            timeout: 8_000,
          });
          await send();
        } finally {
          await streams.update(bucket, { subjects: ['$KV.witnessed-cluster.>'] });
        }
      },
      { timeout: 90_000, interval: 5_000 },
    );
  });
});
