import { beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { ENTRY_HEADER_BYTES, type Journal } from '../../core/ports/journal.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { openJetStreamJournal } from './index.ts';
import { journalNames } from './names.ts';

const MIN_FREE_BYTES = 1000;
const GIVE_UP_MS = 500;
/** The journal polls the free space at least once in this time. */
const SPACE_MS = 6_000;

describe('the resource alarm of the JetStream journal', () => {
  const log = new SimulatedStream();
  let clock: ManualClock;
  let stream: SimulatedConnection;
  let journal: Journal;
  let freeBytes: number | undefined;
  let told = 0;

  async function pass(ms: number): Promise<void> {
    for (let i = 0; i < ms; i++) {
      clock.advance(1);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async function finish<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const watched = work.finally(() => (state.isDone = true));
    watched.catch(() => undefined);
    while (!state.isDone) await pass(1);
    return watched;
  }

  const append = (): number => journal.append(Buffer.alloc(ENTRY_HEADER_BYTES + 100), true);

  async function open(leaderEpoch: number): Promise<Journal> {
    const connect = (to: SimulatedStream): SimulatedConnection =>
      new SimulatedConnection({ stream: to, clock, random: randomFrom(1) });
    stream = connect(log);
    stream.freeBytes = () => Promise.resolve(freeBytes as undefined);
    const opened = await finish(
      openJetStreamJournal({
        stream,
        checkpoints: connect(new SimulatedStream()),
        names: journalNames('sim', 0),
        leaderEpoch,
        minFreeBytes: MIN_FREE_BYTES,
        giveUpMs: GIVE_UP_MS,
        clock,
        monotonicMs: () => clock.now(),
        log: silentLog,
      }),
    );
    await finish(opened.replay(0, () => undefined));
    opened.start({
      committed: () => undefined,
      lost: () => undefined,
      lacksSpace: () => {
        told += 1;
      },
    });
    return opened;
  }

  beforeEach(async () => {
    clock = new ManualClock();
    freeBytes = undefined;
    journal = await open(1);
  });

  it('is off while NATS answers', async () => {
    append();
    await finish(journal.flush());
    expect(journal.resourceAlarm).toBeUndefined();
  });

  it('is raised while NATS does not answer', async () => {
    stream.isSevered = true;
    append();
    await pass(GIVE_UP_MS * 2);
    expect(journal.resourceAlarm).toBe('NATS is not responding');
    stream.isSevered = false;
    await pass(1000);
    expect(journal.resourceAlarm).toBeUndefined();
  });

  it('is raised when more than 64 MiB are uncommitted', () => {
    stream.isSevered = true;
    const entry = Buffer.alloc(1 << 20);
    for (let i = 0; i <= 64; i++) journal.append(entry, true);
    expect(journal.resourceAlarm).toBe('NATS cannot keep up with writes');
  });

  it('is raised when the stream is nearly full, and when it is full', async () => {
    freeBytes = MIN_FREE_BYTES - 1;
    await pass(SPACE_MS);
    expect(journal.resourceAlarm).toBe(
      "the journal's NATS stream is nearly full (see NATS_MAX_BYTES and the NATS account's max_file)",
    );
    stream.failNext = true;
    append();
    await pass(20);
    expect(journal.resourceAlarm).toBe(
      "the journal's NATS stream is full (see NATS_MAX_BYTES and the NATS account's max_file)",
    );
    freeBytes = MIN_FREE_BYTES;
    await pass(SPACE_MS);
    expect(journal.resourceAlarm).toBeUndefined();
  });

  it('counts the bytes written since the last poll of the free space', async () => {
    freeBytes = MIN_FREE_BYTES + 500;
    await pass(SPACE_MS);
    expect(journal.resourceAlarm).toBeUndefined();
    for (let i = 0; i < 5; i++) append();
    await finish(journal.flush());
    expect(journal.resourceAlarm).toBe(
      "the journal's NATS stream is nearly full (see NATS_MAX_BYTES and the NATS account's max_file)",
    );
  });

  it('is raised at the start if space is low, and the listener is told at each poll', async () => {
    freeBytes = MIN_FREE_BYTES - 1;
    journal = await open(1);
    await pass(1);
    expect(journal.resourceAlarm).toBe(
      "the journal's NATS stream is nearly full (see NATS_MAX_BYTES and the NATS account's max_file)",
    );
    const before = told;
    await pass(SPACE_MS);
    expect(told).toBeGreaterThan(before);
  });

  it('is raised when another leader has taken over', async () => {
    const [first, before] = [journal, stream];
    await open(2);
    journal = first;
    append();
    await pass(GIVE_UP_MS);
    expect(before).not.toBe(stream);
    expect(first.resourceAlarm).toBe('this node is no longer the leader');
  });
});
