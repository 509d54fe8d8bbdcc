import { polymq, startBroker, useBroker } from './support/brokers.ts';
import { gzipSync } from 'node:zlib';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelName } from '../../src/core/channel-name.ts';
import { MessageEvents } from '../../src/core/ports/observer.ts';
import { WATCH_LIMITS } from '../../src/ops/watch/types.ts';
import { urlOf } from '../support/broker/server.ts';
import { AdminApi, pathOf } from '../support/protocol-helpers/admin-api.ts';
import { openWatch } from '../support/protocol-helpers/watch.ts';
import { EACH_DRIVER, openQueue, takeAll } from './support/clients.ts';

const broker = useBroker({ CONNECTORS_NATIVE_QUEUES: 'large,flood,tailed' });
const api = (): AdminApi => new AdminApi(broker());
const publish = (kind: string, id: string, body: string, more = {}) =>
  api().call('POST', `${pathOf(kind, id)}/publish`, { body, ...more });
const send = (channel: string, bodies: readonly Buffer[]) =>
  broker().broker.send(
    bodies.map((body) => ({ channel: channelName(channel), body })),
    { form: 'send' },
  );

it.each(EACH_DRIVER)(
  'Watched: %s shows each message once, and its consumer still gets it',
  async (_, driver) => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    const watches = await Promise.all([entry, channel].map((one) => openWatch(broker(), one)));
    await client.send(name, 'first', 'red');
    await client.send(name, 'last', 'blue');
    expect(await takeAll(client, name, 2)).toEqual(['first red', 'last blue']);
    for (const { messages, warnings } of watches) {
      await expect
        .poll(() => messages.map(({ body, attributes }) => `${body} ${attributes['colour']}`))
        .toEqual(['first red', 'last blue']);
      expect(warnings).toEqual([]);
    }
  },
);

describe('a live watch', () => {
  it('shows a publish at its topic, exchange or bus, and the decoded copy at its queue', async () => {
    await api().create('sqs-queue', { name: 'fan' });
    await api().create('sns-topic', { name: 'fan' });
    await api().create('sns-subscription', { topic: 'fan', queue: 'fan' });
    const exchange = await api().create('amqp-exchange', { name: 'fan', type: 'topic' });
    const bus = await api().create('eventbridge-bus', { name: 'fan' });
    const watch = await openWatch(broker(), '*.fan');
    await publish('sns-topic', 'fan', 'a');
    await publish('amqp-exchange', exchange.id, 'b', { routingKey: 'nobody' });
    await publish('eventbridge-bus', bus.id, '{"c":1}', { properties: { Source: 's', DetailType: 't' } });
    await expect
      .poll(watch.lines)
      .toEqual([
        'sns.fan a',
        'sqs.fan a',
        `${String(exchange['watchChannel'])} b`,
        expect.stringContaining('{"c":1}'),
      ]);
    expect(watch.messages[1]?.source).toBe('sns.fan');
    expect(watch.messages[2]?.properties).toMatchObject({ routingKey: 'nobody' });
  });

  it('takes an MQTT filter, and is no subscriber', async () => {
    const watch = await openWatch(broker(), 'mqtt.home/+/temp');
    for (const topic of ['home/a/light', 'home/a/temp']) await publish('mqtt-topic', topic, '21');
    await expect.poll(watch.lines).toEqual(['mqtt.home/a/temp 21']);
    expect(watch.warnings).toEqual([]);
    expect(await publish('mqtt-topic', 'home/a/temp', '', { dryRun: true })).toEqual({ destinations: [] });
  });

  it('takes a STOMP destination, and shows only its routing key', async () => {
    const watch = await openWatch(broker(), '/topic/news.eu');
    const connection = await connect(`amqp://127.0.0.1:${broker().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    for (const key of ['news.us', 'news.eu']) channel.publish('amq.topic', key, Buffer.from(key));
    await expect.poll(() => watch.messages.map(({ body }) => body)).toEqual(['news.eu']);
    expect(watch.warnings).toEqual([]);
  });

  it('suggests a name for one that matches nothing', async () => {
    await api().create('sqs-queue', { name: 'invoices' });
    const { warnings } = await openWatch(broker(), 'sqs.invoces');
    await expect.poll(() => warnings).toEqual([expect.stringContaining("Did you mean 'sqs.invoices'?")]);
  });

  it('warns of the messages that only pass through an exchange', async () => {
    await api().create('amqp-exchange', { name: 'rejects', type: 'fanout' });
    await api().create('amqp-queue', { name: 'work', arguments: { 'x-dead-letter-exchange': 'rejects' } });
    const { warnings } = await openWatch(broker(), 'amqp.default.rejects');
    await expect.poll(() => warnings).toEqual([expect.stringContaining('only at its queues')]);
  });

  it('cuts a large text between two characters', async () => {
    const { messages } = await openWatch(broker(), 'large');
    await send('large', [Buffer.from('€'.repeat(400_000))]);
    await expect.poll(() => messages.length).toBe(1);
    expect(messages[0]).toMatchObject({ bodyEncoding: 'text', truncated: true, bytes: 1_200_000 });
  });

  it('counts exactly what a watcher that does not read has missed', async () => {
    const watch = await openWatch(broker(), 'flood');
    watch.response.pause();
    for (let i = 0; i < 4; i++) await send('flood', Array<Buffer>(100).fill(Buffer.alloc(50_000, 'x')));
    watch.response.resume();
    await expect.poll(() => watch.messages.length + watch.missed).toBe(400);
    expect(watch.missed).toBeGreaterThan(0);
  });

  it('is limited in number, and stops observing with the last watcher', async () => {
    const own = await startBroker({});
    const attach = vi.spyOn(MessageEvents.prototype, 'attach');
    onTestFinished(() => attach.mockRestore());
    const watches = await Promise.all(
      Array.from({ length: WATCH_LIMITS.watches }, () => openWatch(own, '*')),
    );
    await expect(openWatch(own, '*')).rejects.toThrow(/^503 .*live watches/);
    for (const { response } of watches) response.destroy();
    await expect.poll(() => (attach.mock.contexts[0] as MessageEvents).isObserved).toBe(false);
  });

  it('shows only the channels that the watcher may read', async () => {
    const guarded = await startBroker({
      AUTHORIZATION_ENABLE: 'true',
      AUTHORIZATION_POLICY_DATA: JSON.stringify([
        { ClientID: 'ann', Channel: '.*', Queues: true, Write: true },
        { ClientID: 'ann', Channel: 'open', Queues: true, Read: true },
      ]),
    });
    const watch = await openWatch(guarded, '*', 'ann');
    for (const channel of ['secret', 'open']) await new AdminApi(guarded, 'ann').send(channel);
    await expect.poll(watch.lines).toEqual(['open hello']);
    expect(watch.missed).toBe(0);
    await expect(openWatch(guarded, 'secret', 'ann')).rejects.toThrow(/^403/);
  });

  it('is printed by polymq tail', async () => {
    const sender = setInterval(() => void send('tailed', [gzipSync('{"order":7}')]), 20);
    onTestFinished(() => clearInterval(sender));
    const out = await polymq(
      { POLYMQ_API: urlOf(broker(), 'api') },
      'tail',
      'tail*',
      '--watch',
      '--max',
      '1',
    );
    expect(out).toMatch(/^\S+Z {2}tailed {2}\[gzip\] \{"order":7\}\n$/);
  });
});
