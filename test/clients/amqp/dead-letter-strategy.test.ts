import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { stringField, type FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer, type AmqpServer } from './amqp-server.ts';
import { call, get } from './management-call.ts';

type Arguments = Parameters<typeof table>[0];

const QUORUM = { 'x-queue-type': 'quorum', 'x-overflow': 'reject-publish' };
const AT_LEAST_ONCE = { ...QUORUM, 'x-dead-letter-strategy': 'at-least-once' };
const TO_EXCHANGE = { 'x-dead-letter-exchange': 'dlx' };
const HOLDS_TWO = { 'x-max-length': 2, 'x-overflow': 'reject-publish' };
const toQueue = (name: string): Arguments => ({
  'x-dead-letter-exchange': '',
  'x-dead-letter-routing-key': name,
});

const clock = new ManualClock();
let server: AmqpServer;
let raw: RawAmqp;

async function start(options: ConstructorParameters<typeof MemoryJournal>[0] = {}): Promise<void> {
  const users = [{ name: 'guest', password: 'guest' }];
  const config = { users, managementEnable: true, managementPort: 0 };
  server = await startAmqpServer({ clock, config, journal: new MemoryJournal(options) });
  raw = await RawAmqp.open(server.port);
  await raw.call(1, 'confirm.select', { nowait: false });
}

async function stop(): Promise<void> {
  await raw.close();
  await server.stop();
  expect(server.logged.filter((line) => !line.includes('at-least-once, without'))).toEqual([]);
}

afterEach(stop);

const declare = (name: string, args: Arguments = {}): Promise<string> =>
  raw.declare(name, { durable: true, arguments: table(args) });

function publish(queue: string, body: string, headers = new Map<string, FieldValue>()): Promise<string> {
  raw.publish(queue, body, { properties: { deliveryMode: 2, headers } });
  return raw.answer();
}

/** Publishes each body to the queue, gets it and rejects it. */
async function reject(queue: string, bodies: readonly string[], requeue = false): Promise<void> {
  for (const body of bodies) {
    await publish(queue, body);
    const answer = await raw.get(queue, false);
    expect(answer).toContain(`"${body}"`);
    raw.send(1, 'basic.reject', { deliveryTag: Number(/#(\d+)/.exec(answer)?.[1]), requeue });
  }
  await raw.declare(queue, { passive: true });
}

async function pass(ms = 1_200): Promise<void> {
  for (let left = ms; left > 0; left -= 50) {
    clock.advance(50);
    await nextTurn();
    await nextTurn();
  }
}

async function drain(queue: string): Promise<string[]> {
  const bodies: string[] = [];
  for (let answer = await raw.get(queue); answer.startsWith('get-ok'); answer = await raw.get(queue))
    bodies.push(/"(.*?)"/.exec(answer)?.[1] ?? answer);
  return bodies;
}

async function bindTarget(name = 'dead', args: Arguments = {}): Promise<void> {
  await raw.exchange('dlx', 'fanout', { durable: true });
  await declare(name, args);
  await raw.bind(name, 'dlx', '');
}

describe.each([
  ['in memory', {}],
  ['read from the journal', { peekBytesMax: 0 }],
])('at-least-once dead-lettering, with bodies %s', (_, journal) => {
  it('holds messages while the exchange is missing or unbound, and serves the source', async () => {
    await start(journal);
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE });
    await reject('source', ['a', 'b']);
    await pass();
    await raw.exchange('dlx', 'fanout', { durable: true });
    await pass();
    await publish('source', 'live');
    expect(await drain('source')).toEqual(['live']);
    await raw.call(1, 'queue.purge', { ticket: 0, queue: 'source', nowait: false });
    expect(await get(server, 'queues/%2F/source')).toMatchObject({
      messages: 2,
      messages_ready: 0,
      messages_dlx: 2,
    });
    await bindTarget();
    await pass();
    expect(await drain('dead')).toEqual(['a', 'b']);
    expect(await get(server, 'queues/%2F/source')).toMatchObject({ messages: 0 });
  });

  it('waits for room in a full target, in order, and gives other targets one copy', async () => {
    await start(journal);
    await bindTarget('small', HOLDS_TWO);
    await bindTarget('large');
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE });
    await reject('source', ['1', '2', '3', '4', '5']);
    for (const expected of [['1', '2'], ['3', '4'], ['5'], []]) {
      await pass();
      expect(await drain('small')).toEqual(expected);
    }
    expect(await drain('large')).toEqual(['1', '2', '3', '4', '5']);
  });

  it.each(['stop', 'crash'])('keeps each message and its reason across a %s', async (how) => {
    await start(journal);
    const limits = { 'x-message-ttl': 100, 'x-delivery-limit': 0 };
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE, ...limits });
    await reject('source', ['rejected']);
    await reject('source', ['delivery_limit'], true);
    await publish('source', 'expired');
    await pass();
    await declare('synced');
    const crashed = how === 'crash' ? server.journal.crash() : undefined;
    await raw.close();
    await server.stop();
    await start({ ...journal, image: crashed ?? server.journal.image() });
    await pass();
    expect(await drain('source')).toEqual([]);
    await bindTarget();
    await pass();
    for (const reason of ['rejected', 'delivery_limit', 'expired'])
      expect(await raw.get('dead')).toMatch(new RegExp(`"${reason}" .*count:l1,.*reason:S"${reason}"`));
    expect(await drain('dead')).toEqual([]);
  });
});

describe('at-least-once dead-lettering', () => {
  const policy = (strategy: string): Promise<unknown> =>
    call(server, 'PUT', 'policies/%2F/dlx', {
      pattern: '^source$',
      definition: { 'dead-letter-exchange': 'dlx', 'dead-letter-strategy': strategy },
    });

  it.each([
    ['at-least-once', ['a']],
    ['at-most-once', []],
  ])('is set by a policy, which then changes to %s', async (strategy, expected) => {
    await start();
    await declare('source', QUORUM);
    await policy('at-least-once');
    await reject('source', ['a']);
    await policy(strategy);
    await pass();
    await bindTarget();
    await pass();
    expect(await drain('dead')).toEqual(expected);
  });

  it('needs the overflow setting reject-publish', async () => {
    await start();
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE, 'x-overflow': 'drop-head' });
    await reject('source', ['a']);
    await bindTarget();
    await pass();
    expect(await drain('dead')).toEqual([]);
  });

  it('counts held messages against the length limit of the source', async () => {
    await start();
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE, 'x-max-length': 2 });
    await reject('source', ['a', 'b']);
    expect(await publish('source', 'c')).toMatch(/^basic\.nack/);
    await bindTarget('dead', { 'x-queue-type': 'stream' });
    await pass();
    expect(server.broker.logStats(channelName('amqp.default.dead'))?.events).toBe(2);
    expect(await publish('source', 'c')).toMatch(/^basic\.ack/);
  });

  it('forwards a message that waits behind many unroutable ones', async () => {
    await start();
    await raw.exchange('dlx', 'headers', { durable: true });
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE, 'x-message-ttl': 10 });
    for (let i = 0; i < 150; i++) await publish('source', 'unroutable');
    await publish('source', 'last', new Map([['kind', stringField('wanted')]]));
    await pass();
    await declare('dead');
    await raw.bind('dead', 'dlx', '', table({ kind: 'wanted' }));
    await pass(4_000);
    expect(await drain('dead')).toEqual(['last']);
  });

  it('applies to a queue that was stored before the strategy had an effect', async () => {
    await start();
    await declare('source', { ...AT_LEAST_ONCE, ...TO_EXCHANGE });
    const channel = channelName('amqp.default.source');
    const deadLetter = { ...server.broker.queueStats(channel)!.settings.deadLetter!, atLeastOnce: undefined };
    await server.broker.change([{ do: 'update-queue', channel, settings: { deadLetter } }]);
    await stop();
    await start({ image: server.journal.image() });
    await reject('source', ['a']);
    await bindTarget();
    await pass();
    expect(await drain('dead')).toEqual(['a']);
  });

  it.each([
    ['other', 'at_least_once', /^CH 406 .*invalid_dlx_strategy/],
    ['source', 'at-most-once', /^CH 406 .*inequivalent arg 'x-dead-letter-strategy'/],
  ])('refuses to declare %s with %s', async (name, strategy, refusal) => {
    await start();
    await declare('source', AT_LEAST_ONCE);
    expect(await declare(name, { ...QUORUM, 'x-dead-letter-strategy': strategy })).toMatch(refusal);
  });
});

describe('at-most-once dead-lettering', () => {
  it.each([HOLDS_TWO, { 'x-max-length-bytes': 2, 'x-overflow': 'reject-publish' }])(
    'respects the limit of a target with %o',
    async (limit) => {
      await start();
      await declare('dead', limit);
      await declare('source', toQueue('dead'));
      await reject('source', ['1', '2', '3', '4']);
      expect(await drain('dead')).toEqual(['1', '2']);
    },
  );

  it('does not count messages that a consumer of the target takes at once', async () => {
    await start();
    await declare('dead', HOLDS_TWO);
    await declare('source', { ...toQueue('dead'), 'x-message-ttl': 10 });
    for (const body of '12345') await publish('source', body);
    await raw.consume('dead', 'tag', { noAck: true });
    await pass(100);
    for (const body of '12345') expect(await raw.answer()).toContain(`"${body}"`);
  });

  it('passes on what a target with reject-publish-dlx refuses', async () => {
    await start();
    await declare('last');
    await declare('dead', { ...HOLDS_TWO, 'x-overflow': 'reject-publish-dlx', ...toQueue('last') });
    await declare('source', toQueue('dead'));
    await reject('source', ['1', '2', '3']);
    expect(await drain('dead')).toEqual(['1', '2']);
    expect(await raw.get('last')).toMatch(/"3" .*reason:S"maxlen".*reason:S"rejected"/);
  });
});

describe('the x-death header', () => {
  const expiredIn = (queue: string): FieldValue => ({
    tag: 'F',
    value: table({ count: 1, queue, reason: 'expired' }),
  });

  async function declareDelays(last: string): Promise<void> {
    await start();
    await declare('work');
    await declare('one', { ...toQueue('two'), 'x-message-ttl': 100 });
    await declare('two', { ...toQueue(last), 'x-message-ttl': 100 });
  }

  it('of a client is replaced, and is not taken for a cycle', async () => {
    await declareDelays('work');
    const headers = new Map<string, FieldValue>([
      ['x-death', { tag: 'A', value: [expiredIn('two'), expiredIn('one')] }],
      ['x-first-death-queue', stringField('elsewhere')],
    ]);
    await publish('one', 'retry', headers);
    await pass(500);
    const answer = await raw.get('work');
    expect(answer.match(/count:\w+/g)).toEqual(['count:l1', 'count:l1']);
    expect(answer).toContain('x-first-death-queue:S"one"');
  });

  it('is not taken for a cycle after an operator moved the message back', async () => {
    await declareDelays('work');
    await publish('one', 'again');
    await pass(500);
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    const channel = channelName('amqp.default.work');
    const tokens = await server.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
    const settlement = { kind: 'move', channel: channelName('amqp.default.one') } as const;
    await server.broker.settle({ tokens, settlement });
    await pass(500);
    expect(await drain('work')).toEqual(['again']);
  });

  it('ends a real cycle without a rejection', async () => {
    await declareDelays('one');
    await publish('one', 'round');
    await pass(500);
    expect([await drain('one'), await drain('two')]).toEqual([[], []]);
  });
});
