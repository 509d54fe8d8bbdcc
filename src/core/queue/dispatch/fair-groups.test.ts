import { beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { randomFrom } from '../../../../test/support/harness/random.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import type { OpenBroker } from '../../broker.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { Delivery, QueueSettings } from '../../queue-types.ts';

const queue = 'q' as ChannelName;
const LEASE_MS = 60_000;
const settings: Partial<QueueSettings> = { subChannelMarks: ['.g.'], subChannels: 'fair' };

let clock: ManualClock;
let journal: MemoryJournal;
let broker: OpenBroker;

beforeEach(async () => {
  clock = new ManualClock();
  journal = new MemoryJournal();
  broker = await openBroker({ journal, clock, log: silentLog });
  await broker.change([{ do: 'create-queue', channel: queue, settings }]);
});

/** Sends `count` messages named `{share}0`, `{share}1`, … to a message group, or to the queue itself if `share` is ''. */
async function send(share: string, count: number): Promise<void> {
  const channel = (share === '' ? queue : `${queue}.g.${share}`) as ChannelName;
  const messages = Array.from({ length: count }, (_, i): OutgoingMessage => ({
    channel,
    body: Buffer.from(`${share}${i}`),
  }));
  await broker.send(messages, { form: 'send' });
}

const take = (max: number, waitMs = 0): Promise<readonly Delivery[]> =>
  broker.receive({ channel: queue, max, waitMs, dispatchMode: { kind: 'lease', leaseMs: LEASE_MS } });
const decodeBody = ({ message }: Delivery): string => Buffer.from(message.body).toString();

/** One by one, without settling. */
async function texts(count: number): Promise<readonly string[]> {
  const out: string[] = [];
  for (let i = 0; i < count; i++) out.push(...(await take(1)).map(decodeBody));
  return out;
}

const settle = (tokens: readonly Delivery[], kind: 'ack' | 'nack'): Promise<unknown> =>
  broker.settle({ tokens, settlement: kind === 'ack' ? { kind } : { kind, to: 'tail', cause: 'failed' } });

describe('fair message groups', () => {
  it('dispatch the requested number of messages round-robin', async () => {
    await send('a', 5);
    await send('b', 2);
    expect(await texts(7)).toEqual(['a0', 'b0', 'a1', 'b1', 'a2', 'a3', 'a4']);
  });

  it('keep their turn when their message does not fit into a batch', async () => {
    for (const [share, bytes] of Object.entries({ a: 10, b: 5000, c: 10, d: 10 }))
      await broker.send(
        [{ channel: `${queue}.g.${share}` as ChannelName, body: Buffer.alloc(bytes, share) }],
        { form: 'send' },
      );
    const dispatchMode = { kind: 'lease', leaseMs: LEASE_MS } as const;
    const request = { channel: queue, max: 10, maxBytes: 1000, waitMs: 0, dispatchMode };
    const batches: string[] = [];
    for (let i = 0; i < 3; i++)
      batches.push((await broker.receive(request)).map((one) => decodeBody(one)[0]).join(''));
    expect(batches).toEqual(['a', 'b', 'cd']);
  });

  it('keep their turn when their message comes back unsent', async () => {
    for (const share of 'abcd') await send(share, 1);
    await broker.settle({
      tokens: await take(2),
      settlement: { kind: 'nack', to: 'origin', cause: 'unsent' },
    });
    expect(await texts(4)).toEqual(['a0', 'b0', 'c0', 'd0']);
  });

  it('are preferred while another group has a large share of the messages in flight', async () => {
    await send('a', 100);
    expect(await take(30)).toHaveLength(30);
    await send('b', 3);
    await send('', 2);
    const next = await texts(5);
    expect(new Set(next)).toEqual(new Set(['b0', 'b1', 'b2', '0', '1']));
    // No other group has messages, so the capacity is not left idle.
    expect(await texts(2)).toEqual(['a30', 'a31']);
    await send('b', 1);
    expect(await texts(2)).toEqual(['b0', 'a32']);
  });

  it('are served round-robin with fewer than 30 in flight, or at most 10 % of all', async () => {
    await send('a', 40);
    const few = await take(29);
    await send('b', 2);
    expect(await texts(2)).toEqual(['a29', 'b0']);
    await settle(few, 'ack');
    await settle(await take(50), 'ack');

    await send('', 300);
    expect(await take(300)).toHaveLength(300);
    await send('c', 60);
    await send('d', 60);
    // 32 and 31 of 363, then 34 and 33 of 367, which are all below 10 %.
    expect((await take(30)).map(decodeBody).every((text) => text.startsWith('c'))).toBe(true);
    expect(await texts(4)).toEqual(['d0', 'c30', 'd1', 'c31']);
  });

  it('that are noisy are served by fewest messages in flight, and messages without a group are never noisy', async () => {
    await send('a', 100);
    await send('', 100);
    const [first] = [await take(40)];
    expect(new Set(first.map((one) => decodeBody(one)[0]))).toEqual(new Set(['a']));
    const plain = await take(100);
    expect(plain.map(decodeBody)).toEqual(Array.from({ length: 100 }, (_, i) => String(i)));
    await send('b', 100);
    expect((await take(35)).map(decodeBody)[0]).toBe('b0');
    // a has 40 in flight and b has 35, so b is served until it has as many.
    expect(await texts(5)).toEqual(['b35', 'b36', 'b37', 'b38', 'b39']);
    expect(new Set(await texts(2))).toEqual(new Set(['a40', 'b40']));
  });

  it('are served round-robin again when their messages in flight are settled', async () => {
    await send('a', 100);
    const out = await take(50);
    await send('b', 50);
    expect(await texts(2)).toEqual(['b0', 'b1']);
    await settle(out, 'ack');
    expect(new Set(await texts(2))).toEqual(new Set(['b2', 'a50']));
  });

  it('get requeued messages at their tail, also when a lease expires', async () => {
    await send('a', 3);
    const [first] = await take(1);
    if (first === undefined) throw new Error('nothing came');
    await settle([first], 'nack');
    expect(await texts(3)).toEqual(['a1', 'a2', 'a0']);
    clock.advance(LEASE_MS);
    expect(new Set(await texts(3))).toEqual(new Set(['a0', 'a1', 'a2']));
  });

  it('wake waiting receivers', async () => {
    await send('a', 40);
    await take(40);
    const waiting = [take(1, 10_000), take(1, 10_000)];
    await send('a', 1);
    await send('b', 1);
    expect((await Promise.all(waiting)).flat().map(decodeBody)).toEqual(['a0', 'b0']);
  });

  it.each(['its journal', 'a checkpoint'])('are as fair after a restart from %s', async (from) => {
    await send('a', 100);
    await take(40);
    await send('b', 2);
    if (from === 'a checkpoint') await broker.checkpoint();
    const image = journal.crash(0);
    broker = await openBroker({ journal: new MemoryJournal({ image }), clock, log: silentLog });
    expect(await texts(3)).toEqual(['b0', 'b1', 'a40']);
  });

  it('neither lose nor retain messages under random sends, receives and settlements', async () => {
    const dice = randomFrom(7);
    const random = (bound: number): number => dice.below(bound);
    let sent = 0;
    let acknowledged = 0;
    let out: Delivery[] = [];
    for (let step = 0; step < 3_000; step++) {
      const count = 1 + random(20);
      const what = random(5);
      if (what === 0) {
        await send(['', 'a', 'b', 'c', 'd'][random(5)] ?? '', count);
        sent += count;
      } else if (what === 1 || what === 2) {
        out.push(...(await take(count)));
      } else if (what === 3) {
        const some = out.splice(random(out.length + 1), count);
        await settle(some, 'ack');
        acknowledged += some.length;
      } else {
        await settle(out.splice(random(out.length + 1), count), 'nack');
      }
    }
    await settle(out, 'ack');
    acknowledged += out.length;
    for (out = [...(await take(100))]; out.length > 0; out = [...(await take(100))]) {
      await settle(out, 'ack');
      acknowledged += out.length;
    }
    expect(acknowledged).toBe(sent);
    expect(broker.queueStats(queue)).toMatchObject({ ready: 0, inFlight: 0, subChannels: 0 });
  });
});
