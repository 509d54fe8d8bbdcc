import { beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { nextTurn } from '../base/turn.ts';
import { createMemoryJournal } from '../journal/memory/index.ts';
import type { ChannelName } from './channel-name.ts';
import { openBroker, type OpenBroker } from './broker.ts';
import { BrokerError } from './errors.ts';
import type { Delivery, Settlement } from './queue-types.ts';

const channel = 'orders' as ChannelName;
const lease = { kind: 'lease', leaseMs: 60_000 } as const;
const ACK = { kind: 'ack' } as const;

/** A broker whose leadership the test can take away and restore. */
describe('a broker that may no longer be the leader', () => {
  const leadership = { held: true };
  let clock: ManualClock;
  let broker: OpenBroker;
  beforeEach(async () => {
    leadership.held = true;
    clock = new ManualClock();
    broker = await openBroker({ journal: createMemoryJournal({}), clock, log: silentLog, leadership });
    await broker.change([
      { do: 'create-queue', channel },
      { do: 'create-log', channel: 'events' as ChannelName },
    ]);
    await send('a');
    await send('b');
  });

  const send = (body: string): Promise<unknown> =>
    broker.send([{ channel, body: Buffer.from(body) }], { form: 'send' });
  const receive = (waitMs = 0): Promise<readonly Delivery[]> =>
    broker.receive({ channel, max: 1, waitMs, dispatchMode: lease });
  const unavailable = { kind: 'unavailable' };

  it('does not report damage for a missing body that its successor may have discarded', async () => {
    const journal = createMemoryJournal({ peekBytesMax: 0 });
    broker = await openBroker({ journal, clock, log: silentLog, leadership });
    await broker.change([{ do: 'create-queue', channel }]);
    await send('a');
    journal.faults.failNextRead = new BrokerError('internal', 'no such bytes');
    const answer = receive();
    leadership.held = false;
    await expect(answer).rejects.toMatchObject(unavailable);
  });

  it('takes a snapshot as soon as a late renewal of its lease has arrived', async () => {
    leadership.held = false;
    const taken = broker.snapshot().take();
    clock.advance(3_000);
    await nextTurn();
    leadership.held = true;
    clock.advance(100);
    expect((await taken).stateBytes).toBeGreaterThan(0);
  });

  it('takes no snapshot if its lease is not renewed', async () => {
    leadership.held = false;
    const taken = broker.snapshot().take();
    clock.advance(11_000);
    await expect(taken).rejects.toThrow(/not the leader/);
  });

  it('confirms nothing and changes nothing', async () => {
    const [held] = await receive();
    leadership.held = false;
    const tokens = [held as Delivery];
    const log = 'events' as ChannelName;
    for (const refused of [
      broker.settle({ tokens, settlement: ACK }),
      broker.settle({ tokens, settlement: ACK, durable: true }),
      broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } }),
      receive(),
      receive(1000),
      send('c'),
      broker.append([{ channel: log, body: Buffer.from('e') }]),
      broker.readLog({ channel: log, fromSequence: 1, max: 1 }),
      broker.peek(channel, 1),
      broker.purge(channel, { ready: true, delayed: true, inFlight: true }),
      broker.change([{ do: 'delete-queue', channel }]),
    ])
      await expect(refused).rejects.toMatchObject(unavailable);
    expect(() => broker.holds(held as Delivery)).toThrow(/not the leader/);
    expect(() => broker.remembers(channel, 'x')).toThrow(/not the leader/);
    expect(() => broker.subscribe({ channel: log, start: { from: 'first' } })).toThrow(/not the leader/);
    expect(() => broker.registry.get('kind', 'key')).toThrow(/not the leader/);
    expect(() => broker.registry.list('kind')).toThrow(/not the leader/);
    leadership.held = true;
    expect(broker.queueStats(channel)).toMatchObject({ ready: 1, inFlight: 1, acknowledged: 0 });
    expect(await broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
  });

  it('defers the settlements of leases without expiry, because their holders may never repeat them', async () => {
    const endless = { kind: 'lease', leaseMs: 0 } as const;
    const held = await broker.receive({ channel, max: 2, waitMs: 0, dispatchMode: endless });
    leadership.held = false;
    const settle = (token: Delivery | undefined, settlement: Settlement): Promise<unknown> =>
      expect(broker.settle({ tokens: [token!], settlement })).rejects.toMatchObject(unavailable);
    await settle(held[0], ACK);
    await settle(held[1], { kind: 'nack', cause: 'failed', to: 'origin' });
    clock.advance(1000);
    expect(broker.queueStats(channel)).toMatchObject({ ready: 0, inFlight: 2 });
    leadership.held = true;
    clock.advance(1000);
    expect(broker.queueStats(channel)).toMatchObject({ ready: 1, inFlight: 0, acknowledged: 1 });
  });

  it('delivers nothing to waiting receivers, and continues when it turns out to be the leader', async () => {
    await receive();
    const taken: string[] = [];
    const consumer = broker.consume({
      channel,
      dispatchMode: lease,
      credit: 0,
      onDeliveries: (deliveries) =>
        taken.push(...deliveries.map((one) => Buffer.from(one.message.body).toString())),
      onCancel: () => undefined,
    });
    leadership.held = false;
    consumer.grant(5);
    // The first one's lease ends too.
    clock.advance(61_000);
    expect(taken).toEqual([]);
    leadership.held = true;
    clock.advance(200);
    await expect.poll(() => taken).toEqual(['b', 'a']);
  });

  it('delivers nothing to the readers of a log, and continues when it turns out to be the leader', async () => {
    const log = 'events' as ChannelName;
    clock = new ManualClock();
    // The bodies are read from the disk.
    const journal = createMemoryJournal({ peekBytesMax: 0 });
    broker = await openBroker({ journal, clock, log: silentLog, leadership });
    await broker.change([{ do: 'create-log', channel: log }]);
    await broker.append([{ channel: log, body: Buffer.from('a') }]);
    const subscription = broker.subscribe({ channel: log, start: { from: 'first' } });
    const seen: number[] = [];
    const read = async (): Promise<void> => {
      seen.push(...(await subscription.next(1)).map(({ sequence }) => sequence));
    };
    leadership.held = false;
    const first = read();
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(1000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(seen).toEqual([]);
    leadership.held = true;
    clock.advance(200);
    await first;
    expect(seen).toEqual([1]);
    // The leader is fenced while it reads.
    await broker.append([{ channel: log, body: Buffer.from('b') }]);
    const second = read();
    await Promise.resolve();
    leadership.held = false;
    await new Promise((resolve) => setImmediate(resolve));
    expect(seen).toEqual([1]);
    const ended = subscription.next(1).catch((error: unknown) => (error as BrokerError).kind);
    subscription.close();
    await second;
    expect([seen, await ended]).toEqual([[1], 'precondition']);
  });

  it('uses no credit for a message that it read but did not deliver', async () => {
    clock = new ManualClock();
    broker = await openBroker({
      journal: createMemoryJournal({ peekBytesMax: 0 }),
      clock,
      log: silentLog,
      leadership,
    });
    await broker.change([{ do: 'create-queue', channel }]);
    await send('a');
    const taken: string[] = [];
    broker.consume({
      channel,
      dispatchMode: { kind: 'auto' },
      credit: 1,
      onDeliveries: (deliveries) =>
        taken.push(...deliveries.map((one) => Buffer.from(one.message.body).toString())),
      onCancel: () => undefined,
    });
    // The body is requested in one tick and arrives in a later one.
    await Promise.resolve();
    leadership.held = false;
    await new Promise((resolve) => setImmediate(resolve));
    expect(taken).toEqual([]);
    leadership.held = true;
    clock.advance(200);
    await expect.poll(() => taken).toEqual(['a']);
  });
});
