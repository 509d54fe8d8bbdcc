import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import type { RecentBytes } from '../recent/recent-bytes.js';
import { ExtentIndex } from './extent-index.js';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.js';
import { Reader } from './reader.js';
import type { FencedStream, StoredMessage } from './stream.js';

const EXTENT_BYTES = 4096;
const NOTHING_RECENT = { view: () => undefined, bytesFrom: () => 0 } as unknown as RecentBytes;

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
  const reader = new Reader({ stream, clock: new ManualClock(), log: silentLog }, NOTHING_RECENT, index);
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
    return readFrom({ get, next: get, mayDiffer: true } as unknown as FencedStream);
  }

  it('is not misled by the first message of another leader that began at the same position', async () => {
    expect(await readAmong(stored(2, 0, 'other'), [RIGHT])).toBe('right');
  });

  it('finds the copy that was published next', async () => {
    expect(await readAmong(ANOTHER, [ANOTHER, LATER, stored(4, 0, 'right')])).toBe('right');
  });
});
