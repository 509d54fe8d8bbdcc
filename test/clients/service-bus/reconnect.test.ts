import { expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { Namespace, ownServer } from './namespace.ts';

it('lets a subscriber resume after its connection was closed as silent', async () => {
  const clock = new ManualClock();
  const { running } = await ownServer({ clock });
  const channel = channelName('servicebus.q');
  const client = new Namespace(() => running).client({ retryOptions: { retryDelayInMs: 50 } });
  const received: unknown[] = [];
  client.createReceiver('q', { receiveMode: 'receiveAndDelete' }).subscribe({
    processMessage: async ({ body }) => void received.push(body),
    processError: async () => undefined,
  });
  const waiters = () => running.broker.queueStats(channel)?.waiters;
  await expect.poll(waiters).toBe(1);
  for (let i = 0; i < 6; i++) clock.advance(30_000);
  expect(waiters()).toBe(0);
  await running.broker.send([{ channel, body: Buffer.from('7') }], { form: 'send' });
  await expect.poll(() => received, { timeout: 20_000 }).toEqual([7]);
});
