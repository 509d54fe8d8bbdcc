import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import type { MemoryFaults } from '../../../journal/memory/index.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { Delivery, QueueSettings } from '../../queue-types.ts';

const queue = 'q' as ChannelName;
const lease = { kind: 'lease', leaseMs: 60_000 } as const;
const turn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

interface World {
  readonly broker: OpenBroker;
  readonly clock: ManualClock;
  readonly faults: MemoryFaults;
}

/** A broker with no bodies in memory, so that each has to be read from the journal. */
async function cold(settings: Partial<QueueSettings> = {}): Promise<World> {
  const clock = new ManualClock();
  const faults: MemoryFaults = {};
  const journal = createMemoryJournal({ peekBytesMax: 0, faults });
  const broker = await openBroker({ journal, clock, log: silentLog });
  await broker.change([{ do: 'create-queue', channel: queue, settings }]);
  return { broker, clock, faults };
}

function message(body: string, channel: string = queue): OutgoingMessage {
  return { channel: channel as ChannelName, body: Buffer.from(body) };
}

function texts(deliveries: readonly { readonly message: { readonly body: Uint8Array } }[]): string[] {
  return deliveries.map((d) => Buffer.from(d.message.body).toString());
}

/** Collects a consumer's deliveries from now on. */
function consumed(broker: OpenBroker): readonly string[] {
  const got: string[] = [];
  broker.consume({
    channel: queue,
    credit: 5,
    dispatchMode: { kind: 'auto' },
    onDeliveries: (deliveries) => got.push(...texts(deliveries)),
    onCancel: () => undefined,
  });
  return got;
}

const broken = (): BrokerError => new BrokerError('internal', 'damaged');

describe('a time to live that ends before the message is durable', () => {
  const brief: OutgoingMessage = { ...message('brief'), policy: { expirationMs: 1 } };

  async function slow(): Promise<{ broker: OpenBroker; send: () => Promise<void> }> {
    const clock = new ManualClock();
    const journal = createMemoryJournal({ clock, commitDelayMs: 50 });
    const opening = openBroker({ journal, clock, log: silentLog });
    const made = async <T>(work: Promise<T>): Promise<T> => {
      for (let i = 0; i < 5; i++) {
        await turn();
        clock.advance(50);
      }
      return work;
    };
    const broker = await made(opening);
    await made(broker.change([{ do: 'create-queue', channel: queue, settings: {} }]));
    return {
      broker,
      send: async () => {
        await made(broker.send([brief], { form: 'send' }));
      },
    };
  }

  it('still lets a waiting receiver get the message', async () => {
    const { broker, send } = await slow();
    const receiving = broker.receive({ channel: queue, max: 1, waitMs: 60_000, dispatchMode: lease });
    await send();
    expect(texts(await receiving)).toEqual(['brief']);
    const got = consumed(broker);
    await send();
    expect(got).toEqual(['brief']);
  });

  it('expires the message when no receiver waits', async () => {
    const { broker, send } = await slow();
    await send();
    expect(await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease })).toEqual([]);
  });
});

describe('bodies that have to be read', () => {
  it('reach receives, consumers and peeks in order', async () => {
    const { broker } = await cold();
    await broker.send([message('1'), message('2'), message('3')], { form: 'send' });
    expect(texts(await broker.peek(queue, 2))).toEqual(['1', '2']);
    expect(texts(await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease }))).toEqual([
      '1',
    ]);
    const got = consumed(broker);
    await turn();
    expect(got).toEqual(['2', '3']);
  });

  it('are requeued uncounted when their receiver cancelled meanwhile', async () => {
    const { broker } = await cold();
    await broker.send([message('1'), message('2')], { form: 'send' });
    const gone = new AbortController();
    const receiving = broker.receive({
      channel: queue,
      max: 2,
      waitMs: 0,
      dispatchMode: lease,
      signal: gone.signal,
    });
    gone.abort();
    expect(await receiving).toEqual([]);
    const again = await broker.receive({ channel: queue, max: 2, waitMs: 0, dispatchMode: lease });
    expect(again.map((d) => [d.sequence, d.receiveCount])).toEqual([
      [1, 1],
      [2, 1],
    ]);
  });

  it('are requeued uncounted when a long poll was cancelled meanwhile', async () => {
    const { broker } = await cold();
    const gone = new AbortController();
    const request = { channel: queue, max: 1, waitMs: 1000, dispatchMode: lease };
    const receiving = broker.receive({ ...request, signal: gone.signal });
    await broker.send([message('1')], { form: 'send' }).then(() => gone.abort());
    expect(await receiving).toEqual([]);
    const again = await broker.receive(request);
    expect(again.map((d) => [d.sequence, d.receiveCount])).toEqual([[1, 1]]);
  });

  it('are requeued when their consumer left, and dropped when their queue was deleted', async () => {
    const { broker } = await cold();
    await broker.send([message('1')], { form: 'send' });
    const request = {
      channel: queue,
      credit: 1,
      dispatchMode: lease,
      onDeliveries: () => expect.fail('came'),
      onCancel: () => undefined,
    };
    const consumer = broker.consume(request);
    queueMicrotask(() => consumer.cancel());
    await turn();
    expect(broker.queueStats(queue)).toMatchObject({ ready: 1, inFlight: 0 });
    const receiving = broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    await broker.change([{ do: 'delete-queue', channel: queue }]);
    await receiving;
    await turn();
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
  });

  it('do not overtake a requeued message when credit was taken back meanwhile', async () => {
    const { broker } = await cold();
    await broker.send([message('1'), message('2')], { form: 'send' });
    const tokens = await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    const got: string[] = [];
    const onDeliveries = (deliveries: readonly Delivery[]): number => got.push(...texts(deliveries));
    const consumer = broker.consume({
      channel: queue,
      credit: 0,
      dispatchMode: lease,
      onDeliveries,
      onCancel: () => undefined,
    });
    consumer.grant(1);
    consumer.grant(-1);
    void broker.settle({ tokens, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
    consumer.grant(2);
    await expect.poll(() => got).toEqual(['1', '2']);
  });

  it('are retried later when they cannot be read, without delaying other receivers', async () => {
    const { broker, clock, faults } = await cold();
    await broker.send([message('1'), message('2')], { form: 'send' });
    faults.failNextRead = broken();
    const failed = broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    await expect(failed).rejects.toMatchObject({ kind: 'internal' });
    expect(texts(await broker.receive({ channel: queue, max: 5, waitMs: 0, dispatchMode: lease }))).toEqual([
      '2',
    ]);
    clock.advance(30_100);
    const again = await broker.receive({ channel: queue, max: 5, waitMs: 0, dispatchMode: lease });
    expect([texts(again), again[0]?.receiveCount]).toEqual([['1'], 1]);
  });

  it('keep their place and sequence when they cannot be read', async () => {
    const { broker, clock, faults } = await cold();
    await broker.send([message('1'), message('2')], { form: 'send' });
    faults.failNextRead = broken();
    await expect(
      broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease }),
    ).rejects.toThrow();
    clock.advance(30_100);
    const again = await broker.receive({ channel: queue, max: 5, waitMs: 0, dispatchMode: lease });
    expect(texts(again)).toEqual(['1', '2']);
    expect(again[0]).toMatchObject({ sequence: 1, delayedTo: 0 });
  });

  it('return their credit to the consumer when they cannot be read', async () => {
    const { broker, clock, faults } = await cold();
    const got: string[] = [];
    broker.consume({
      channel: queue,
      credit: 1,
      creditBytes: 100,
      dispatchMode: lease,
      onDeliveries: (deliveries) => got.push(...texts(deliveries)),
      onCancel: () => undefined,
    });
    await turn();
    faults.failNextRead = broken();
    await broker.send([message('1'), message('2')], { form: 'send' });
    await turn();
    expect(got).toEqual(['2']);
    clock.advance(30_100);
    await turn();
    expect(got).toEqual(['2']);
  });

  it('are never overtaken in an ordered message group', async () => {
    const { broker, clock, faults } = await cold({ subChannelMarks: ['.g.'] });
    await broker.send([message('1', 'q.g.a'), message('2', 'q.g.a'), message('other')], { form: 'send' });
    faults.failNextRead = broken();
    const failed = broker.receive({
      channel: 'q.g.a' as ChannelName,
      max: 1,
      waitMs: 0,
      dispatchMode: lease,
    });
    await expect(failed).rejects.toMatchObject({ kind: 'internal' });
    const receive = (): Promise<readonly Delivery[]> =>
      broker.receive({ channel: queue, max: 5, waitMs: 0, dispatchMode: lease });
    expect(texts(await receive())).toEqual(['other']);
    clock.advance(30_100);
    expect(texts(await receive())).toEqual(['1', '2']);
  });

  it('leave with a durable settlement only once they were read', async () => {
    const { broker, faults } = await cold({
      deadLetter: { target: { route: 'r:dead' }, reasons: ['rejected'] },
    });
    await broker.change([{ do: 'create-queue', channel: 'dead' as ChannelName }]);
    broker.registerRouter('r', (rest) => [{ channel: rest as ChannelName }]);
    await broker.send([message('1')], { form: 'send' });
    const tokens = await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    await broker.settle({ tokens, settlement: { kind: 'reject' }, durable: true });
    expect(texts(await broker.peek('dead' as ChannelName, 1))).toEqual(['1']);
    await broker.send([message('2')], { form: 'send' });
    const more = await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    faults.failNextRead = broken();
    await broker.settle({ tokens: more, settlement: { kind: 'reject' }, durable: true });
    expect(broker.queueStats(queue)).toMatchObject({ ready: 0, delayed: 1, inFlight: 0 });
  });
});

describe('settling', () => {
  it('waits for the disk if any of the settled messages is stored on it', async () => {
    const { broker, faults } = await cold();
    const memory = 'm' as ChannelName;
    await broker.change([{ do: 'create-queue', channel: memory, settings: { durable: false } }]);
    await broker.send([message('1'), message('2', memory)], { form: 'send' });
    const one = await broker.receive({ channel: queue, max: 1, waitMs: 0, dispatchMode: lease });
    const two = await broker.receive({ channel: memory, max: 1, waitMs: 0, dispatchMode: lease });
    faults.holdCommits = true;
    let settled = false;
    const tokens = [...one, ...two, ...two];
    const settling = broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
    void settling.then(() => (settled = true));
    await turn();
    expect(settled).toBe(false);
    faults.holdCommits = false;
    void broker.send([message('3')], { form: 'send' });
    expect(await settling).toEqual({ refused: [] });
    expect(broker.stats().messages).toBeLessThanOrEqual(1);
  });
});
