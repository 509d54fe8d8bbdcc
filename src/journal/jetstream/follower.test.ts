import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { ENTRY_HEADER_BYTES, type Journal } from '../../core/ports/journal.ts';
import { finish, turn } from '../../../test/support/harness/finish.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { openJetStreamJournal, type JetStreamJournalOptions } from './index.ts';
import { journalNames } from './names.ts';

const names = journalNames('sim', 0);
const EXTENT_BYTES = 4096;

function entry(text: string): Uint8Array {
  return Buffer.concat([Buffer.alloc(ENTRY_HEADER_BYTES), Buffer.from(text)]);
}

/** Opens several nodes on one pair of streams. */
class Rig {
  readonly clock = new ManualClock();
  readonly followers: Journal[] = [];
  /** The reasons why leaders with epoch 2 or later were fenced. */
  readonly fenced: string[] = [];
  readonly log = new SimulatedStream();
  readonly #checkpoints = new SimulatedStream();
  /** Time that has passed within turns of the event loop. */
  workedMs = 0;

  open(leaderEpoch: JetStreamJournalOptions['leaderEpoch']): {
    readonly journal: Promise<Journal>;
    sever(isSevered: boolean): void;
  } {
    const connect = (stream: SimulatedStream): SimulatedConnection =>
      new SimulatedConnection({ stream, clock: this.clock, random: randomFrom(1) });
    const [stream, checkpoints] = [connect(this.log), connect(this.#checkpoints)];
    const journal = openJetStreamJournal({
      stream,
      checkpoints,
      names,
      leaderEpoch,
      extentBytes: EXTENT_BYTES,
      clock: this.clock,
      monotonicMs: () => this.clock.now() + this.workedMs,
      log: silentLog,
      onFenced: (reason) => {
        if (typeof leaderEpoch === 'number' && leaderEpoch > 1) this.fenced.push(reason);
      },
    });
    return { journal, sever: (isSevered) => (stream.isSevered = checkpoints.isSevered = isSevered) };
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return finish(this.clock, work);
  }

  async pass(ms: number): Promise<void> {
    for (let i = 0; i < ms; i++) await turn(this.clock);
  }

  /** Opens the journal as the leader with this epoch, and replays it. */
  async lead(leaderEpoch: number): Promise<Leader> {
    const opened = this.open(leaderEpoch);
    const journal = await this.finish(opened.journal);
    const texts = await this.finish(replayed(journal));
    journal.start({ committed: () => undefined, lost: () => undefined });
    return { journal, texts, sever: (isSevered) => opened.sever(isSevered) };
  }

  checkpoint(journal: Journal, texts: readonly string[]): Promise<void> {
    return this.finish(journal.writeCheckpoint(journal.position, [Buffer.from(JSON.stringify(texts))]));
  }

  async append(journal: Journal, texts: readonly string[]): Promise<void> {
    for (const text of texts) {
      journal.append(entry(text.padEnd(900, '.')), true);
      await this.finish(journal.flush());
    }
  }
}

interface Leader {
  readonly journal: Journal;
  readonly texts: readonly string[];
  readonly sever: (isSevered: boolean) => void;
}

/** Returns the texts in the newest checkpoint, followed by those of the entries after it. */
async function replayed(journal: Journal): Promise<string[]> {
  const checkpoint = await journal.checkpoint();
  const texts =
    checkpoint === undefined ? [] : (JSON.parse(Buffer.from(checkpoint.data).toString()) as string[]);
  await journal.replay(checkpoint?.position ?? 0, (_position, payload) => {
    texts.push(Buffer.from(payload).toString().replace(/\.+$/, ''));
  });
  return texts;
}

const numbered = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => `entry ${from + i}`);

it('stops a follower at an entry that it cannot apply, instead of skipping the entry', async () => {
  const rig = new Rig();
  const { journal } = await rig.lead(1);
  const follower = await rig.finish(rig.open(Promise.withResolvers<number>().promise).journal);
  let failure: unknown;
  follower
    .replay(0, (_position, payload) => {
      if (Buffer.from(payload).toString().startsWith('unknown')) throw new RangeError('Unknown record');
    })
    .catch((error: unknown) => (failure = error));
  await rig.append(journal, ['unknown', ...Array.from({ length: 10 }, () => 'known')]);
  await rig.pass(1_000);
  expect(failure).toEqual(new RangeError('Unknown record'));
});

it('lets the other partitions of its node run while a new leader replays', async () => {
  const rig = new Rig();
  await rig.append((await rig.lead(1)).journal, numbered(0, 100));
  const journal = await rig.finish(rig.open(2).journal);
  await rig.finish(journal.checkpoint());
  const counts: number[] = [];
  let inThisTurn = 0;
  const visitSlowly = () => {
    rig.workedMs += 10;
    counts.push(++inThisTurn);
    setImmediate(() => (inThisTurn = 0));
  };
  await rig.finish(journal.replay(0, visitSlowly));
  expect(counts).toHaveLength(100);
  expect(Math.max(...counts)).toBe(1);
});

describe('successive leaders of the journal', () => {
  it('keep only the fencing records that a checkpoint still needs', async () => {
    const rig = new Rig();
    let texts: string[] = [];
    for (let epoch = 1; epoch <= 6; epoch++) {
      const { journal, texts: found } = await rig.lead(epoch);
      expect(found).toEqual(texts);
      await rig.append(journal, numbered(texts.length, texts.length + 2));
      texts = numbered(0, texts.length + 2);
      await rig.checkpoint(journal, texts);
      await rig.finish(journal.close());
    }
    // One for each of the two newest checkpoints.
    expect(rig.log.messages.filter(({ subject }) => subject === names.fencingRecord)).toHaveLength(2);
  });
});

describe('two leaders with the same epoch, after the NATS bucket lost its newest revision', () => {
  it('are ordered by their fencing records, so the earlier one can confirm nothing', async () => {
    const rig = new Rig();
    const first = await rig.lead(7);
    await rig.append(first.journal, numbered(0, 5));
    const second = await rig.lead(7);
    expect(second.texts).toEqual(numbered(0, 5));
    await expect(rig.append(first.journal, ['late'])).rejects.toMatchObject({ kind: 'unavailable' });
    await expect(rig.checkpoint(first.journal, [])).rejects.toMatchObject({ kind: 'unavailable' });
    expect(rig.fenced).toEqual([expect.stringContaining("another leader's fencing record")]);
    await rig.append(second.journal, numbered(5, 8));
    await rig.checkpoint(second.journal, numbered(0, 8));
    expect((await rig.lead(7)).texts).toEqual(numbered(0, 8));
  });
});

describe('two leaders whose fencing records are accepted at once', () => {
  it('are reduced to one before either serves', async () => {
    const rig = new Rig();
    const { journal } = await rig.lead(1);
    await rig.append(journal, numbered(0, 5));
    const [first, second] = [rig.open(2), rig.open(2)];
    const [early, late] = [await rig.finish(first.journal), await rig.finish(second.journal)];
    const replays = [replayed(early), replayed(late)];
    for (const replay of replays) replay.catch(() => undefined);
    const records = rig.log.messages.filter(({ subject }) => subject === names.fencingRecord);
    expect(records).toHaveLength(3);
    const ends = await rig.finish(Promise.allSettled(replays));
    expect(ends.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    const refused = ends.find((end) => end.status === 'rejected');
    expect(refused?.reason).toMatchObject({ kind: 'unavailable' });
  });
});

describe('a follower of the journal', () => {
  /**
   * Sets up a leader that writes ten entries, and a follower that reads them and is disconnected while `afterCut` runs.
   */
  async function cutOff(afterCut: (rig: Rig, leader: Journal, sever: Leader['sever']) => Promise<void>) {
    const rig = new Rig();
    const { journal: leader, sever } = await rig.lead(1);
    await rig.append(leader, numbered(0, 10));
    const leaderEpoch = Promise.withResolvers<number>();
    const follower = rig.open(leaderEpoch.promise);
    const journal = await rig.finish(follower.journal);
    rig.followers.push(journal);
    const replay = replayed(journal);
    replay.catch(() => undefined);
    await rig.pass(300);
    follower.sever(true);
    await afterCut(rig, leader, sever);
    follower.sever(false);
    return { rig, replay, leaderEpoch };
  }

  it('catches up on the entries that it missed when it takes over', async () => {
    const { rig, replay, leaderEpoch } = await cutOff((at, leader) => at.append(leader, numbered(10, 30)));
    leaderEpoch.resolve(2);
    expect(await rig.finish(replay)).toEqual(numbered(0, 30));
  });

  it("does not fence the node's next journal after it was closed", async () => {
    const { rig, replay, leaderEpoch } = await cutOff((at, leader) => at.append(leader, numbered(10, 12)));
    const given = rig.followers.at(-1) as Journal;
    const closed = given.close();
    const { journal, texts } = await rig.lead(2);
    leaderEpoch.resolve(2);
    await rig.pass(500);
    await rig.append(journal, numbered(12, 20));
    expect(texts).toEqual(numbered(0, 12));
    expect(rig.fenced).toEqual([]);
    await expect(rig.finish(replay)).rejects.toMatchObject({ kind: 'draining' });
    await rig.finish(closed);
  });

  it('must start again if a fencing record that it missed was purged', async () => {
    const { rig, replay, leaderEpoch } = await cutOff(async (at, leader) => {
      await at.finish(leader.close());
      let texts = numbered(0, 10);
      for (const epoch of [2, 3, 4]) {
        const next = await at.lead(epoch);
        expect(next.texts).toEqual(texts);
        // This checkpoint has the position that the follower has reached.
        if (epoch === 2) await at.checkpoint(next.journal, texts);
        await at.append(next.journal, numbered(texts.length, texts.length + 5));
        texts = numbered(0, texts.length + 5);
        if (epoch > 2) await at.checkpoint(next.journal, texts);
        await at.finish(next.journal.close());
      }
    });
    leaderEpoch.resolve(5);
    await expect(rig.finish(replay)).rejects.toMatchObject({ kind: 'unavailable' });
    expect((await rig.lead(6)).texts).toEqual(numbered(0, 25));
  });

  it.each([
    ['as the leader', false],
    ['still following', false],
    ['as the leader', true],
    ['still following', true],
  ])(
    'must start again if entries that it missed were purged (%s; the leader wrote a new fencing record: %s)',
    async (when, hasNewRecord) => {
      const { rig, replay, leaderEpoch } = await cutOff(async (at, leader, sever) => {
        await at.append(leader, numbered(10, 20));
        for (const to of [20, 25]) {
          await at.append(leader, numbered(20, to));
          await at.checkpoint(leader, numbered(0, to));
        }
        leader.discard(leader.extents().slice(0, 4));
        await at.pass(100);
        if (hasNewRecord) {
          sever(true);
          await expect(at.append(leader, ['lost'])).rejects.toMatchObject({ kind: 'unavailable' });
          sever(false);
          await at.pass(1000);
        }
        await at.append(leader, numbered(25, 30));
        await at.pass(100);
      });
      if (when === 'as the leader') leaderEpoch.resolve(2);
      await expect(rig.finish(replay)).rejects.toMatchObject({ kind: 'unavailable' });
      leaderEpoch.resolve(2);
      // Let the follower write its fencing record first, if it still does. Otherwise the servers could accept both at
      // once.
      await rig.pass(100);
      expect((await rig.lead(3)).texts).toEqual(numbered(0, 30));
    },
  );
});

describe('a follower whose NATS server lacks the only fencing record', () => {
  it('opens the journal without waiting for the leadership', async () => {
    const rig = new Rig();
    await rig.append((await rig.lead(1)).journal, ['a']);
    vi.spyOn(SimulatedConnection.prototype, 'mayDiffer', 'get').mockReturnValue(true);
    vi.spyOn(SimulatedConnection.prototype, 'last').mockResolvedValue(undefined);
    const opened = vi.fn();
    const opening = rig.open(Promise.withResolvers<number>().promise).journal;
    void opening.then(opened);
    await rig.pass(5_000);
    expect(opened).toHaveBeenCalledOnce();
    expect((await opening).extentBytes).toBe(EXTENT_BYTES);
  });
});
