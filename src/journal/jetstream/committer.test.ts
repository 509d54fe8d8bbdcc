import { describe, expect, it } from 'vitest';
import { finish, turn } from '../../../test/support/harness/finish.ts';
import { ManualClock, SystemClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { Arenas } from '../recent/arenas.ts';
import { RecentBytes } from '../recent/recent-bytes.ts';
import { Batch } from './batch.ts';
import type { CommitterParts } from './committer-parts.ts';
import { Committer } from './committer.ts';
import { GroupKind, readGroup } from './group.ts';
import { LogReader } from './log-reader.ts';
import { encodeFencingRecord } from './fencing-records.ts';
import { journalNames } from './names.ts';
import { PublishError, type FencedStream, type StoredMessage } from './stream.ts';
import { Writer } from './writer.ts';

const EXTENT_BYTES = 1 << 20;
const names = journalNames('x', 0);

/** Returns a batch of 100 bytes. */
function batchOf(start: number, kind: GroupKind): Batch {
  const recent = new RecentBytes(0, new Arenas());
  recent.add(start, new Uint8Array(100));
  const batch = new Batch({ start, prev: start, subject: 0, kind }, recent);
  batch.end += 100;
  return batch;
}

/** Returns the committer of the first leader of an empty log. */
function committerOf(stream: FencedStream, parts: Partial<CommitterParts>): Committer {
  const { clock = new SystemClock() } = parts;
  const ignore = (): void => undefined;
  return new Committer({
    ...{ stream, names, extentBytes: EXTENT_BYTES, leaderEpoch: 1, giveUpMs: 10_000, epoch: 1, logEnd: 0 },
    ...{ clock, monotonicMs: () => clock.now(), log: silentLog },
    ...{
      stored: ignore,
      committed: ignore,
      failed: ignore,
      roomAvailable: ignore,
      resumed: ignore,
      fenced: ignore,
    },
    ...parts,
  });
}

/** A stream that stores each message, fails to acknowledge it, and then stores another writer's fencing record. */
function silentStream(): FencedStream {
  const stored: StoredMessage[] = [{ seq: 1, subject: names.fencingRecord, payload: new Uint8Array() }];
  const stream: Partial<FencedStream> = {
    publish: (subject, payload) => {
      stored.push({ seq: stored.length + 1, subject, payload });
      const fencingRecord = encodeFencingRecord({ extentBytes: EXTENT_BYTES, leaderEpoch: 2, before: 1 });
      stored.push({ seq: stored.length + 1, subject: names.fencingRecord, payload: fencingRecord });
      return Promise.reject(new PublishError('unknown', 'no answer'));
    },
    next: (seq) => Promise.resolve(stored[seq - 1]),
    lastSeq: () => Promise.resolve(stored.length),
  };
  return stream as FencedStream;
}

/**
 * Sends one batch to `silentStream`. Resolves with the callbacks and errors that were seen, once the committer has
 * failed.
 */
function fenced(committed: (calls: string[], below: number) => void): Promise<readonly string[]> {
  const calls: string[] = [];
  return new Promise((resolve) => {
    const committer = committerOf(silentStream(), {
      log: { ...silentLog, error: (message) => calls.push(message) },
      stored: () => calls.push('stored'),
      committed: (below) => committed(calls, below),
      failed: () => {
        calls.push('failed');
        setImmediate(resolve, calls);
      },
      fenced: () => calls.push('fenced'),
    });
    committer.send(batchOf(0, GroupKind.entries));
  });
}

describe('a leader that is fenced before its publish is acknowledged', () => {
  it("commits the batch that it finds before the other leader's fencing record", async () => {
    const calls = await fenced((told, below) => told.push(`committed ${below}`));
    expect(calls).toEqual(['stored', 'committed 100', 'fenced', 'failed']);
  });

  it('stops and logs the error if the commit callback throws', async () => {
    const calls = await fenced(() => {
      throw new Error('a bug in the callback');
    });
    const told = 'Internal error while resolving unconfirmed journal commits';
    expect(calls).toEqual(['stored', 'fenced', 'failed', told]);
  });
});

/** A stream that loses the first acknowledgement, and answers no read until the third publish. */
function hidingStream(stored: StoredMessage[]): FencedStream {
  let published = 0;
  const stream: Partial<FencedStream> = {
    publish: (subject, payload, { lastSeq }) => {
      published += 1;
      if (lastSeq !== stored.length) return Promise.reject(new PublishError('conflict', 'refused'));
      stored.push({ seq: stored.length + 1, subject, payload: Buffer.from(payload) });
      return published === 1
        ? Promise.reject(new PublishError('unknown', 'no answer'))
        : Promise.resolve(stored.length);
    },
    next: (seq) => Promise.resolve(published > 2 ? stored[seq - 1] : undefined),
    lastSeq: () => Promise.resolve(stored.length),
  };
  return stream as FencedStream;
}

describe('a large entry whose first part is stored twice', () => {
  it('is complete for a reader of the log', async () => {
    const clock = new ManualClock();
    const record = encodeFencingRecord({ extentBytes: EXTENT_BYTES, leaderEpoch: 1, before: 0 });
    const stored: StoredMessage[] = [{ seq: 1, subject: names.fencingRecord, payload: record }];
    let committed = 0;
    const committer = committerOf(hidingStream(stored), { clock, committed: (below) => (committed = below) });
    const send = (start: number, kind: GroupKind): void => {
      committer.send(batchOf(start, kind));
    };
    send(0, GroupKind.first);
    send(100, GroupKind.middle);
    for (let i = 0; i < 1000 && (committer.inFlight > 0 || !committer.room); i++) {
      clock.advance(10);
      await new Promise((resolve) => setImmediate(resolve));
    }
    send(200, GroupKind.last);
    for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve));
    expect(committed).toBe(300);

    const reader = new LogReader(undefined, () => undefined);
    for (const message of stored) reader.take(message);
    expect(stored).toHaveLength(5);
    expect(reader.end).toBe(300);
  });
});

describe('a leader', () => {
  it('records its confirmed position in each message', async () => {
    const clock = new ManualClock();
    const said: unknown[] = [];
    const stream: Partial<FencedStream> = {
      publish: (_subject, payload) => Promise.resolve(1 + said.push(readGroup(payload)?.confirmed)),
    };
    const committer = committerOf(stream as FencedStream, { clock });
    for (const start of [0, 100]) committer.send(batchOf(start, GroupKind.entries));
    await turn(clock);
    committer.send(batchOf(200, GroupKind.entries));
    expect(said).toEqual([0, 0, 200]);
  });

  it("does not commit a message that only the stream's leader has in place of the next fencing record", async () => {
    const clock = new ManualClock();
    const record = encodeFencingRecord({ extentBytes: EXTENT_BYTES, leaderEpoch: 2, before: 1 });
    let sent: StoredMessage | undefined;
    const stream: Partial<FencedStream> = {
      mayDiffer: true,
      publish: (subject, payload) => {
        sent = { seq: 2, subject, payload };
        return Promise.reject(new PublishError('unknown', 'no answer'));
      },
      lastSeq: () => Promise.resolve(2),
      next: () => Promise.resolve(sent),
      sample: () => Promise.resolve({ seq: 2, subject: names.fencingRecord, payload: record }),
    };
    const end = Promise.withResolvers<string>();
    const calls = { stored: () => end.resolve('stored'), fenced: () => end.resolve('fenced') };
    committerOf(stream as FencedStream, { clock, ...calls }).send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, end.promise)).toBe('fenced');
  });
});

describe('a leader that was paused for a long time', () => {
  it('does not commit a message after a gap in which the next fencing record was purged', async () => {
    const clock = new ManualClock();
    let stored: StoredMessage | undefined;
    const stream: Partial<FencedStream> = {
      publish: (subject, payload) => Promise.resolve((stored = { seq: 3, subject, payload }).seq),
      lastSeq: () => Promise.resolve(3),
      next: () => Promise.resolve(stored),
    };
    const end = Promise.withResolvers<string>();
    const calls = { stored: () => end.resolve('stored'), fenced: () => end.resolve('fenced') };
    committerOf(stream as FencedStream, { clock, ...calls }).send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, end.promise)).toBe('fenced');
  });
});

describe("a leader whose fencing record is missing on the stream's leader", () => {
  it('gives up the leadership when it must write another fencing record', async () => {
    const clock = new ManualClock();
    const stream: Partial<FencedStream> = {
      publish: (subject) =>
        Promise.reject(new PublishError(subject === names.fencingRecord ? 'conflict' : 'full', '')),
      last: () => Promise.resolve(undefined),
    };
    const reason = Promise.withResolvers<string>();
    const committer = committerOf(stream as FencedStream, { clock, fenced: reason.resolve });
    committer.send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, reason.promise)).toMatch(/does not have this node's fencing record/);
  });
});

it('reports an unknown outcome for the entries in flight when the journal closes', () => {
  const [arenas, clock] = [new Arenas(), new ManualClock()];
  const recent = new RecentBytes(0, arenas);
  const writer = new Writer({
    recent,
    arenas,
    clock,
    extentBytes: EXTENT_BYTES,
    payloadBytesMax: 1 << 20,
    nextExtent: 0,
    logEnd: 0,
  });
  const committer = committerOf(
    { ...silentStream(), publish: () => Promise.withResolvers<number>().promise },
    { clock },
  );
  const losses: unknown[] = [];
  writer.start(
    { committed: () => undefined, lost: (from, { errorCode }) => void losses.push([from, errorCode]) },
    committer,
  );
  writer.append(new Uint8Array(100), true);
  writer.closing();
  committer.close();
  writer.closed();
  expect(losses).toEqual([[0, 'outcome-unknown']]);
});

it.each([
  { mayDelay: false, delayMs: 10 },
  { mayDelay: true, delayMs: 100 },
])('holds an unsynced entry for $delayMs ms if mayDelay is $mayDelay', ({ mayDelay, delayMs }) => {
  const clock = new ManualClock();
  const arenas = new Arenas();
  const recent = new RecentBytes(0, arenas);
  const sizes = { extentBytes: EXTENT_BYTES, payloadBytesMax: 1 << 20 };
  const writer = new Writer({ recent, arenas, clock, ...sizes, nextExtent: 0, logEnd: 0 });
  const committer = committerOf(
    { ...silentStream(), publish: () => Promise.withResolvers<number>().promise },
    { clock },
  );
  writer.start({ committed: () => undefined, lost: () => undefined, mayDelay: () => mayDelay }, committer);
  writer.append(new Uint8Array(100), false);
  for (let ms = 1; ms < delayMs; ms++) clock.advance(1);
  expect(committer.inFlight).toBe(0);
  clock.advance(1);
  expect(committer.inFlight).toBe(1);
});
