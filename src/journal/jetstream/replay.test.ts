import { describe, expect, it } from 'vitest';
import { finish, turn } from '../../../test/support/finish.js';
import { ManualClock } from '../../base/clock.js';
import { deferred } from '../../base/deferred.js';
import { silentLog } from '../../base/log.js';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.js';
import { LogReader } from './log-reader.js';
import { markMessage } from './marks.js';
import { Replay, type Mark } from './replay.js';
import type { FencedStream } from './stream.js';

const extentBytes = 4096;
const mark = (before: number, prev?: number): Buffer =>
  markMessage({ extentBytes, claim: 1, before, ...(prev !== undefined && { prev }) });

/** A hundred bytes of the first owner. */
function entries(start: number, kind: GroupKind = GroupKind.entries): Buffer {
  const payload = Buffer.alloc(GROUP_HEADER_BYTES + 100);
  stampGroup(payload, { kind, extentBytes, epoch: 1, start, prev: start });
  return payload;
}

/**
 * Where the log ends for the owner whose mark is the last of `stored`, when the first answer for sequence `seq` is `wrong`. One that
 * `follows` has read everything before it hears that the mark is its own.
 */
async function endOf(
  stored: readonly Buffer[],
  seq: number,
  wrong: Buffer,
  follows = false,
): Promise<number> {
  const clock = new ManualClock();
  const once = new Map([[seq, wrong]]);
  const get = (at: number) => {
    const payload = once.get(at) ?? stored[at - 1];
    once.delete(at);
    return Promise.resolve(payload && { seq: at, subject: '', payload });
  };
  const stream = { mayDiffer: true, get, next: get, lastSeq: () => Promise.resolve(stored.length) };
  const own = deferred<Mark>();
  const takeOver = (): void => own.resolve({ claim: 1, epoch: stored.length, payload: stored.at(-1)! });
  if (!follows) takeOver();
  const reader = new LogReader(undefined, () => undefined);
  const parts = {
    stream: stream as unknown as FencedStream,
    takenOver: own.promise,
    oldestCheckpoint: () => Promise.resolve({ position: 0, seq: 0 }),
    clock,
    log: silentLog,
    onFollow: undefined,
  };
  const ended = finish(clock, new Replay(parts, reader, 1).run());
  await Promise.all([ended, turn(clock).then(takeOver)]);
  return reader.end;
}

describe('a replay that is shown one wrong message', () => {
  const anew = {
    kind: 'unavailable',
    message: expect.stringContaining('differs from the one that was stored') as string,
  };

  it('finds the entries in whose place it was shown a mark', async () => {
    expect(await endOf([mark(0), entries(0), mark(1)], 2, mark(1))).toBe(100);
  });

  it('begins anew when the log would end with entries that only one replica has', async () => {
    await expect(endOf([mark(0), entries(100), mark(1)], 2, entries(0))).rejects.toMatchObject(anew);
  });

  it('goes by its own mark, whatever is shown there', async () => {
    expect(await endOf([mark(0), entries(0), mark(1)], 3, entries(100))).toBe(100);
  });

  it('begins anew when it has followed past its own mark without seeing it', async () => {
    await expect(
      endOf([mark(0), entries(0), mark(1)], 3, entries(100, GroupKind.first), true),
    ).rejects.toMatchObject(anew);
  });
});
