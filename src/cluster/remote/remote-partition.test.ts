import { describe, expect, it } from 'vitest';
import {
  attachedPair,
  quiet,
  testPartition,
  type TestPartition,
} from '../../../test/support/cluster/linked-nodes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { MessageView } from '../../core/message-codec.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { Delivery, DispatchMode } from '../../core/queue-types.ts';
import { NotHere, type Partition } from '../partitions/partition.ts';

const [channel, other, log, missing] = ['q', 'other', 'log', 'missing'] as [
  ChannelName,
  ChannelName,
  ChannelName,
  ChannelName,
];
const lease = { kind: 'lease', leaseMs: 30_000 } as const;
const message = (text: string, to = channel): OutgoingMessage => ({ channel: to, body: Buffer.from(text) });
const take = (p: Partition, max: number, dispatchMode: DispatchMode = lease, from = channel) =>
  p.receive({ channel: from, max, waitMs: 0, dispatchMode });
const FULL: OutgoingMessage = {
  ...message('full'),
  id: 'own',
  clientId: 'me',
  metadata: 'méta',
  tags: new Map([['__proto__', 'x']]),
  policy: { expirationMs: 90_000, maxReceiveCount: 3, maxReceiveQueue: other },
  origin: { protocol: 'test', bytes: Buffer.from('said') },
  priority: 2,
  dedupId: 'once',
};

/** Everything that a caller can observe of a result, including its getters. */
function seen(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(seen);
  if (value instanceof BrokerError) return { kind: value.kind, message: value.message };
  if (value instanceof MessageView) return { payload: [...value.payload], id: value.id, tags: value.tags };
  if (typeof value !== 'object' || value === null) return value;
  const keys = new Set([
    ...Object.keys(value),
    ...['id', 'channel', 'message'].filter((key) => key in value),
  ]);
  // These fields of an outcome are internal to the core.
  for (const key of ['queue', 'slot', 'early', 'original', 'dedupId']) keys.delete(key);
  return Object.fromEntries([...keys].map((key) => [key, seen(Reflect.get(value, key))]));
}

async function prepare({ broker }: TestPartition): Promise<void> {
  await broker.change([
    {
      do: 'create-queue',
      channel,
      settings: { maxPriority: 3, dedupWindowMs: 1000, subChannelMarks: ['.g.'] },
    },
    { do: 'create-queue', channel: other },
    { do: 'create-log', channel: log },
  ]);
}

type Script = (p: Partition, note: (result: Promise<unknown>) => Promise<void>) => Promise<void>;

const SCRIPTS: Record<string, Script> = {
  async 'durable acknowledgement in a group'(p, note) {
    await p.send([message('a', 'q.g.1' as ChannelName), message('b', 'q.g.1' as ChannelName)], {
      form: 'send',
    });
    const tokens = await take(p, 2);
    await p.settle({ tokens: tokens.slice(1), settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });
    const acked = p.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
    expect(await acked).toEqual({ refused: [1], kept: [1] });
    await note(acked);
    await note(take(p, 2));
  },
  async send(p, note) {
    const delayed = { ...message('later'), policy: { delayMs: 5000 } };
    await note(p.send([message('a'), FULL, message('lost', missing), delayed], { form: 'send' }));
    await note(p.send([FULL], { form: 'send' }));
    await note(p.send([message('b'), message('c', missing)], { form: 'send', allOrNothing: true }));
    await note(p.send([message('d', missing)], { form: 'send', createMissing: true }));
    await note(p.send([], { form: 'send' }));
    const original = message('shared');
    await note(p.send([original, { ...original, channel: other, copyOf: original }], { form: 'send' }));
    await note(
      p.send([message('e', other)], {
        form: 'move',
        allOrNothing: false,
        onlyAsLeader: false,
        acks: await take(p, 1),
        append: [message('f', log)],
      }),
    );
    await note(p.send([message('g')], { form: 'send', append: [message('h', missing)] }));
    await note(take(p, 10, lease, other));
  },
  async receive(p, note) {
    const group = 'q.g.1' as ChannelName;
    await p.send([message('a'), FULL, message('b'), message('c'), message('1', group), message('2', group)], {
      form: 'send',
    });
    await note(take(p, 1));
    await note(take(p, 1, { kind: 'auto' }));
    await note(p.receive({ channel, max: 9, waitMs: 0, dispatchMode: lease, inFlightMax: 1 }));
    await note(p.receive({ channel, max: 9, waitMs: -0.5, dispatchMode: lease, maxBytes: 1 }));
    await note(p.receive({ channel, max: Infinity, waitMs: 1e30, dispatchMode: lease, perSubChannelMax: 1 }));
    await note(take(p, 0));
    await note(take(p, 1, lease, missing));
    await note(p.receive({ channel: missing, max: 1, waitMs: 0, dispatchMode: lease, createMissing: true }));
    const waiting = p.receive({
      channel: other,
      max: 1,
      waitMs: 1000,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    await p.send([message('awaited', other)], { form: 'send' });
    await note(waiting);
  },
  async settle(p, note) {
    await p.send(
      ['a', 'b', 'c', 'd', 'e', 'f'].map((text) => message(text)),
      { form: 'send' },
    );
    const all = await take(p, 6);
    const one = (i: number): Delivery[] => all.slice(i, i + 1);
    await note(p.settle({ tokens: one(0), settlement: { kind: 'ack' }, durable: true }));
    await note(
      p.settle({ tokens: all.slice(0, 2), settlement: { kind: 'nack', cause: 'failed', to: 'tail' } }),
    );
    await note(p.settle({ tokens: one(1), settlement: { kind: 'ack' }, late: true }));
    await note(p.settle({ tokens: one(2), settlement: { kind: 'nack', to: 'origin', cause: 'recalled' } }));
    await note(p.settle({ tokens: one(3), settlement: { kind: 'reject' } }));
    await note(p.settle({ tokens: all.slice(3), settlement: { kind: 'extend', leaseMs: 5 } }));
    await note(p.settle({ tokens: one(5), settlement: { kind: 'move', channel: other }, durable: true }));
    await note(take(p, 9));
    await note(take(p, 9, lease, other));
  },
  async 'peek and purge'(p, note) {
    await p.send([message('a'), FULL, message('b')], { form: 'send' });
    const peeked = p.peek(channel, 2);
    // The core's peeked messages also have the fields of a delivery, but callers must not rely on them.
    const extra = { attempt: 0, redelivered: 0, firstReceivedAt: 0, leaseEndsAt: 0 };
    await note(peeked.then((list) => list.map((one) => ({ ...(seen(one) as object), ...extra }))));
    await note(p.peek(missing, 1));
    await take(p, 1);
    await note(p.purge(channel, { ready: true, delayed: false, inFlight: false }));
  },
  async logs(p, note) {
    await note(p.append([message('a', log), { ...FULL, channel: log }, message('b', log)]));
    await note(p.append([message('c', missing)]));
    await note(p.append([message('c', missing)], { createMissing: true }));
    await note(p.readLog({ channel: log, fromSequence: 2, max: 10 }));
    await note(p.readLog({ channel: log, fromSequence: -1, max: Infinity, maxBytes: 1 }));
    const first = p.subscribe({ channel: log, start: { from: 'time', time: -0.5 }, durable: 'me' });
    await note(first.next(2));
    first.advance(1);
    first.close();
    first.advance(2);
    await note(first.next(1));
    const second = p.subscribe({ channel: log, start: { from: 'new' }, durable: 'me' });
    await note(second.next(10));
    const waiting = second.next(10);
    await note(second.next(10));
    await p.append([message('d', log)]);
    await note(waiting);
    const last = second.next(10);
    second.close();
    await note(last);
    const third = p.subscribe({ channel: log, start: { from: 'first' }, durable: 'you' });
    await third.next(3);
    third.advance(3);
    third.close();
    await note(p.subscribe({ channel: log, start: { from: 'first' }, durable: 'you' }).next(9));
  },
};

describe('a partition of another node', () => {
  it.each(Object.entries(SCRIPTS))('answers exactly as it does on its leader: %s', async (_, script) => {
    const { world, local, remote, leader } = await attachedPair();
    const direct = await testPartition(world.clock);
    await Promise.all([prepare(local), prepare(direct)]);
    const run = async (p: Partition): Promise<unknown[]> => {
      const notes: unknown[] = [];
      const note = async (result: Promise<unknown>): Promise<void> =>
        void notes.push(await result.then(seen, seen));
      await script(p, note);
      await note(p.stats([channel, other, log, missing]));
      return notes;
    };
    expect(await run(remote)).toStrictEqual(await run(direct));
    expect(leader.errors).toEqual([]);
  });

  it('cannot be attached on a node that does not lead it', async () => {
    const { attach, caller, stopServing } = await attachedPair();
    await expect(attach(caller, 2)).rejects.toBeInstanceOf(NotHere);
    stopServing();
    await expect(attach(caller)).rejects.toBeInstanceOf(NotHere);
  });

  it('accepts outbox messages', async () => {
    const { local, remote } = await attachedPair();
    await remote.acceptOutboxMessages(Buffer.from('letters'));
    expect(local.outboxBatches.map(String)).toEqual(['letters']);
  });

  it('reports a refused subscription as an error of next', async () => {
    const { remote } = await attachedPair();
    const subscription = remote.subscribe({ channel: missing, start: { from: 'first' } });
    await expect(subscription.next(1)).rejects.toMatchObject({ kind: 'not-found' });
  });

  it('runs the calls of one tick in order, and sends them in one chunk', async () => {
    const { local, remote, caller } = await attachedPair();
    await prepare(local);
    await quiet();
    caller.chunks.length = 0;
    const texts = Array.from({ length: 1000 }, (_, i) => String(i));
    await Promise.all(texts.map((text) => remote.send([message(text)], { form: 'send' })));
    expect(caller.chunks).toHaveLength(1);
    expect((await take(remote, 1000)).map((one) => String(one.message.body))).toEqual(texts);
  });

  it('carries a message that is larger than a chunk', async () => {
    const { local, remote } = await attachedPair();
    await prepare(local);
    const body = Buffer.alloc(20 << 20, 'seventeen letters');
    await remote.send([{ channel, body }], { form: 'send' });
    const [delivery] = await take(remote, 1);
    expect(body.equals(delivery?.message.body ?? Buffer.alloc(0))).toBe(true);
  });

  it('keeps working after an oversized call or answer, whose new names never arrived', async () => {
    const { local, remote } = await attachedPair({ frameBytesMax: 1000 });
    await prepare(local);
    await expect(remote.send([message('x'.repeat(1000))], { form: 'send' })).rejects.toMatchObject({
      kind: 'limit',
    });
    await local.send([message('x'.repeat(1000))], { form: 'send' });
    await expect(remote.peek(channel, 1)).rejects.toMatchObject({ kind: 'limit' });
    expect(await remote.send([message('small')], { form: 'send' })).toMatchObject([{ ok: true, channel }]);
  });

  it('refuses sends while its link is full, but still settles', async () => {
    const { local, remote, caller } = await attachedPair({ waitingBytesMax: 1000 });
    await prepare(local);
    await remote.send([message('a')], { form: 'send' });
    const tokens = await take(remote, 1);
    const release = caller.hold();
    const sent = remote.send([message('x'.repeat(1000))], { form: 'send' });
    const settled = remote.settle({ tokens, settlement: { kind: 'ack' } });
    for (const refused of [
      remote.send([message('b')], { form: 'send' }),
      remote.append([message('c', log)]),
    ]) {
      await expect(refused).rejects.toMatchObject({ kind: 'unavailable' });
      await expect(refused).rejects.not.toBeInstanceOf(NotHere);
    }
    release();
    expect(await Promise.all([sent, settled])).toMatchObject([[{ ok: true }], { refused: [] }]);
    expect(await remote.send([message('d')], { form: 'send' })).toMatchObject([{ sequence: 3 }]);
  });
});
