import { describe, expect, it, vi } from 'vitest';
import { sampleBy } from '../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import type { RecentBytes } from '../recent/recent-bytes.ts';
import { JournalCache } from './cache.ts';
import { ExtentIndex } from './extent-index.ts';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.ts';
import { Reader, readPlace } from './reader.ts';
import type { FencedStream, StoredMessage } from './stream.ts';

const EXTENT_BYTES = 4096;
const NOTHING_RECENT = { bytes: 0, view: () => undefined, bytesFrom: () => 0 } as unknown as RecentBytes;

function readerOf(stream: FencedStream, index: ExtentIndex): Reader {
  const clock = new ManualClock();
  return new Reader({ stream, clock, cache: new JournalCache(clock), log: silentLog }, NOTHING_RECENT, index);
}

function stored(seq: number, start: number, text: string): StoredMessage {
  const payload = Buffer.concat([Buffer.alloc(GROUP_HEADER_BYTES), Buffer.from(text)]);
  stampGroup(payload, {
    kind: GroupKind.entries,
    extentBytes: EXTENT_BYTES,
    epoch: 1,
    start,
    prev: start,
  });
  return { seq, subject: 'extent', payload };
}

const [RIGHT, ANOTHER, LATER] = [stored(2, 0, 'right'), stored(2, 5, 'wrong'), stored(3, 5, 'later')];

/**
 * Reads the bytes of message 2. The replicas and the stream's leader give these answers in order, and then repeat the
 * last.
 */
function read(replicas: (StoredMessage | undefined)[], leader: StoredMessage[]): Promise<string> {
  const inOrder = (answers: (StoredMessage | undefined)[]) => () =>
    Promise.resolve(answers.length > 1 ? answers.shift() : answers[0]);
  return readFrom({ get: inOrder(replicas), next: inOrder(leader) } as unknown as FencedStream);
}

async function readFrom(stream: FencedStream): Promise<string> {
  const index = new ExtentIndex(EXTENT_BYTES);
  index.add({ seq: 2, start: 0, end: 5 }, 0);
  const reader = readerOf(stream, index);
  return Buffer.from(await reader.read(0, 5)).toString();
}

it("asks the stream's leader when a replica returns a different message", async () => {
  expect(await read([ANOTHER], [RIGHT])).toBe('right');
});

it("asks other replicas when the stream's leader skips the message", async () => {
  expect(await read([undefined, undefined, RIGHT], [LATER])).toBe('right');
});

it('reports damage when no server has the message', async () => {
  await expect(read([ANOTHER], [LATER])).rejects.toMatchObject({ kind: 'internal' });
});

it('rejects a message with the right position but the wrong length', async () => {
  expect(await read([stored(2, 0, 'of another leader')], [RIGHT])).toBe('right');
});

describe('where replicas may differ', () => {
  /** The first answer is `first`. The other two replicas hold `agreed` from sequence 2 on. */
  async function readAmong(first: StoredMessage, agreed: readonly StoredMessage[]): Promise<string> {
    const answers = [first];
    const get = (seq: number) => Promise.resolve(answers.shift() ?? agreed[seq - 2]);
    return readFrom({ get, next: get, sample: sampleBy(get), mayDiffer: true } as unknown as FencedStream);
  }

  it('is not misled by the first message of another leader that began at the same position', async () => {
    expect(await readAmong(stored(2, 0, 'other'), [RIGHT])).toBe('right');
  });

  it('finds the messages of a run that the replicas hold at later sequences', async () => {
    const index = new ExtentIndex(EXTENT_BYTES);
    for (let start = 0; start < 5; start++) index.add({ seq: start + 1, start, end: start + 1 }, 0);
    index.thinBefore(6);
    const held = [0, 1, 900, 2, 3, 4].map((start, i) => stored(i + 1, start, String(start)));
    const get = (seq: number) => Promise.resolve(held[seq - 1]);
    const stream = { get, next: get, sample: sampleBy(get), mayDiffer: true } as unknown as FencedStream;
    const reader = readerOf(stream, index);
    expect(Buffer.from(await reader.read(0, 5)).toString()).toBe('01234');
  });

  it('finds the copy that was published next', async () => {
    expect(await readAmong(ANOTHER, [ANOTHER, LATER, stored(4, 0, 'right')])).toBe('right');
  });
});

it('finds every message of a thinned index, in order with one request each, and at random with a few', async () => {
  const whole = new ExtentIndex(EXTENT_BYTES);
  const messages = new Map<number, StoredMessage>();
  const written: { start: number; text: string }[] = [];
  for (let seq = 1, start = 0; seq <= 300; seq++) {
    // A sequence that is not part of the journal.
    if (seq === 100) continue;
    const text = String(seq).padEnd(seq % 50 === 0 ? 300 : 3 + (seq % 7), '.');
    messages.set(seq, stored(seq, start, text));
    written.push({ start, text });
    whole.add({ seq, start, end: (start += text.length) }, 0);
  }
  whole.thinBefore(301);
  expect(whole.encode().length).toBeLessThan(30);
  const index = new ExtentIndex(EXTENT_BYTES);
  index.decode(whole.encode(), 301);
  const requestsFor = async (wanted: typeof written): Promise<number> => {
    const get = vi.fn((seq: number) => Promise.resolve(messages.get(seq)));
    const stream = { get } as unknown as FencedStream;
    const reader = readerOf(stream, index);
    for (const { start, text } of wanted)
      expect(Buffer.from(await reader.read(start, text.length)).toString()).toBe(text);
    return get.mock.calls.length;
  };
  expect(await requestsFor(written)).toBe(written.length);
  expect(await requestsFor([{ start: 0, text: written.map(({ text }) => text).join('') }])).toBe(
    written.length,
  );
  for (const one of written) expect(await requestsFor([one])).toBeLessThan(16);
  index.drop(0, 0);
  expect([index.bytes, index.find(0)]).toEqual([0, undefined]);
});

it('finds a message although the wrong replica leads, and answers fifteen other reads in a row', async () => {
  const messageAt = (start: number) => stored(7, start, '0123456789');
  let reads = 0;
  const stream = { get: async () => messageAt(++reads > 15 ? 100 : 200), next: async () => messageAt(200) };
  const parts = { stream: stream as never, clock: new ManualClock(), log: silentLog };
  expect((await readPlace(parts, { seq: 7, start: 100, end: 110 })).header.start).toBe(100);
});
