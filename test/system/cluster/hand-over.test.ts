import { connect } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClusterRoot } from '../../../src/app/cluster/root.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { JetStreamJournal } from '../../../src/journal/jetstream/journal.ts';
import { partitionsOf, startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const on = { enable: true, port: 0 };
const GRACE_MS = 600_000;

describe.skipIf(natsMissing !== undefined)(
  'a stopping leader of the controller keeps serving the other nodes',
  () => {
    let nats: NatsServers;
    let folder: ReturnType<typeof temporaryFolder>;
    let nodes: ForwardedBroker;
    const over = { current: Promise.withResolvers<undefined>() };
    beforeEach(async () => {
      [nats, folder, over.current] = [await startNats(), temporaryFolder(), Promise.withResolvers()];
    });
    afterEach(async () => {
      over.current.resolve(undefined);
      await nodes.stop(0);
      await nats.stop();
      folder.remove();
    });

    async function start(partitions: number): Promise<void> {
      const config = { host: '127.0.0.1', api: { port: 0 }, connectors: { aws: on, amqp: on } };
      const limits = { checkpointEveryCommits: 20 };
      nodes = await startForwarded(
        { config: { ...config, nats: { replicas: 1, partitions } }, limits },
        folder.path,
        nats.url,
      );
      const status = `http://127.0.0.1:${nodes.leader.address('api').port}/api/v1/cluster`;
      await expect.poll(async () => (await fetch(status)).text(), { timeout: 30_000 }).toContain('"standby"');
    }

    /** Publishes through another node, and waits for each confirmation before the next publish. */
    async function publish(count: number): Promise<void> {
      const connection = await connect(`amqp://127.0.0.1:${nodes.address('amqp').port}`, { noDelay: true });
      const channel = await connection.createConfirmChannel();
      await channel.assertQueue('q');
      for (let i = 0; i < count; i++) {
        channel.sendToQueue('q', Buffer.from('x'), { persistent: true });
        await channel.waitForConfirms();
      }
      await connection.close();
    }

    it.each([1, 3])('until its checkpoint is written, with %i partition(s)', async (partitions) => {
      await start(partitions);
      const write = vi.spyOn(JetStreamJournal.prototype, 'writeCheckpoint');
      write.mockReturnValueOnce(over.current.promise);
      await publish(30);
      expect(write).toHaveBeenCalledOnce();
      const stopped = nodes.leader.stop(GRACE_MS);
      await expect
        .poll(() => partitionsOf(nodes.leader).filter((one) => one !== CONTROLLER), { timeout: 30_000 })
        .toEqual([]);
      await publish(100);
      expect(nodes.leader.phase).toBe('draining');
      over.current.resolve(undefined);
      await stopped;
    });

    it('until its own clients of the other protocols have disconnected', async () => {
      await start(3);
      const { leader } = nodes;
      const aws = (leader instanceof ClusterRoot ? leader.connectors : []).find(({ name }) => name === 'aws');
      const drain = vi.spyOn(aws!, 'drain').mockReturnValue(over.current.promise);
      const stopped = nodes.leader.stop(GRACE_MS);
      await expect.poll(() => drain, { timeout: 30_000 }).toHaveBeenCalled();
      await publish(1);
      over.current.resolve(undefined);
      await stopped;
      expect(drain).toHaveBeenCalledOnce();
    });
  },
);
