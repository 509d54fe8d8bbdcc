import { describe, expect, it } from 'vitest';
import { startKit } from '../test-kit/rig.ts';

const NOW = { timeoutMs: 0 };

async function start(config: object = {}) {
  const mq = await startKit(config);
  const channel = await mq.amqp();
  const trace = async (query: string) => {
    const answer = await fetch(`http://127.0.0.1:${mq.ports['api']}/api/v1/trace?${query}`);
    return (await answer.json()) as {
      events: { event: string; target?: string; reason?: string }[];
      forgotten?: object;
    };
  };
  return {
    ...mq,
    channel,
    trace,
    bind: async (queue: string, exchange: string, key: string, table?: object) => {
      await channel.assertQueue(queue);
      await channel.bindQueue(queue, exchange, key, table);
    },
    publish: (exchange: string, key: string, headers?: object) => {
      channel.publish(exchange, key, Buffer.from('A-101'), { messageId: 'm', headers });
      return channel.waitForConfirms();
    },
    missed: async (query = 'messageId=m') =>
      (await trace(query)).events
        .filter(({ event }) => event === 'filtered')
        .map(({ target = '', reason }) => `${target.replace('amqp.default.', '')}: ${reason}`),
  };
}

const ORDER_STAR =
  "orders: the binding 'order.*' did not match the key 'order.eu.created': '*' matches exactly one word, so the binding needs 2 words, and the key has 3";

describe('the bindings that a publish missed', () => {
  it('are named as they were then, except those of a queue that got the message', async () => {
    const mq = await start();
    await mq.bind('audit', 'amq.topic', '#');
    await mq.bind('audit', 'amq.topic', 'other');
    await mq.bind('orders', 'amq.topic', 'order.*');
    await mq.publish('amq.topic', 'order.eu.created');
    await mq.bind('later', 'amq.topic', 'order.us.*');
    await mq.channel.unbindQueue('orders', 'amq.topic', 'order.*');
    expect((await mq.trace('messageId=m')).events.map(({ event }) => event)).toEqual([
      'published',
      'filtered',
      'enqueued',
    ]);
    expect(await mq.missed()).toEqual([ORDER_STAR]);
    await mq.publish('amq.topic', 'order.eu.created');
    expect(await mq.missed()).toEqual([
      ORDER_STAR,
      expect.stringMatching(/^later: .*word 2 is 'eu', not 'us'$/),
    ]);
  });

  it('come closest first with a count of the rest, and take no room in the trace', async () => {
    const mq = await start({ trace: { eventsMax: 100 } });
    await mq.bind('audit', 'amq.topic', '#');
    for (let i = 0; i < 20; i++) await mq.bind(`tenant${i}`, 'amq.topic', `tenant${i}.*.*`);
    await mq.bind('orders', 'amq.topic', 'order.*');
    await mq.publish('amq.topic', 'order.eu.created');
    const missed = await mq.missed();
    expect([missed.length, missed[0], missed.at(-1)]).toEqual([
      6,
      ORDER_STAR,
      ': 16 more bindings did not match',
    ]);
    expect(await mq.missed('channel=amqp.default.tenant19')).toEqual([expect.stringMatching(/^tenant19: /)]);
    for (let i = 0; i < 40; i++) await mq.publish('amq.topic', `order.eu.${i}`);
    expect((await mq.missed('channel=amqp.default.orders')).slice(-2)).toEqual(
      [38, 39].map((i) => expect.stringContaining(`'order.eu.${i}'`)),
    );
    expect((await mq.trace('messageId=m')).forgotten).toBeUndefined();
  });

  it('are found in direct and headers exchanges, and between exchanges', async () => {
    const mq = await start();
    await mq.channel.bindExchange('amq.headers', 'amq.direct', 'order');
    await mq.channel.bindExchange('amq.fanout', 'amq.direct', 'orders');
    await mq.bind('eu', 'amq.headers', '', { region: 'eu' });
    await mq.bind('us', 'amq.headers', '', { region: 'us' });
    await mq.publish('amq.direct', 'order', { region: 'us' });
    expect(await mq.missed()).toEqual([
      `eu: in exchange 'amq.headers', the binding on region = "eu" did not match: the message has region = "us"`,
      "amq.fanout: the exchange-to-exchange binding 'orders' did not match the key 'order': a direct exchange needs the exact key",
    ]);
  });

  it('explain a failed wait, and never satisfy or fail one', async () => {
    const mq = await start();
    await mq.bind('audit', 'amq.topic', '#');
    await mq.bind('orders', 'amq.topic', 'order.*');
    await mq.publish('amq.topic', 'order.eu.created');
    await mq.expectNoMessage({ event: 'filtered', ...NOW });
    await mq.expectNoMessage({ channel: 'amqp.default.orders', ...NOW });
    await expect(mq.waitForMessage({ channel: 'amqp.default.orders', ...NOW })).rejects.toThrow(
      "'*' matches exactly one word",
    );
  });
});
