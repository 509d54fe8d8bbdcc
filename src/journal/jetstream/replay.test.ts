import { describe, expect, it, vi } from 'vitest';
import { finish, turn } from '../../../test/support/harness/finish.ts';
import { sampleBy } from '../../../test/support/simulated/stream.ts';
import { ProcessClock, SimulatedTime } from '../../../test/support/simulated/time.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { GROUP_HEADER_BYTES, GroupKind, stampGroup } from './group.ts';
import { LogReader } from './log-reader.ts';
import { encodeFencingRecord } from './fencing-records.ts';
import { Replay, type FencingRecord } from './replay.ts';
import type { FencedStream } from './stream.ts';

const extentBytes = 4096;
const fencingRecord = (before: number, prev?: number): Buffer =>
  encodeFencingRecord({ extentBytes, leaderEpoch: 1, before, ...(prev !== undefined && { prev }) });

/** Returns a group of 100 bytes from the first leader. */
function entries(start: number, kind: GroupKind = GroupKind.entries): Buffer {
  const payload = Buffer.alloc(GROUP_HEADER_BYTES + 100);
  stampGroup(payload, { kind, extentBytes, epoch: 1, start, prev: start });
  return payload;
}

/**
 * Replays `stored`, whose last message is this node's fencing record, and returns the end of the log. The first read of
 * `seq` returns `wrong`. With `follows`, the node reads everything before it learns that the record is its own.
 */
async function endOf(
  stored: readonly Buffer[],
  seq: number,
  wrong: Buffer,
  { follows = false, ownRecord = stored.at(-1)! } = {},
): Promise<number> {
  const clock = new ManualClock();
  const once = new Map([[seq, wrong]]);
  const get = (at: number) => {
    const payload = once.get(at) ?? stored[at - 1];
    once.delete(at);
    return Promise.resolve(payload && { seq: at, subject: '', payload });
  };
  const stream = {
    mayDiffer: true,
    get,
    next: get,
    sample: sampleBy(get),
    lastSeq: () => Promise.resolve(stored.length),
  };
  const own = Promise.withResolvers<FencingRecord>();
  const takeOver = (): void => own.resolve({ leaderEpoch: 1, epoch: stored.length, payload: ownRecord });
  if (!follows) takeOver();
  const reader = new LogReader(undefined, () => undefined);
  const parts = {
    stream: stream as unknown as FencedStream,
    takenOver: own.promise,
    oldestCheckpoint: () => Promise.resolve({ position: 0, seq: 0 }),
    clock,
    log: silentLog,
    monotonicMs: () => 0,
    onFollow: undefined,
  };
  const ended = finish(clock, new Replay(parts, reader, 1).run());
  await Promise.all([ended, turn(clock).then(takeOver)]);
  return reader.end;
}

describe('a replay that reads one wrong message from a replica', () => {
  const mustStartAgain = {
    kind: 'unavailable',
    message: expect.stringContaining('differs from the one that was stored') as string,
  };

  it('finds the entries in whose place the replica has a fencing record', async () => {
    expect(await endOf([fencingRecord(0), entries(0), fencingRecord(1)], 2, fencingRecord(1))).toBe(100);
  });

  it('must start again if the log would end with entries that only one replica has', async () => {
    await expect(
      endOf([fencingRecord(0), entries(100), fencingRecord(1)], 2, entries(0)),
    ).rejects.toMatchObject(mustStartAgain);
  });

  it('uses its own fencing record, whatever the replica has at that sequence', async () => {
    expect(await endOf([fencingRecord(0), entries(0), fencingRecord(1)], 3, entries(100))).toBe(100);
  });

  it('must start again if a truncated replica stored its fencing record where the others have entries', async () => {
    const ownRecord = fencingRecord(1);
    await expect(endOf([fencingRecord(0), entries(0)], 2, ownRecord, { ownRecord })).rejects.toMatchObject(
      mustStartAgain,
    );
  });

  it('must start again if it followed past its own fencing record without seeing it', async () => {
    await expect(
      endOf([fencingRecord(0), entries(0), fencingRecord(1)], 3, entries(100, GroupKind.first), {
        follows: true,
      }),
    ).rejects.toMatchObject(mustStartAgain);
  });
});

describe('a follower of an idle journal', () => {
  it('polls 40 times a minute, and quickly again once a message has arrived', async () => {
    const time = new SimulatedTime();
    const pass = async (ms: number): Promise<void> => {
      const until = time.now + ms;
      do await new Promise((resolve) => setImmediate(resolve));
      while (time.step(until));
    };
    const stored = [fencingRecord(0)];
    const stream = {
      get: async (seq: number) => ({ seq, subject: '', payload: stored[seq - 1] }),
      lastSeq: vi.fn(async () => stored.length),
    };
    const reader = new LogReader(undefined, () => undefined);
    const parts = {
      stream: stream as unknown as FencedStream,
      takenOver: Promise.withResolvers<FencingRecord>().promise,
      oldestCheckpoint: () => Promise.resolve({ position: 0, seq: 0 }),
      clock: new ProcessClock(time, { wallOffsetMs: 0, rate: 1 }),
      log: silentLog,
      monotonicMs: () => 0,
      onFollow: undefined,
    };
    void new Replay(parts, reader, 1).run();
    await pass(60_050);
    stream.lastSeq.mockClear();
    await pass(60_000);
    expect(stream.lastSeq).toHaveBeenCalledTimes(40);
    stored.push(entries(0));
    await pass(1_500);
    expect(reader.end).toBe(100);
    stored.push(entries(100));
    await pass(100);
    expect(reader.end).toBe(200);
  });
});
