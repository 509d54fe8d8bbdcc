import { afterAll, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer, type ConnectorName } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const folder = temporaryFolder();
afterAll(() => folder.remove());

/** Each channel is one that takes a message without its connector, with the queue that the message must reach. */
const CASES = [
  ['gcp.topic', 'gcp.sub.all'],
  ['servicebus.topic', 'servicebus.topic/subscriptions/all'],
  ['eventbridge.bus', 'from-bus'],
  ['kafka.topic', 'from-kafka'],
] as const;

async function serve(use: (running: RunningBroker) => Promise<void>, connectors?: readonly ConnectorName[]) {
  const running = await startServer({ folder: folder.path, alone: true, ...(connectors && { connectors }) });
  await use(running).finally(() => running.stop());
}

it("delivers what a disabled connector's topics were sent", async () => {
  await serve(async (running) => {
    const api = new AdminApi(running);
    for (const kind of ['pubsub-topic', 'servicebus-topic', 'kafka-topic'])
      await api.create(kind, { name: 'topic' });
    await api.create('eventbridge-bus', { name: 'bus' });
    await api.create('pubsub-subscription', { name: 'all', topic: 'topic' });
    await api.create('pubsub-subscription', { name: 'none', topic: 'topic', filter: 'attributes:missing' });
    await api.create('servicebus-subscription', { name: 'all', topic: 'topic' });
    for (const [from, name] of CASES.slice(2)) {
      await api.create('native-queue', { name });
      await api.create('route', { from, to: name });
    }
  });
  await serve(
    async ({ broker }) => {
      for (const [name] of CASES) {
        const message = { channel: channelName(name), body: Buffer.from('hello') };
        await (broker.logStats(message.channel) === undefined
          ? broker.send([message], { form: 'send' })
          : broker.append([message]));
      }
    },
    ['native'],
  );
  await serve(async ({ broker }) => {
    const depthOf = (queue: string) => broker.queueStats(channelName(queue))?.ready;
    await expect
      .poll(() => Object.fromEntries(CASES.map(([channel, queue]) => [channel, depthOf(queue)])))
      .toEqual(Object.fromEntries(CASES.map(([channel]) => [channel, 1])));
    expect(depthOf('gcp.sub.none')).toBe(0);
  });
});
