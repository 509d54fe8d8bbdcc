import { describe, expect, it } from 'vitest';
import { finish, turn } from '../../../test/support/finish.js';
import { ManualClock, SystemClock } from '../../base/clock.js';
import { deferred } from '../../base/deferred.js';
import { silentLog } from '../../base/log.js';
import { Arenas } from '../recent/arenas.js';
import { RecentBytes } from '../recent/recent-bytes.js';
import { Batch } from './batch.js';
import type { CommitterParts } from './committer-parts.js';
import { Committer } from './committer.js';
import { GroupKind, readGroup } from './group.js';
import { LogReader } from './log-reader.js';
import { markMessage } from './marks.js';
import { journalNames } from './names.js';
import { PublishError, type FencedStream, type StoredMessage } from './stream.js';

const EXTENT_BYTES = 1 << 20;
const names = journalNames('x', 0);

/** Of a hundred bytes. */
function batchOf(start: number, kind: GroupKind): Batch {
  const recent = new RecentBytes(0, new Arenas());
  recent.add(start, new Uint8Array(100));
  const batch = new Batch({ start, prev: start, subject: 0, kind }, recent);
  batch.end += 100;
  return batch;
}

/** Of the first owner of an empty log. */
function committerOf(stream: FencedStream, parts: Partial<CommitterParts>): Committer {
  const { clock = new SystemClock() } = parts;
  const unheard = (): void => undefined;
  return new Committer({
    ...{ stream, names, extentBytes: EXTENT_BYTES, claim: 1, giveUpMs: 10_000, epoch: 1, logEnd: 0 },
    ...{ clock, monotonicMs: () => clock.now(), log: silentLog },
    ...{
      stored: unheard,
      committed: unheard,
      failed: unheard,
      roomCame: unheard,
      resumed: unheard,
      deposed: unheard,
    },
    ...parts,
  });
}

/** Stores what is published, answers nothing, and then holds the mark of another writer. */
function silentStream(): FencedStream {
  const stored: StoredMessage[] = [{ seq: 1, subject: names.mark, payload: new Uint8Array() }];
  const stream: Partial<FencedStream> = {
    publish: (subject, payload) => {
      stored.push({ seq: stored.length + 1, subject, payload });
      const payloadOfMark = markMessage({ extentBytes: EXTENT_BYTES, claim: 2, before: 1 });
      stored.push({ seq: stored.length + 1, subject: names.mark, payload: payloadOfMark });
      return Promise.reject(new PublishError('unknown', 'no answer'));
    },
    next: (seq) => Promise.resolve(stored[seq - 1]),
    lastSeq: () => Promise.resolve(stored.length),
  };
  return stream as FencedStream;
}

/** Sends one batch to it; resolves, when the committer has failed, with everything that was heard. */
function deposed(committed: (heard: string[], below: number) => void): Promise<readonly string[]> {
  const heard: string[] = [];
  return new Promise((resolve) => {
    const committer = committerOf(silentStream(), {
      log: { ...silentLog, error: (message) => heard.push(message) },
      stored: () => heard.push('stored'),
      committed: (below) => committed(heard, below),
      failed: () => {
        heard.push('failed');
        setImmediate(resolve, heard);
      },
      deposed: () => heard.push('deposed'),
    });
    committer.send(batchOf(0, GroupKind.entries));
  });
}

describe('an owner that is deposed before it had its answer', () => {
  it('tells of what it finds in front of the other mark: it is in the log', async () => {
    const heard = await deposed((told, below) => told.push(`committed ${below}`));
    expect(heard).toEqual(['stored', 'committed 100', 'deposed', 'failed']);
  });

  it('stops, whatever comes of what it tells, and does not hide that', async () => {
    const heard = await deposed(() => {
      throw new Error('of the program');
    });
    const told = 'Internal error while resolving unconfirmed journal commits';
    expect(heard).toEqual(['stored', 'deposed', 'failed', told]);
  });
});

/** Stores what is published in order; the first answer is lost, and nothing is shown until something was stored behind it once more. */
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
  it('is whole for whoever reads the log', async () => {
    const clock = new ManualClock();
    const mark = markMessage({ extentBytes: EXTENT_BYTES, claim: 1, before: 0 });
    const stored: StoredMessage[] = [{ seq: 1, subject: names.mark, payload: mark }];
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

describe('an owner', () => {
  it('says with each message how far it has confirmed the log', async () => {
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

  it("does not count a message that the leader alone has, in the place of its successor's mark", async () => {
    const clock = new ManualClock();
    const mark = markMessage({ extentBytes: EXTENT_BYTES, claim: 2, before: 1 });
    let sent: StoredMessage | undefined;
    const stream: Partial<FencedStream> = {
      mayDiffer: true,
      publish: (subject, payload) => {
        sent = { seq: 2, subject, payload };
        return Promise.reject(new PublishError('unknown', 'no answer'));
      },
      lastSeq: () => Promise.resolve(2),
      next: () => Promise.resolve(sent),
      get: () => Promise.resolve({ seq: 2, subject: names.mark, payload: mark }),
    };
    const end = deferred<string>();
    const heard = { stored: () => end.resolve('stored'), deposed: () => end.resolve('deposed') };
    committerOf(stream as FencedStream, { clock, ...heard }).send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, end.promise)).toBe('deposed');
  });
});

describe('an owner that was paused for long', () => {
  it("does not count its message behind a gap, where its successor's mark has been removed", async () => {
    const clock = new ManualClock();
    let stored: StoredMessage | undefined;
    const stream: Partial<FencedStream> = {
      publish: (subject, payload) => Promise.resolve((stored = { seq: 3, subject, payload }).seq),
      lastSeq: () => Promise.resolve(3),
      next: () => Promise.resolve(stored),
    };
    const end = deferred<string>();
    const heard = { stored: () => end.resolve('stored'), deposed: () => end.resolve('deposed') };
    committerOf(stream as FencedStream, { clock, ...heard }).send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, end.promise)).toBe('deposed');
  });
});

describe('an owner whose mark the leader lacks', () => {
  it('makes way for a new one when it has to write another', async () => {
    const clock = new ManualClock();
    const stream: Partial<FencedStream> = {
      publish: (subject) =>
        Promise.reject(new PublishError(subject === names.mark ? 'conflict' : 'full', '')),
      last: () => Promise.resolve(undefined),
    };
    const reason = deferred<string>();
    const committer = committerOf(stream as FencedStream, { clock, deposed: reason.resolve });
    committer.send(batchOf(0, GroupKind.entries));
    expect(await finish(clock, reason.promise)).toMatch(/does not have this node's fencing record/);
  });
});
