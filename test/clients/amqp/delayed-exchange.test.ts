import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

const TYPE = 'x-delayed-message';
const options = { durable: true, arguments: table({ 'x-delayed-type': 'direct' }) };

function delayed(value: FieldValue): {
  readonly deliveryMode: number;
  readonly headers: Map<string, FieldValue>;
} {
  return { deliveryMode: 2, headers: new Map([['x-delay', value]]) };
}

describe('a delayed exchange', () => {
  it('delivers when the time has come, also after a restart', ONE_NODE, async () => {
    const clock = new ManualClock();
    const first = await startAmqpServer({ clock });
    const raw = await RawAmqp.open(first.port);
    expect(await raw.exchange('later', TYPE, options)).toBe('exchange.declare-ok');
    await raw.declare('q', { durable: true });
    await raw.bind('q', 'later', 'k');
    raw.publish('k', 'at once', { exchange: 'later', properties: { deliveryMode: 2 } });
    raw.publish('k', 'in a minute', {
      exchange: 'later',
      mandatory: true,
      properties: delayed({ tag: 'I', value: 60_000 }),
    });
    // A delay that needs more than 32 bits of milliseconds.
    raw.publish('k', 'never', { exchange: 'later', properties: delayed({ tag: 'l', value: 2n ** 40n }) });
    expect(await raw.get('q')).toBe('get-ok #1 later/k +0 "at once" {deliveryMode=2}');
    expect(await raw.get('q')).toMatch(/^basic\.get-empty/);
    clock.advance(30_000);
    await raw.close();
    await first.stop();

    const journal = new MemoryJournal({ image: first.journal.image() });
    const second = await startAmqpServer({ clock, journal });
    const again = await RawAmqp.open(second.port);
    expect(await again.get('q')).toMatch(/^basic\.get-empty/);
    clock.advance(30_500);
    expect(await again.get('q')).toMatch(/^get-ok #1 later\/k \+0 "in a minute"/);
    clock.advance(5_000_000_000);
    expect(await again.get('q')).toMatch(/^basic\.get-empty/);
    expect(await again.exchange('later', TYPE, options)).toBe('exchange.declare-ok');
    await again.close();
    await second.stop();
  });

  it('starts the TTL when the delay ends, so that with a TTL of 0 only a waiting consumer gets the message', async () => {
    const clock = new ManualClock();
    const server = await startAmqpServer({ clock });
    const raw = await RawAmqp.open(server.port);
    await raw.exchange('later', TYPE, options);
    await raw.declare('q', { durable: true });
    await raw.bind('q', 'later', 'k');
    const properties = { ...delayed({ tag: 'I', value: 1_000 }), expiration: '0' };
    raw.publish('k', 'for nobody', { exchange: 'later', properties });
    await raw.declare('q', { passive: true });
    clock.advance(1_010);
    expect(await raw.get('q')).toMatch(/^basic\.get-empty/);
    await raw.consume('q', 't', { noAck: true });
    raw.publish('k', 'for somebody', { exchange: 'later', properties });
    await raw.declare('q', { passive: true });
    expect(await raw.rest()).toEqual([]);
    clock.advance(1_010);
    expect(await raw.answer()).toContain('"for somebody"');
    await raw.close();
    await server.stop();
  });

  it('returns an unroutable message when it is published, and reports its own type', async () => {
    const server = await startAmqpServer();
    const raw = await RawAmqp.open(server.port);
    for (const args of [{}, { 'x-delayed-type': 'banana' }, { 'x-delayed-type': TYPE }]) {
      expect(await raw.exchange('bad', TYPE, { arguments: table(args) })).toBe(
        "CH 406 PRECONDITION_FAILED - Invalid argument, 'x-delayed-type' must be an existing exchange type [40.10]",
      );
      await raw.call(1, 'channel.open', { reserved1: '' });
    }
    await raw.exchange('later', TYPE, options);
    raw.publish('k', 'nowhere', {
      exchange: 'later',
      mandatory: true,
      properties: delayed({ tag: 'I', value: 50 }),
    });
    expect(await raw.answer()).toMatch(/^basic\.return 312 NO_ROUTE later k/);
    expect(await raw.exchange('later', 'direct', { durable: true })).toContain(
      "inequivalent arg 'type' for exchange 'later' in vhost '/': received 'direct' but current is 'x-delayed-message'",
    );
    await raw.close();
    await server.stop();
  });

  it('keeps a message in the queues that it reaches when it is published', async () => {
    const clock = new ManualClock();
    const server = await startAmqpServer({ clock });
    const raw = await RawAmqp.open(server.port);
    await raw.exchange('later', TYPE, options);
    await raw.declare('q');
    await raw.bind('q', 'later', 'k');
    raw.publish('k', 'kept', { exchange: 'later', properties: delayed({ tag: 'I', value: 1_000 }) });
    await raw.call(1, 'exchange.delete', { ticket: 0, exchange: 'later', ifUnused: false, nowait: false });
    expect(server.broker.queueStats(channelName('amqp.default.q'))?.delayed).toBe(1);
    clock.advance(1_010);
    expect(await raw.get('q')).toContain('"kept"');
    await raw.close();
    await server.stop();
  });

  it('routes a message that has no queue yet at the end of its delay, and leaves nothing behind', async () => {
    const clock = new ManualClock();
    const server = await startAmqpServer({ clock });
    const raw = await RawAmqp.open(server.port);
    const send = (key: string, body: string) =>
      raw.publish(key, body, { exchange: 'later', properties: delayed({ tag: 'I', value: 1_000 }) });
    await raw.exchange('later', TYPE, options);
    send('k', 'before any binding');
    send('k', 'another');
    send('full', 'beyond the limit');
    send('other', 'for nobody');
    await raw.declare('late');
    await raw.declare('full', { arguments: table({ 'x-max-length': 1, 'x-overflow': 'reject-publish' }) });
    await raw.declare('stream', { durable: true, arguments: table({ 'x-queue-type': 'stream' }) });
    for (const queue of ['late', 'full', 'stream']) await raw.bind(queue, 'later', 'k');
    await raw.bind('full', 'later', 'full');
    const held = (name: string) => {
      const stats = server.broker.queueStats(channelName(`amqp.default.${name}`));
      return stats && stats.ready + stats.delayed + stats.inFlight;
    };
    await expect.poll(() => held('exchanges:delays')).toBe(4);
    clock.advance(1_010);
    await expect.poll(() => ['late', 'full', 'exchanges:delays'].map(held)).toEqual([2, 3, 0]);
    await expect.poll(() => server.broker.logStats(channelName('amqp.default.stream'))?.events).toBe(2);
    expect(await raw.get('late')).toContain('later/k +1 "before any binding"');
    send('other', 'outlives its exchange');
    await expect.poll(() => held('exchanges:delays')).toBe(1);
    await raw.call(1, 'exchange.delete', { ticket: 0, exchange: 'later', ifUnused: false, nowait: false });
    clock.advance(1_010);
    await expect.poll(() => held('exchanges:delays')).toBeUndefined();
    expect(server.logged).toEqual([]);
    await raw.close();
    await server.stop();
  });

  it.each([
    { overflow: 'reject-publish', exchange: 'amq.fanout', kept: 'abcd', dead: '' },
    { overflow: 'reject-publish-dlx', exchange: 'amq.fanout', kept: 'ab', dead: 'cd' },
    { overflow: 'reject-publish-dlx', exchange: 'missing', kept: 'abcd', dead: '' },
  ])(
    'loses no due message at a full queue with $overflow and the dead-letter exchange $exchange',
    async ({ overflow, exchange, kept, dead }) => {
      const clock = new ManualClock();
      const server = await startAmqpServer({ clock });
      const raw = await RawAmqp.open(server.port);
      const statsOf = (name: string) => server.broker.queueStats(channelName(`amqp.default.${name}`));
      await raw.exchange('later', TYPE, options);
      for (const body of 'abcd')
        raw.publish('k', body, { exchange: 'later', properties: delayed({ tag: 'I', value: 1_000 }) });
      const limits = { 'x-max-length': 2, 'x-overflow': overflow, 'x-dead-letter-exchange': exchange };
      await raw.declare('full', { durable: true, arguments: table(limits) });
      for (const queue of ['other', 'dead']) await raw.declare(queue, { durable: true });
      for (const queue of ['full', 'other']) await raw.bind(queue, 'later', 'k');
      await raw.bind('dead', 'amq.fanout', '');
      await expect.poll(() => statsOf('exchanges:delays')?.delayed).toBe(4);
      clock.advance(1_010);
      const expected = { full: kept, other: 'abcd', dead };
      await expect
        .poll(() => Object.keys(expected).map((name) => statsOf(name)?.ready))
        .toEqual(Object.values(expected).map(({ length }) => length));
      for (const [queue, bodies] of Object.entries(expected))
        for (const body of bodies) expect(await raw.get(queue)).toContain(`"${body}"`);
      await raw.close();
      await server.stop();
    },
  );

  it('routes a message once if its lease ends before its copies are stored', ONE_NODE, async () => {
    const clock = new ManualClock();
    const server = await startAmqpServer({ clock });
    const { broker } = server;
    const raw = await RawAmqp.open(server.port);
    await raw.exchange('later', TYPE, options);
    raw.publish('k', 'once', { exchange: 'later', properties: delayed({ tag: 'I', value: 1_000 }) });
    await raw.declare('late');
    await raw.bind('late', 'later', 'k');
    const held = (name: string): number | undefined => {
      const stats = broker.queueStats(channelName(`amqp.default.${name}`));
      return stats && stats.ready + stats.delayed + stats.inFlight;
    };
    await expect.poll(() => held('exchanges:delays')).toBe(1);
    const send = broker.send.bind(broker);
    const sends = vi.spyOn(broker, 'send').mockImplementationOnce(async (messages, given) => {
      await broker.settle({
        tokens: given.acks ?? [],
        settlement: { kind: 'nack', to: 'origin', cause: 'failed' },
      });
      return send(messages, given);
    });
    clock.advance(1_010);
    await expect
      .poll(() => sends.mock.settledResults.filter(({ type }) => type !== 'incomplete'))
      .toHaveLength(2);
    expect(['late', 'exchanges:delays'].map(held)).toEqual([1, 0]);
    expect(server.logged).toEqual([]);
    await raw.close();
    await server.stop();
  });

  it('routes as the type it names', async () => {
    const server = await startAmqpServer();
    const raw = await RawAmqp.open(server.port);
    await raw.exchange('later', TYPE, { arguments: table({ 'x-delayed-type': 'topic' }) });
    await raw.declare('q');
    await raw.bind('q', 'later', 'a.#');
    raw.publish('a.b.c', 'soon', { exchange: 'later', properties: delayed({ tag: 'I', value: 20 }) });
    await expect.poll(() => raw.get('q')).toMatch(/^get-ok #1 later\/a\.b\.c \+0 "soon"/);
    await raw.close();
    await server.stop();
  });
});
