import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { FieldTable } from '../../../src/connectors/amqp/wire/field-table.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

/** Each case is repeated, because a race may not show in one run. */
const ROUNDS = 20;

let clock: ManualClock;
let server: AmqpServer;
let raw: RawAmqp;

/**
 * Bodies that are more than `coldBytes` behind the end of the journal must be read back from it.
 */
async function start(coldBytes?: number): Promise<void> {
  clock = new ManualClock();
  const journal = new MemoryJournal(coldBytes === undefined ? {} : { peekBytesMax: coldBytes });
  server = await startAmqpServer({ clock, journal });
  raw = await RawAmqp.open(server.port);
}

beforeEach(() => start());
afterEach(async () => {
  server.faults.holdCommits = false;
  server.journal.commit();
  await raw.close();
  await server.stop();
  expect(server.logged).toEqual([]);
});

const toDead = (more: Parameters<typeof table>[0] = {}): { arguments: FieldTable } => ({
  arguments: table({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead', ...more }),
});

const reject = (deliveryTag: number, channel = 1): void =>
  raw.send(channel, 'basic.reject', { deliveryTag, requeue: false });

/** The body in the answer to a get; the answer itself when it has none. */
const bodyOf = (answer: string): string => /"(.*?)"/.exec(answer)?.[1] ?? answer;

const got = async (queue: string, channel = 1): Promise<string> =>
  bodyOf(await raw.get(queue, true, channel));

/** Gets a message that needs an acknowledgement, and returns its tag. */
async function take(queue: string, channel = 1): Promise<number> {
  const answer = await raw.get(queue, false, channel);
  return Number(/#(\d+)/.exec(answer)?.[1] ?? answer);
}

const passive = (queue: string): Promise<string> => raw.declare(queue, { passive: true });

it('dead letters keep their order when the bodies of the first have to be read', async () => {
  await raw.close();
  await server.stop();
  await start(2_000);
  await raw.declare('dead', { durable: true });
  await raw.declare('other', { durable: true });
  await raw.declare('q', { durable: true, ...toDead({ 'x-message-ttl': 1_000 }) });
  await raw.call(1, 'confirm.select', { nowait: false });
  for (const [queue, body] of [
    ['q', 'cold'],
    ['other', 'x'.repeat(3_000)],
    ['q', 'warm'],
  ] as const) {
    raw.publish(queue, body, { properties: { deliveryMode: 2 } });
    await raw.answer();
  }
  clock.advance(1_100);
  expect([await got('dead'), await got('dead')]).toEqual(['cold', 'warm']);
});

describe.each([
  { durable: true, kind: 'durable queues' },
  { durable: false, kind: 'transient queues' },
])('dead letters of a settlement, $kind', ({ durable }) => {
  beforeEach(async () => {
    await raw.declare('dead', { durable });
    await raw.declare('work', { durable, ...toDead() });
  });

  it('are visible to the next get on any channel of the connection', async () => {
    await raw.call(2, 'channel.open', { reserved1: '' });
    for (let round = 0; round < ROUNDS; round++) {
      for (const channel of [1, 2]) {
        raw.publish('work', `m${String(round)}`);
        reject(await take('work'));
        expect(await got('dead', channel)).toBe(`m${String(round)}`);
      }
    }
  });

  it('are counted by declare, purge and delete', async () => {
    const die = async (): Promise<void> => {
      raw.publish('work', 'x');
      reject(await take('work'));
    };
    for (let round = 1; round <= ROUNDS; round++) {
      await die();
      expect(await passive('dead')).toBe('queue.declare-ok dead 1 0');
      await die();
      expect(await raw.declare('dead', { durable })).toBe('queue.declare-ok dead 2 0');
      await die();
      const purge = { ticket: 0, queue: 'dead', nowait: false };
      expect(await raw.call(1, 'queue.purge', purge)).toBe('queue.purge-ok 3');
      await die();
      const remove = { ticket: 0, queue: 'dead', ifUnused: false, ifEmpty: false, nowait: false };
      expect(await raw.call(1, 'queue.delete', remove)).toBe('queue.delete-ok 1');
      await raw.declare('dead', { durable });
    }
  });

  it('prevent a deletion with if-empty', async () => {
    raw.publish('work', 'x');
    reject(await take('work'));
    const remove = { ticket: 0, queue: 'dead', ifUnused: false, ifEmpty: true, nowait: false };
    expect(await raw.call(1, 'queue.delete', remove)).toContain('CH 406');
  });

  it('keep their order, also after a multiple nack and a transaction', async () => {
    for (let round = 0; round < ROUNDS; round++) {
      const names = ['a', 'b', 'c'].map((name) => name + String(round));
      for (const name of names) raw.publish('work', name);
      for (const name of names) expect(bodyOf(await raw.get('work', false))).toBe(name);
      raw.send(1, 'basic.nack', { deliveryTag: 0, multiple: true, requeue: false });
      for (const name of names) expect(await got('dead')).toBe(name);
    }
    await raw.call(2, 'channel.open', { reserved1: '' });
    await raw.call(2, 'tx.select', {});
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('work', 'x');
      await passive('work');
      reject(await take('work', 2), 2);
      expect(await raw.call(2, 'tx.commit', {})).toBe('tx.commit-ok @2');
      expect(await got('dead', 2)).toBe('x');
    }
  });
});

describe('dead letters of a publish', () => {
  beforeEach(() => raw.declare('dead', { durable: true }));

  it('to a full queue are visible to the next get', async () => {
    await raw.declare('full', { durable: true, ...toDead({ 'x-max-length': 1 }) });
    raw.publish('full', 'm0');
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('full', `m${String(round)}`);
      expect(await got('dead')).toBe(`m${String(round - 1)}`);
    }
    await raw.call(1, 'tx.select', {});
    raw.publish('full', 'in a transaction');
    await raw.call(1, 'tx.commit', {});
    expect(await got('dead')).toBe(`m${String(ROUNDS)}`);
  });

  it('to a queue with reject-publish-dlx are visible to the next get', async () => {
    const bound = { 'x-max-length': 1, 'x-overflow': 'reject-publish-dlx' };
    await raw.declare('full', { durable: true, ...toDead(bound) });
    raw.publish('full', 'stays');
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('full', `m${String(round)}`);
      expect(await got('dead')).toBe(`m${String(round)}`);
    }
  });

  it('with a TTL of 0 are visible to the next get', async () => {
    await raw.declare('short', { durable: true, ...toDead({ 'x-message-ttl': 0 }) });
    await raw.declare('plain', { durable: true, ...toDead() });
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('short', 'by its queue');
      expect(await got('dead')).toBe('by its queue');
      raw.publish('plain', 'by itself', { properties: { expiration: '0' } });
      expect(await passive('plain')).toBe('queue.declare-ok plain 0 0');
      expect(await got('dead')).toBe('by itself');
    }
  });

  it('pass at once through a chain of queues that keep nothing', async () => {
    const next = (key: string, bound: Parameters<typeof table>[0]): { arguments: FieldTable } => ({
      arguments: table({ ...bound, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': key }),
    });
    await raw.declare('last', { durable: true });
    await raw.declare('two', { durable: true, ...next('last', { 'x-max-length': 0 }) });
    await raw.declare('one', { durable: true, ...next('two', { 'x-message-ttl': 0 }) });
    await raw.declare('work', { durable: true, ...next('one', {}) });
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('work', 'x');
      reject(await take('work'));
      expect(await got('last')).toBe('x');
    }
    await raw.consume('two', 'waits', { noAck: true });
    raw.publish('one', 'y');
    expect(bodyOf(await raw.answer())).toBe('y');
  });

  it('pass at once through a chain of full queues', async () => {
    await raw.declare('last', { durable: true });
    const next = (key: string): FieldTable =>
      table({ 'x-max-length': 1, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': key });
    await raw.declare('two', { durable: true, arguments: next('last') });
    await raw.declare('one', { durable: true, arguments: next('two') });
    raw.publish('one', 'm0');
    raw.publish('one', 'm1');
    for (let round = 2; round < ROUNDS; round++) {
      raw.publish('one', `m${String(round)}`);
      expect(await got('last')).toBe(`m${String(round - 2)}`);
    }
  });
});

describe('a command that reads a queue', () => {
  beforeEach(async () => {
    await raw.declare('dead', { durable: true });
    await raw.declare('work', { durable: true, ...toDead() });
    for (const body of ['a', 'b', 'c']) raw.publish('work', body);
    for (let i = 0; i < 3; i++) await raw.get('work', false);
  });

  it('waits for the dead letters in transit to that queue, and for no others', async () => {
    await raw.declare('other', { durable: true });
    raw.publish('other', 'here');
    await passive('other');
    server.faults.holdCommits = true;
    reject(1);
    expect(await got('other')).toBe('here');
    expect(await passive('work')).toBe('queue.declare-ok work 0 0');
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    expect(await raw.restWhileHeld()).toEqual([]);
    server.faults.holdCommits = false;
    server.journal.commit();
    expect(bodyOf(await raw.answer())).toBe('a');
  });

  it('waits for no longer than five seconds', async () => {
    server.faults.holdCommits = true;
    reject(1);
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    expect(await raw.restWhileHeld()).toEqual([]);
    clock.advance(5_000);
    expect(await raw.answer()).toContain('basic.get-empty');
    server.faults.holdCommits = false;
    server.journal.commit();
    expect(await got('dead')).toBe('a');
  });

  it('continues when the commit fails, and the dead letter is not lost', async () => {
    server.faults.holdCommits = true;
    reject(1);
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    expect(await raw.restWhileHeld()).toEqual([]);
    server.faults.failNextGroup = new BrokerError('unavailable', 'the disk is gone');
    server.faults.holdCommits = false;
    server.journal.commit();
    expect(await raw.answer()).toContain('basic.get-empty');
    reject(2);
    expect([await got('dead'), await got('dead')].sort()).toEqual(['a', 'b']);
  });

  it('holds up neither deliveries nor other channels, and ends with its connection', async () => {
    await raw.call(2, 'channel.open', { reserved1: '' });
    await raw.declare('fed', {}, 2);
    await raw.consume('fed', 'c', { noAck: true }, 2);
    server.faults.holdCommits = true;
    reject(1);
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    raw.publish('fed', 'x', { channel: 2 });
    expect(bodyOf(await raw.answer())).toBe('x');
    await raw.close();
    await expect.poll(() => server.connector.status().connections).toBe(0);
    server.faults.holdCommits = false;
    server.journal.commit();
    raw = await RawAmqp.open(server.port);
    expect(await got('dead')).toBe('a');
  });

  it('ends when the broker stops', async () => {
    server.faults.holdCommits = true;
    reject(1);
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    expect(await raw.restWhileHeld()).toEqual([]);
    server.core.drain();
    expect(await raw.answer()).toContain('basic.get-empty');
  });

  it('finds its queue gone when it was deleted meanwhile', async () => {
    await raw.call(2, 'channel.open', { reserved1: '' });
    server.faults.holdCommits = true;
    reject(1);
    raw.send(1, 'basic.get', { ticket: 0, queue: 'dead', noAck: true });
    expect(await raw.restWhileHeld()).toEqual([]);
    const change = server.broker.change([{ do: 'delete-queue', channel: 'amqp.default.dead' as never }]);
    server.faults.holdCommits = false;
    server.journal.commit();
    await change;
    expect(await raw.answer()).toMatch(/get-empty|CH 404|"a"/);
  });
});

describe('dead letters whose bodies have to be read', () => {
  it('are waited for, too', async () => {
    await raw.close();
    await server.stop();
    await start(64);
    await raw.declare('dead', { durable: true });
    await raw.declare('work', { durable: true, ...toDead() });
    for (let round = 1; round <= ROUNDS; round++) {
      raw.publish('work', 'old');
      const tag = await take('work');
      // Now the body is no longer among the newest bytes.
      await raw.declare(`filler-${String(round)}`, { durable: true });
      reject(tag);
      expect(await got('dead')).toBe('old');
    }
  });
});
