import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import { channelName } from '../../channel-name.ts';
import type { QueueSettings } from '../../queue-types.ts';
import { NOTHING } from '../state/bounds.ts';

const channel = channelName('q');
const message = (body: string, expirationMs?: number, priority = 0) => ({
  channel,
  body: Buffer.from(body),
  priority,
  policy: expirationMs === undefined ? {} : { expirationMs },
});

async function open(
  settings: Partial<QueueSettings>,
  clock = new ManualClock(),
  journal = new MemoryJournal(),
) {
  const broker = await openBroker({ journal, clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings, ifMissing: true }]);
  const take = async (): Promise<string> => {
    const got = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } });
    return got.map(({ message }) => Buffer.from(message.body).toString()).join();
  };
  return { broker, clock, journal, take, ready: () => broker.queueStats(channel)?.ready };
}

describe('expiry at the front', () => {
  it.each([
    ['front', 4],
    ['priority-front', 3],
  ] as const)('as %s leaves %i messages of two priorities', async (expiry, count) => {
    const { broker, clock, ready } = await open({ expiry, maxPriority: 1 });
    await broker.send([message('a', undefined, 1), message('b', 10, 1), message('c', 10), message('d')], {
      form: 'send',
    });
    clock.advance(10);
    expect(ready()).toBe(count);
  });

  it('does not let an operator move an expired message from behind the front', async () => {
    const { broker, clock } = await open({ expiry: 'front' });
    const to = channelName('target');
    await broker.change([{ do: 'create-queue', channel: to, settings: {} }]);
    await broker.send([message('a'), message('b', 10)], { form: 'send' });
    clock.advance(10);
    const { messages } = await broker.browse({
      channel,
      select: { state: 'ready', after: 0 },
      max: 9,
      maxBytes: 999,
    });
    const orders = messages.map(({ sequence, enqueuedAt }) => ({ sequence, enqueuedAt, to }));
    expect(await broker.take({ channel, orders, reason: 'test', client: 'test' })).toEqual([
      { status: 'taken' },
      { status: 'gone' },
    ]);
    expect(broker.queueStats(channel)).toMatchObject({ ready: 0, expired: 1 });
  });

  it('ends a TTL of 0 before a higher priority of the same batch gets ahead', async () => {
    const { broker, ready } = await open({ expiry: 'front', maxPriority: 1 });
    await broker.send([message('a', 0), message('b', undefined, 1)], { form: 'send' });
    expect(ready()).toBe(1);
  });

  it('drops the oldest message for an expired one, which then leaves as expired', async () => {
    const { broker, ready } = await open({ expiry: 'front', maxLength: 2 });
    await broker.send([message('a'), message('b', 0), message('c'), message('d')], { form: 'send' });
    expect([ready(), broker.queueStats(channel)?.expired]).toEqual([2, 1]);
  });

  it.each([
    [undefined, 1],
    [{ target: { channel: channelName('dead') }, reasons: ['expired'] }, 2],
  ] as const)('with a TTL of nothing and dead letters to %o keeps %i messages', async (deadLetter, count) => {
    const { broker, ready } = await open({ expiry: 'front', maxLength: 2, overflow: 'reject', deadLetter });
    await broker.send([message('a')], { form: 'send' });
    await broker.change([{ do: 'update-queue', channel, settings: { messageTtlMs: NOTHING } }]);
    await broker.send([message('b'), message('c')], { form: 'send' });
    expect(ready()).toBe(count);
  });

  it('goes on after a checkpoint, and ends with the setting', async () => {
    const { broker, clock, journal } = await open({ expiry: 'front' });
    await broker.send([message('a', 20), message('b', 10), message('c'), message('d', 10)], { form: 'send' });
    clock.advance(10);
    await broker.close();
    const again = await open({}, clock, new MemoryJournal({ image: journal.image() }));
    expect(again.ready()).toBe(4);
    clock.advance(10);
    expect(again.ready()).toBe(2);
    await again.broker.change([{ do: 'update-queue', channel, settings: { expiry: undefined } }]);
    clock.advance(10);
    expect(again.ready()).toBe(1);
  });

  it('ends when the queue gets a group key', async () => {
    const { broker, clock, ready } = await open({ expiry: 'front' });
    await broker.send([message('a'), message('b', 10)], { form: 'send' });
    clock.advance(10);
    await broker.change([
      { do: 'update-queue', channel, settings: { groupKey: { protocol: 'none', defaultKey: '' } } },
    ]);
    clock.advance(10);
    expect(ready()).toBe(1);
  });

  it('keeps a message at the front while its dead letter cannot be routed', async () => {
    const deadLetter = { target: { route: 'late:' }, reasons: ['expired'] } as const;
    const { broker, clock, ready } = await open({ expiry: 'front', deadLetter });
    await broker.send([message('a', 10), message('b')], { form: 'send' });
    clock.advance(10);
    broker.registerRouter('late', () => []);
    clock.advance(1000);
    expect([ready(), broker.queueStats(channel)?.delayed]).toEqual([1, 0]);
  });

  it('removes a long run over several turns, and then serves the consumer', async () => {
    const { broker, clock, take, ready } = await open({ expiry: 'front' });
    await broker.send([message('first')], { form: 'send' });
    for (let i = 0; i < 32; i++)
      await broker.send(
        Array.from({ length: 1000 }, () => message('x', 10)),
        { form: 'send' },
      );
    await broker.send([message('last')], { form: 'send' });
    clock.advance(100);
    expect(await take()).toBe('first');
    const bodies: string[] = [];
    broker.consume({
      channel,
      credit: 1,
      dispatchMode: { kind: 'auto' },
      onDeliveries: (all) => bodies.push(...all.map(({ message }) => Buffer.from(message.body).toString())),
      onCancel: () => undefined,
    });
    await Promise.resolve();
    expect(ready()).toBeGreaterThan(1);
    clock.advance(100);
    await expect.poll(() => bodies).toEqual(['last']);
  });
});
