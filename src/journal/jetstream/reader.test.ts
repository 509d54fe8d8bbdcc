import { expect, it } from 'vitest';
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
    claim: 1,
  });
  return { seq, subject: 'extent', payload };
}

const [RIGHT, ANOTHER, LATER] = [stored(2, 0, 'right'), stored(2, 5, 'wrong'), stored(3, 5, 'later')];

/** Reads the bytes of message 2. Replicas and the leader give these answers, and the last one ever after. */
async function read(replicas: (StoredMessage | undefined)[], leader: StoredMessage[]): Promise<string> {
  const inTurn = (answers: (StoredMessage | undefined)[]) => () =>
    Promise.resolve(answers.length > 1 ? answers.shift() : answers[0]);
  const stream = { get: inTurn(replicas), next: inTurn(leader) } as unknown as FencedStream;
  const index = new ExtentIndex(EXTENT_BYTES);
  index.add({ seq: 2, start: 0, end: 5 }, 0);
  const reader = new Reader({ stream, clock: new ManualClock(), log: silentLog }, NOTHING_RECENT, index);
  return Buffer.from(await reader.read(0, 5)).toString();
}

it('asks the leader when a replica has another message in the place', async () => {
  expect(await read([ANOTHER], [RIGHT])).toBe('right');
});

it('asks other replicas when the leader passes over a message', async () => {
  expect(await read([undefined, undefined, RIGHT], [LATER])).toBe('right');
});

it('calls it damage when no server has it', async () => {
  await expect(read([ANOTHER], [LATER])).rejects.toMatchObject({ kind: 'internal' });
});
