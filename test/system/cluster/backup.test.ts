import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodiesIn, restore } from '../../support/broker/backups.ts';
import { runCli } from '../../support/broker/cli.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const MESSAGES = 300;
/** A ring of queues that covers all partitions. */
const QUEUES = Array.from({ length: 6 }, (_, i) => channelName(`ring-${i}`));

describe.skipIf(natsMissing !== undefined)('a backup of a running cluster', () => {
  const folder = temporaryFolder();
  let nats: NatsServers;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(async () => {
    await nats.stop();
    folder.remove();
  });

  it.each([1, 5])(
    'loses no message that is on its way between queues, with %i partitions',
    async (partitions) => {
      const off = { enable: false };
      const config = {
        host: '127.0.0.1',
        api: { port: 0 },
        grpc: off,
        rest: off,
        nats: { replicas: 1, partitions },
      };
      const cluster = await startForwarded({ config }, join(folder.path, String(partitions)), nats.url);
      const { broker } = cluster;
      const after = (index: number) => QUEUES[(index + 1) % QUEUES.length] ?? channelName('none');
      const files = [1, 2].map((round) => join(folder.path, `${partitions}-${round}.polymq`));
      const bodies = Array.from({ length: MESSAGES }, (_, i) => `message ${i}`);
      const load = { isOn: true, moved: 0 };
      try {
        await broker.change(QUEUES.map((channel) => ({ do: 'create-queue', channel })));
        await broker.send(
          bodies.map((body, i) => ({ channel: after(i), body: Buffer.from(body) })),
          { form: 'send' },
        );
        // Even queues are emptied as an application would do it. Odd ones dead-letter, which goes through the outbox.
        const movers = QUEUES.flatMap((channel, index) =>
          [1, 2, 3].map(async () => {
            while (load.isOn) {
              const tokens = await broker.receive({
                channel,
                max: 5,
                waitMs: 100,
                dispatchMode: { kind: 'lease', leaseMs: 600_000 },
              });
              if (tokens.length === 0) continue;
              const policy = { maxReceiveCount: 1, maxReceiveQueue: after(index + 1) };
              const copies = tokens.map(({ message }) => ({
                channel: after(index),
                body: message.body,
                policy,
              }));
              const deadLetters =
                index % 2 === 1 && tokens.every(({ message }) => message.policy.maxReceiveCount === 1);
              if (!deadLetters)
                await broker.send(
                  index % 2 === 0 ? copies : copies.map((copy) => ({ ...copy, policy: {} })),
                  { form: 'send' },
                );
              await broker.settle({
                tokens,
                settlement: deadLetters ? { kind: 'nack', to: 'origin', cause: 'failed' } : { kind: 'ack' },
              });
              load.moved += tokens.length;
            }
          }),
        );
        await expect.poll(() => load.moved, { timeout: 60_000 }).toBeGreaterThan(MESSAGES * 2);
        for (const file of files)
          expect(await runCli(cluster, ['backup', file])).toMatchObject({ code: 0, error: '' });
        load.isOn = false;
        await Promise.all(movers);
      } finally {
        load.isOn = false;
        await cluster.stop(0);
      }

      for (const file of files) {
        const restored = await restore(file);
        try {
          expect(restored.broker.queues('')).toEqual(QUEUES);
          const found = await Promise.all(QUEUES.map((queue) => bodiesIn(restored.broker, queue)));
          expect(new Set(found.flat())).toEqual(new Set(bodies));
        } finally {
          await restored.stop(0);
        }
      }
    },
  );
});
