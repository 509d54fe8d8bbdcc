import { beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { MemoryFaults, MemoryImage, MemoryJournal } from '../../../journal/memory/index.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import type { Consumer, ConsumeRequest, Delivery, Settlement } from '../../queue-types.ts';
import type { SendOptions } from '../../send-types.ts';

const channel = 'orders' as ChannelName;
const other = 'others' as ChannelName;
const early: SendOptions = { form: 'send', early: true };
const text = (delivery: Delivery): string => Buffer.from(delivery.message.body).toString();

/** A broker whose journal commits when the test says so. */
describe('early deliveries, which are dispatched before they are durable', () => {
  const faults: MemoryFaults = {};
  const leadership = { held: true };
  let clock: ManualClock;
  let journal: MemoryJournal;
  let broker: OpenBroker;
  /** What consumers got. */
  let got: Delivery[];

  const open = async (image?: MemoryImage): Promise<void> => {
    faults.holdCommits = false;
    clock = new ManualClock();
    got = [];
    journal = createMemoryJournal({ faults, ...(image !== undefined && { image }) });
    broker = await openBroker({ journal, clock, log: silentLog, leadership });
  };
  beforeEach(async () => {
    await open();
    await broker.change([
      { do: 'create-queue', channel },
      { do: 'create-queue', channel: other },
    ]);
    faults.holdCommits = true;
  });

  const consume = async (more: Partial<ConsumeRequest> = {}): Promise<Consumer> => {
    const consumer = broker.consume({
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 10,
      early: true,
      onDeliveries: (deliveries) => got.push(...deliveries),
      onCancel: () => undefined,
      ...more,
    });
    await nextTurn();
    return consumer;
  };
  const send = (body: string, options: SendOptions = early, to = channel): Promise<unknown> =>
    broker.send([{ channel: to, body: Buffer.from(body) }], options);
  const settle = (settlement: Settlement, delivery = got[0]!): ReturnType<OpenBroker['settle']> =>
    broker.settle({ tokens: [delivery], settlement });
  const receive = (from = channel): Promise<readonly Delivery[]> =>
    broker.receive({ channel: from, max: 10, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } });
  /** Whether the promise has settled yet. */
  const isOver = async (done: Promise<unknown>): Promise<boolean> => {
    let over = false;
    const end = (): void => void (over = true);
    done.then(end, end);
    await nextTurn();
    return over;
  };
  /** Runs one commit of the journal. Unsynced entries are written but not synced. */
  const write = async (): Promise<void> => {
    // Side effects are appended at the end of a tick.
    await nextTurn();
    journal.commit();
    await nextTurn();
  };
  /** Makes everything durable, including sends that are synced only if nobody acknowledges them. */
  const commit = async (): Promise<void> => {
    await write();
    await write();
  };
  const restart = async (): Promise<void> => open(journal.crash());

  it('reach a consumer immediately, while their sender is answered once they are durable', async () => {
    await consume();
    const sent = send('a');
    expect(got.map(text)).toEqual(['a']);
    expect(await isOver(sent)).toBe(false);
    await commit();
    expect(await sent).toMatchObject([{ ok: true, sequence: 1 }]);
    expect(got).toHaveLength(1);
    expect(broker.queueStats(channel)).toMatchObject({ sent: 1, delivered: 1, inFlight: 1, ready: 0 });
    await settle({ kind: 'ack' });
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
  });

  it.each([
    ['the consumer does not say so', { early: false }, early],
    ['the sender does not say so', {}, { form: 'send' } as const],
    ['the consumer has no credit', { credit: 0 }, early],
  ])('do not happen when %s', async (_, more, options) => {
    const consumer = await consume(more);
    const sent = send('a', options);
    expect(got).toEqual([]);
    await commit();
    await sent;
    consumer.grant(1);
    await nextTurn();
    expect(got.map(text)).toEqual(['a']);
  });

  it('do not happen while a consumer or receiver accepts only durable messages', async () => {
    await consume();
    const late = await consume({ early: false });
    const first = send('a');
    expect(got).toEqual([]);
    await commit();
    await first;
    late.cancel();
    const wait = broker.receive({
      channel,
      max: 1,
      waitMs: 1000,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    const second = send('b');
    expect(await isOver(wait)).toBe(false);
    await commit();
    await second;
    expect((await wait).map(text)).toEqual(['b']);
    const third = send('c');
    expect(got.map(text)).toEqual(['a', 'c']);
    await commit();
    await third;
  });

  it('overtake nothing', async () => {
    const consumer = await consume({ credit: 1 });
    const sent = [send('a'), send('b')];
    expect(got.map(text)).toEqual(['a']);
    await commit();
    await Promise.all(sent);
    const more = [send('c', { form: 'send' }), send('d')];
    consumer.grant(1);
    consumer.grant(5);
    expect(got.map(text)).toEqual(['a', 'b']);
    await commit();
    await Promise.all(more);
    expect(got.map(text)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('never come from an ordered message group', async () => {
    const groups = 'groups' as ChannelName;
    faults.holdCommits = false;
    await broker.change([{ do: 'create-queue', channel: groups, settings: { subChannelMarks: ['.g.'] } }]);
    faults.holdCommits = true;
    await consume({ channel: groups });
    const sent = send('a', early, 'groups.g.one' as ChannelName);
    expect(got).toEqual([]);
    await commit();
    await sent;
    expect(got.map(text)).toEqual(['a']);
  });

  it('do not happen while an earlier message is being read for a receiver', async () => {
    faults.holdCommits = false;
    journal = createMemoryJournal({ faults, peekBytesMax: 300 });
    broker = await openBroker({ journal, clock, log: silentLog });
    await broker.change([{ do: 'create-queue', channel }]);
    await send('cold', { form: 'send' });
    await broker.append([{ channel: 'filler' as ChannelName, body: Buffer.alloc(1000) }], {
      createMissing: true,
    });
    faults.holdCommits = true;
    const request = { channel, dispatchMode: { kind: 'lease', leaseMs: 0 }, credit: 1, early: true } as const;
    for (let i = 0; i < 2; i++)
      broker.consume({
        ...request,
        onDeliveries: (deliveries) => got.push(...deliveries),
        onCancel: () => undefined,
      });
    // The first has begun to read what is there; the second has room.
    await Promise.resolve();
    await Promise.resolve();
    void send('warm');
    expect(got).toEqual([]);
    await commit();
    expect(got.map(text)).toEqual(['cold', 'warm']);
  });

  it('do not happen for messages that a consumer sends from within its delivery callback', async () => {
    let meanwhile = 0;
    await consume({
      onDeliveries: (deliveries) => {
        got.push(...deliveries);
        if (got.length > 1) return;
        void send('b');
        meanwhile = got.length - 1;
      },
    });
    void send('a', { form: 'send' });
    await commit();
    expect(meanwhile).toBe(0);
    await commit();
    expect(got.map(text)).toEqual(['a', 'b']);
  });

  it("do not happen while their queue's content is about to be replaced", async () => {
    await consume();
    void send('a');
    const nothing = { log: undefined, wants: () => true, keeps: () => false, restoreMax: 10 };
    const rewound = broker.rewind({ queue: channel, ...nothing });
    void send('b');
    expect(got.map(text)).toEqual(['a']);
    for (let i = 0; i < 5; i++) {
      await commit();
      clock.advance(100);
    }
    await rewound;
  });

  it('are not redelivered when leadership was lost before they became durable', async () => {
    await consume();
    void send('a').catch(() => undefined);
    const settled = settle({ kind: 'nack', cause: 'failed', to: 'origin' });
    const refused = expect(settled).rejects.toMatchObject({ kind: 'unavailable' });
    leadership.held = false;
    await commit();
    leadership.held = true;
    await refused;
    expect(got).toHaveLength(1);
  });

  it("exclude delayed messages, and a batch's second message for the same queue", async () => {
    await consume();
    const body = Buffer.from('later');
    const sent = [
      broker.send([{ channel, body, policy: { delayMs: 100 } }], early),
      broker.send([{ channel: other, body }], early),
      broker.send(
        [
          { channel, body: Buffer.from('1') },
          { channel, body: Buffer.from('2') },
        ],
        early,
      ),
    ];
    expect(got).toEqual([]);
    await commit();
    await Promise.all(sent);
    expect(got.map(text)).toEqual(['1', '2']);
  });

  it('may be acknowledged immediately, which leaves nothing of them, durable or not', async () => {
    await consume();
    const sent = send('a');
    expect((await settle({ kind: 'ack' })).refused).toEqual([]);
    await commit();
    await sent;
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
    void send('b');
    await restart();
    expect(await receive()).toEqual([]);
  });

  it('are back after a crash when they were durable and nobody had acknowledged them', async () => {
    await consume();
    const sent = send('a');
    await commit();
    await sent;
    await restart();
    expect(await receive()).toMatchObject([{ attempt: 2, redelivered: true }]);
  });

  it.each<[string, Settlement, ChannelName]>([
    ['requeued', { kind: 'nack', cause: 'failed', to: 'origin' }, channel],
    ['requeued to the tail', { kind: 'nack', cause: 'failed', to: 'tail' }, channel],
    ['moved', { kind: 'move', channel: other }, other],
  ])('reach nobody else before they are durable when they are %s', async (_, settlement, where) => {
    const consumer = await consume();
    const sent = send('a');
    consumer.cancel();
    const settled = settle(settlement);
    expect(await isOver(settled)).toBe(false);
    expect(await receive(where)).toEqual([]);
    await commit();
    await sent;
    expect((await settled).refused).toEqual([]);
    await commit();
    expect((await receive(where)).map(text)).toEqual(['a']);
  });

  it('are dead-lettered when rejected, once they are durable', async () => {
    const deadLetter = { target: { channel: other }, reasons: ['rejected'] } as const;
    faults.holdCommits = false;
    await broker.change([{ do: 'update-queue', channel, settings: { deadLetter } }]);
    faults.holdCommits = true;
    await consume();
    void send('a');
    void settle({ kind: 'reject' });
    await nextTurn();
    expect(broker.queueStats(channel)).toMatchObject({ inFlight: 1 });
    await commit();
    await commit();
    expect((await receive(other)).map(text)).toEqual(['a']);
  });

  it('stay with their holder past the end of a lease until they are durable', async () => {
    const consumer = await consume({ dispatchMode: { kind: 'lease', leaseMs: 100 }, credit: 1 });
    const sent = send('a');
    clock.advance(5000);
    await nextTurn();
    expect(broker.queueStats(channel)).toMatchObject({ inFlight: 1, ready: 0 });
    await commit();
    await sent;
    clock.advance(100);
    await commit();
    consumer.grant(1);
    expect(got.map(({ receiveCount }) => receiveCount)).toEqual([1, 2]);
  });

  it('are written again when the disk refuses them, and their sender is answered then', async () => {
    await consume();
    const sent = send('a');
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await commit();
    expect(await isOver(sent)).toBe(false);
    expect(broker.queueStats(channel)).toMatchObject({ inFlight: 1 });
    // Nobody else does anything.
    clock.advance(1000);
    await commit();
    expect(await sent).toMatchObject([{ ok: true }]);
    expect(got).toHaveLength(1);
    await restart();
    expect((await receive()).map(text)).toEqual(['a']);
  });

  it('do not let a duplicate be confirmed before they are durable', async () => {
    faults.holdCommits = false;
    await broker.change([{ do: 'update-queue', channel, settings: { dedupWindowMs: 60_000 } }]);
    faults.holdCommits = true;
    await consume();
    const messages = [{ channel, body: Buffer.from('a'), dedupId: 'one' }];
    const sent = broker.send(messages, early);
    expect(got.map(text)).toEqual(['a']);
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await write();
    const again = broker.send(messages, early);
    expect(await isOver(again)).toBe(false);
    await commit();
    expect(await again).toMatchObject([{ duplicate: true }]);
    expect(await sent).toMatchObject([{ duplicate: false }]);
  });

  it('are written again in their original order when their slots were reused meanwhile', async () => {
    await consume();
    const sent = [send('first')];
    await settle({ kind: 'ack' });
    sent.push(send('second'));
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await commit();
    clock.advance(1000);
    await commit();
    await Promise.all(sent);
    await settle({ kind: 'nack', cause: 'failed', to: 'origin' }, got[1]);
    expect(got.map(text)).toEqual(['first', 'second', 'second']);
    await restart();
    expect((await receive()).map(text)).toEqual(['second']);
  });

  it('fail the waiting sender when leadership may be lost, and when the broker drains', async () => {
    for (const end of ['leadership', 'drain']) {
      await consume();
      const sent = send('a');
      faults.failNextGroup = new BrokerError('unavailable', 'no space');
      await commit();
      expect(await isOver(sent)).toBe(false);
      if (end === 'leadership') leadership.held = false;
      else broker.drain();
      faults.failNextGroup = new BrokerError('unavailable', 'no space');
      clock.advance(1000);
      await commit();
      await expect(sent).rejects.toMatchObject({ kind: end === 'leadership' ? 'unavailable' : 'draining' });
      leadership.held = true;
      // The message was dispatched, so it must still exist if the node continues.
      clock.advance(1000);
      await commit();
      await restart();
      expect((await receive()).map(text)).toEqual(['a']);
      await broker.purge(channel, { ready: true, delayed: true, inFlight: true });
      faults.holdCommits = true;
    }
  });

  it('fail a waiting requeue when the leadership is lost and they are never stored', async () => {
    await consume();
    void send('a').catch(() => undefined);
    const settled = settle({ kind: 'nack', cause: 'failed', to: 'origin' });
    const refused = expect(settled).rejects.toMatchObject({ kind: 'unavailable' });
    leadership.held = false;
    faults.failNextGroup = new BrokerError('unavailable', 'fenced');
    await commit();
    const isAnswered = await isOver(settled);
    leadership.held = true;
    expect(isAnswered).toBe(true);
    await refused;
  });

  it('fail the waiting sender when the journal is broken', async () => {
    await consume();
    const sent = send('a');
    faults.failNextGroup = new BrokerError('unavailable', 'the disk fails');
    faults.broken = true;
    const refused = expect(sent).rejects.toMatchObject({ kind: 'unavailable' });
    await commit();
    await refused;
    faults.broken = false;
  });

  it('delay a rewind of their queue until they are durable', async () => {
    const consumer = await consume();
    const sent = send('a');
    consumer.cancel();
    const rewound = broker.rewind({
      queue: channel,
      log: undefined,
      wants: () => true,
      keeps: () => true,
      restoreMax: 10,
    });
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await commit();
    for (let i = 0; i < 5; i++) {
      clock.advance(100);
      await commit();
    }
    expect(await sent).toMatchObject([{ ok: true }]);
    expect(await rewound).toMatchObject({ kept: 1 });
    expect((await receive()).map(text)).toEqual(['a']);
    await restart();
    expect((await receive()).map(text)).toEqual(['a']);
  });

  it('are refused when the broker closes before the disk has them', async () => {
    await consume();
    const sent = send('a');
    faults.failNextGroup = new BrokerError('unavailable', 'no space');
    await commit();
    const refused = expect(sent).rejects.toMatchObject({ kind: 'draining' });
    Object.defineProperty(faults, 'failNextGroup', {
      configurable: true,
      get: () => new BrokerError('unavailable', 'no space'),
      set: () => undefined,
    });
    faults.holdCommits = false;
    await broker.close();
    await refused;
    Object.defineProperty(faults, 'failNextGroup', { value: undefined, writable: true });
  });

  it('are included in a concurrent checkpoint, whether dispatched or not', async () => {
    await consume({ credit: 1 });
    const sent = [send('a'), send('b')];
    const taken = broker.checkpoint();
    faults.holdCommits = false;
    await commit();
    await Promise.all([taken, ...sent]);
    await restart();
    expect((await receive()).map(text)).toEqual(['a', 'b']);
  });

  it('are removed by a purge, and with their queue', async () => {
    await consume();
    const first = send('a');
    const purged = broker.purge(channel, { ready: true, delayed: true, inFlight: true });
    await commit();
    await first;
    expect(await purged).toEqual({ ready: 0, delayed: 0, inFlight: 1 });
    const second = send('b');
    const nacked = settle({ kind: 'nack', cause: 'failed', to: 'origin' }, got[1]);
    const deleted = broker.change([{ do: 'delete-queue', channel }]);
    faults.holdCommits = false;
    await commit();
    await Promise.all([second, deleted]);
    expect((await nacked).refused).toEqual([0]);
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
  });

  it('do not happen in an in-memory queue', async () => {
    faults.holdCommits = false;
    const memory = 'memory' as ChannelName;
    await broker.change([{ do: 'create-queue', channel: memory, settings: { durable: false } }]);
    await consume({ channel: memory });
    expect(await send('a', early, memory)).toMatchObject([{ ok: true }]);
    expect((await settle({ kind: 'nack', cause: 'failed', to: 'origin' })).refused).toEqual([]);
    expect(got.map(text)).toEqual(['a', 'a']);
  });

  it('need no acknowledgement when dispatch removes them', async () => {
    await consume({ dispatchMode: { kind: 'auto' } });
    const sent = send('a');
    expect(got.map(text)).toEqual(['a']);
    await commit();
    await sent;
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
  });
});
