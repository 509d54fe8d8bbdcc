import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startServer } from '../../support/broker/server.ts';

const [used, made, own] = [channelName('used'), channelName('made'), channelName('own')];

it.each([
  { store: { maxMessages: 2 }, left: 2 },
  { store: { maxQueueSize: 3500 }, left: 3 },
  { store: { maxRetention: 1 }, left: 0 },
  { store: { maxRetention: 2 }, left: 5 },
])('logs without a retention of their own follow the store: $store', async ({ store, left }) => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const clock = new ManualClock();
  const options = { connectors: [], folder: folder.path, alone: true, clock };
  const before = await startServer(options);
  await before.broker.change([
    { do: 'create-log', channel: made },
    { do: 'create-log', channel: own, settings: {} },
  ]);
  for (const channel of [used, made, own]) {
    const events = Array.from({ length: 5 }, () => ({ channel, body: Buffer.alloc(1000) }));
    await before.broker.append(events, { createMissing: true });
  }
  await before.stop();

  const server = await startServer({ ...options, config: { store } });
  clock.advance(61_000);
  const events = [used, made, own].map((channel) => server.broker.logStats(channel)?.events);
  await server.stop();
  expect(events).toEqual([left, left, 5]);
});
