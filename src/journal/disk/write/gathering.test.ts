import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.js';
import { Arenas } from '../../recent/arenas.js';
import { RecentBytes } from '../../recent/recent-bytes.js';
import { DATA } from '../entry.js';
import type { Segment } from '../segments.js';
import { Batch } from './batch.js';
import { BatchQueue } from './batch-queue.js';
import type { Committer } from './committer.js';
import { GATHER_MS } from './gathering.js';

/** A queue whose writes end when the test says so. */
class Rig {
  /** The callers of each write that has begun. */
  readonly writes: number[] = [];
  readonly committer = { busy: false, hurried: false, hasRoom: true, pump: () => this.#pump() };
  readonly queue = new BatchQueue({
    committer: this.committer as unknown as Committer,
    clock: new ManualClock(),
    onTickEnded: () => undefined,
  });

  #pump(): void {
    const batch = this.queue.peek(this.committer.busy);
    if (batch === undefined) return;
    this.queue.take(batch);
    this.committer.busy = true;
    this.writes.push(batch.callers);
  }

  /** Appends entries in one tick. */
  send(count = 1, synced = true): void {
    for (let i = 0; i < count; i++) {
      const batch = (this.queue.open ??= new Batch({} as Segment, 0, new RecentBytes(0, new Arenas())));
      batch.add(new Uint8Array(100), DATA);
      this.queue.added(batch, 100, synced);
    }
    vi.advanceTimersByTime(0);
  }

  commit(): void {
    this.committer.busy = false;
    this.queue.committed(() => undefined);
    vi.advanceTimersByTime(0);
  }
}

let rig: Rig;

beforeEach(() => {
  vi.useFakeTimers();
  rig = new Rig();
});

afterEach(() => vi.useRealTimers());

it('never keeps a single caller waiting, whatever unsynced entries it causes', () => {
  for (let round = 1; round <= 5; round++) {
    rig.send(3, false);
    rig.send();
    expect(rig.writes).toHaveLength(round);
    rig.commit();
  }
});

it('waits for the callers that the last commit answered, and no longer', () => {
  rig.send(2);
  rig.send();
  rig.commit();
  rig.send();
  expect([rig.writes, vi.getTimerCount()]).toEqual([[2], 1]);
  rig.send();
  expect([rig.writes, vi.getTimerCount()]).toEqual([[2, 3], 0]);
});

it('goes on without the callers that stay away', () => {
  rig.send(3);
  rig.commit();
  rig.send();
  vi.advanceTimersByTime(GATHER_MS - 1);
  expect(rig.writes).toEqual([3]);
  vi.runAllTimers();
  expect(rig.writes).toEqual([3, 1]);
});

it('does not wait when the last commit is long past, or for a flush', () => {
  rig.send(3);
  rig.commit();
  vi.advanceTimersByTime(GATHER_MS);
  rig.send(2);
  rig.commit();
  rig.committer.hurried = true;
  rig.send();
  expect(rig.writes).toEqual([3, 2, 1]);
});

it('rarely waits for a client whose bursts vary, and which sends nothing until it is answered', () => {
  let waits = 0;
  for (let round = 0; round < 1000; round++) {
    rig.send(round % 2 === 0 ? 5 : 2);
    if (!rig.committer.busy) waits++;
    vi.runAllTimers();
    rig.commit();
  }
  expect(waits).toBeGreaterThan(0);
  expect(waits).toBeLessThan(25);
});
