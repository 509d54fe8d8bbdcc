import { beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import { Arenas } from '../../recent/arenas.ts';
import { RecentBytes } from '../../recent/recent-bytes.ts';
import { DATA } from '../entry.ts';
import type { Segment } from '../segments.ts';
import { Batch } from './batch.ts';
import { BatchQueue } from './batch-queue.ts';
import type { Committer } from './committer.ts';
import { GATHER_MS } from './gathering.ts';

/** A queue whose writes end when the test says so. */
class Rig {
  /** The callers of each write that has begun. */
  readonly writes: number[] = [];
  readonly committer = { busy: false, hurried: false, hasRoom: true, pump: () => this.#pump() };
  readonly clock = new ManualClock();
  readonly queue = new BatchQueue({
    committer: this.committer as unknown as Committer,
    clock: new ManualClock(),
    gatherClock: this.clock,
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
  async send(count = 1, synced = true): Promise<void> {
    for (let i = 0; i < count; i++) {
      const batch = (this.queue.open ??= new Batch({} as Segment, 0, new RecentBytes(0, new Arenas())));
      batch.add(new Uint8Array(100), DATA);
      this.queue.added(batch, 100, synced);
    }
    await nextTurn();
  }

  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await nextTurn();
  }

  async commit(): Promise<void> {
    this.committer.busy = false;
    this.queue.committed(() => undefined);
    await nextTurn();
  }
}

let rig: Rig;

beforeEach(() => {
  rig = new Rig();
});

it('never keeps a single caller waiting, whatever unsynced entries it causes', async () => {
  for (let round = 1; round <= 5; round++) {
    await rig.send(3, false);
    await rig.send();
    expect(rig.writes).toHaveLength(round);
    await rig.commit();
  }
});

it('waits for the callers that the last commit answered, and no longer', async () => {
  await rig.send(2);
  await rig.send();
  await rig.commit();
  await rig.send();
  expect(rig.writes).toEqual([2]);
  await rig.send();
  expect(rig.writes).toEqual([2, 3]);
});

it('goes on without the callers that stay away', async () => {
  await rig.send(3);
  await rig.commit();
  await rig.send();
  await rig.pass(GATHER_MS - 1);
  expect(rig.writes).toEqual([3]);
  await rig.pass(1);
  expect(rig.writes).toEqual([3, 1]);
});

it('does not wait when the last commit is long past, or for a flush', async () => {
  await rig.send(3);
  await rig.commit();
  await rig.pass(GATHER_MS);
  await rig.send(2);
  await rig.commit();
  rig.committer.hurried = true;
  await rig.send();
  expect(rig.writes).toEqual([3, 2, 1]);
});

it('rarely waits for a client whose bursts vary, and which sends nothing until it is answered', async () => {
  let waits = 0;
  for (let round = 0; round < 1000; round++) {
    await rig.send(round % 2 === 0 ? 5 : 2);
    if (!rig.committer.busy) waits++;
    await rig.pass(GATHER_MS);
    await rig.commit();
  }
  expect(waits).toBeGreaterThan(0);
  expect(waits).toBeLessThan(25);
});
