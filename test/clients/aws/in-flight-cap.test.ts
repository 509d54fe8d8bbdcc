import { afterEach, beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodies, Queues, startAwsServer, type AwsServer } from './aws-server.ts';

let server: AwsServer;
let queues: Queues;
beforeEach(async () => {
  // The clock stands still, so a poll can end only by getting a message.
  server = await startAwsServer({ clock: new ManualClock(), config: { inFlightMax: 2 } });
  queues = new Queues(server);
  await queues.create({}, 'q');
});
afterEach(() => server.stop());

const stats = () => server.broker.queueStats(channelName('sqs.q'));

it('a receive gets no more than fits, and a poll at the cap is served by the next delete', async () => {
  for (const body of '123') await queues.send('q', body);
  const held = await queues.receive('q');
  expect(bodies(held)).toEqual(['1', '2']);
  const poll = queues.receive('q', { WaitTimeSeconds: 20 });
  await expect.poll(() => stats()?.waiters).toBe(1);
  await queues.delete('q', held[0]!);
  expect(bodies(await poll)).toEqual(['3']);
});

it('polls that waited before the cap was reached do not pass it', async () => {
  const polls = [1, 2, 3].map(() => queues.receive('q', { WaitTimeSeconds: 20 }));
  await expect.poll(() => stats()?.waiters).toBe(3);
  for (const body of '123') await queues.send('q', body);
  expect(stats()).toMatchObject({ inFlight: 2, ready: 1, waiters: 1 });
  await queues.delete('q', (await Promise.race(polls))[0]!);
  expect((await Promise.all(polls)).flat()).toHaveLength(3);
});
