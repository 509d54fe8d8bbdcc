import { expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

it('forwards in order when a storage quota gets room between two retries', async () => {
  const clock = new ManualClock();
  const server = await startServer({
    alone: true,
    clock,
    config: {
      store: { engine: 'memory' },
      quotas: { storage: [{ name: 'target', channels: ['servicebus.target'], bytes: 1_000 }] },
      connectors: { serviceBus: { queues: [{ name: 'target' }, { name: 'source', forwardTo: 'target' }] } },
    },
  });
  try {
    const api = new AdminApi(server);
    const [source, target] = [channelName('servicebus.source'), channelName('servicebus.target')];
    const send = (channel: string, body: string) =>
      api.call('POST', `queues/${channel}/messages`, { messages: [{ body }] });
    const pass = async (ms: number): Promise<void> => {
      await expect.poll(() => server.broker.queueStats(source)?.inFlight).toBe(0);
      clock.advance(ms);
    };
    await send(target, 'x'.repeat(2_000));
    await send(source, 'first');
    await pass(500);
    await send(source, 'second');
    await pass(700);
    await pass(0);
    await api.call('POST', `queues/${target}/purge`, {});
    await pass(400);
    await pass(2_000);
    await expect.poll(() => server.broker.queueStats(target)?.ready).toBe(2);
    const { messages } = await api.call<{ messages: { body: string }[] }>('GET', `queues/${target}/messages`);
    expect(messages.map(({ body }) => body)).toEqual(['first', 'second']);
  } finally {
    await server.stop();
  }
});
