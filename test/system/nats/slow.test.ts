import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { startSlowLink } from '../../support/cluster/slow-link.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

const MIB = 1 << 20;
const BODY = Buffer.alloc(MIB / 16);

async function publish(port: number, messages: number): Promise<void> {
  const connection = await connect(`amqp://127.0.0.1:${port}`);
  connection.on('error', () => undefined);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('q', { durable: true });
  for (let i = 0; i < messages; i++) channel.sendToQueue('q', BODY, { persistent: true });
  await channel.waitForConfirms();
  await connection.close();
}

describe.skipIf(natsMissing !== undefined)('when NATS accepts data more slowly than clients send it', () => {
  it.each([
    { node: 'the leader', clients: 1, mibEach: 8, mibPerSecond: 1.75 },
    { node: 'another node', clients: 32, mibEach: 0.5, mibPerSecond: 3 },
  ])(
    '$clients at $node wait, no node is disconnected or fenced, and every message is stored once',
    async ({ node, clients, mibEach, mibPerSecond }) => {
      const nats = await startNats();
      onTestFinished(() => nats.stop());
      const link = await startSlowLink(nats.url, mibPerSecond * MIB);
      onTestFinished(() => link.stop());
      const troubles: string[] = [];
      const note = (message: string): void => void troubles.push(message);
      const log = watchedLog({ warn: note, error: note });
      const connectors = { amqp: { enable: true, port: 0 } };
      const config = { host: '127.0.0.1', api: { port: 0 }, connectors, nats: { replicas: 1 } } as const;
      const nodes = await startForwarded({ config, log }, node, link.url);
      onTestFinished(() => nodes.stop(0));
      // All nodes share the same slow link.
      await nodes.third.instance.stop(0);
      void nodes.ended.then(note);

      const { port } = (node === 'the leader' ? nodes.leader : nodes).address('amqp');
      const messages = (mibEach * MIB) / BODY.length;
      await Promise.race([
        nodes.ended,
        Promise.all(Array.from({ length: clients }, () => publish(port, messages))),
      ]);
      // Each node warns at start that it cannot check sync_interval.
      expect(troubles.filter((message) => !message.includes('sync_interval'))).toEqual([]);
      expect(nodes.broker.queueStats(channelName('amqp.default.q'))?.ready).toBe(clients * messages);
    },
  );
});
