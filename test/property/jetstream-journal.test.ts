import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { BrokerError } from '../../src/core/errors.ts';
import { ENTRY_HEADER_BYTES, type Journal, type Position } from '../../src/core/ports/journal.ts';
import { journalNames, openJetStreamJournal } from '../../src/journal/jetstream/index.ts';
import { finish, turn } from '../support/harness/finish.ts';
import { randomFrom, type Random } from '../support/harness/random.ts';
import { NO_FAULTS, SimulatedConnection, SimulatedStream } from '../support/simulated/stream.ts';
import { repeatAlone, scaled, seedOr } from '../support/harness/switches.ts';

const SEEDS = scaled(150);
const FIRST_SEED = seedOr(1);
/** A manual run with more seeds may take as long as it needs. */
const TIMEOUT_MS = Math.max(60_000, SEEDS * 1000);
const EXTENT_BYTES = 8192;
/** Short, so that leaders give up on writes that may still be stored. */
const GIVE_UP_MS = 120;
/** Small, so that large entries go in parts. */
const PAYLOAD_BYTES_MAX = 4096;
const OPEN_TRIES = 30;
const names = journalNames('sim', 0);

type Servers = 'sound' | 'old' | 'differing' | 'current-differing' | 'truncated' | 'silent';

/** One leader, and what its journal reported to it. */
class Leader {
  readonly appended: { readonly position: Position; readonly text: string }[] = [];
  committedBelow = 0;
  /** Positions that were reported lost, and whether something behind them was committed since. */
  readonly lost = new Set<Position>();
  readonly voided = new Set<Position>();
  fenced = false;
  replayed: [Position, string][] = [];
  journal: Journal | undefined;
  readonly connection: SimulatedConnection;
  readonly #name: string;
  readonly #clock: ManualClock;
  readonly #checkpoints: SimulatedConnection;

  constructor(name: string, connection: SimulatedConnection, clock: ManualClock) {
    this.#name = name;
    this.#checkpoints = new SimulatedConnection({
      stream: new SimulatedStream(),
      clock,
      random: randomFrom(1),
    });
    this.connection = connection;
    this.#clock = clock;
  }

  /** Like a node, tries again when the servers' answers are inconsistent or another leader's fencing record follows its own. */
  async open(leaderEpoch: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      this.replayed = [];
      try {
        await this.#open(leaderEpoch);
        return;
      } catch (error) {
        if (tries >= OPEN_TRIES || !(error instanceof BrokerError && error.kind === 'unavailable'))
          throw error;
      }
    }
  }

  async readAll(): Promise<void> {
    for (const [position, text] of this.replayed)
      expect(Buffer.from((await this.journal?.read(position, text.length)) ?? []).toString()).toBe(text);
  }

  async #open(leaderEpoch: number): Promise<void> {
    const journal = await openJetStreamJournal({
      stream: this.connection,
      checkpoints: this.#checkpoints,
      names,
      leaderEpoch,
      extentBytes: EXTENT_BYTES,
      giveUpMs: GIVE_UP_MS,
      clock: this.#clock,
      monotonicMs: () => this.#clock.now(),
      log: silentLog,
      onFenced: () => (this.fenced = true),
    });
    await journal.replay(0, (position, payload) => {
      this.replayed.push([position, Buffer.from(payload).toString()]);
    });
    journal.start({
      committed: (below) => {
        if (below > this.committedBelow) for (const position of this.lost) this.voided.add(position);
        this.committedBelow = Math.max(this.committedBelow, below);
      },
      lost: (from) => {
        for (const { position } of this.appended) if (position > from) this.lost.add(position);
      },
    });
    this.journal = journal;
  }

  append(random: Random): void {
    const size = random.chance(0.05) ? 5000 + random.below(20_000) : random.below(300);
    const text = `${this.#name}/${this.appended.length}/${'.'.repeat(size)}`;
    const entry = Buffer.alloc(ENTRY_HEADER_BYTES + text.length);
    entry.write(text, ENTRY_HEADER_BYTES);
    const position = this.journal?.append(entry, random.chance(0.7)) ?? 0;
    this.appended.push({ position, text });
  }

  /** Anything that it may have confirmed to a client must be durable. */
  confirmed(): { readonly position: Position; readonly text: string }[] {
    return this.appended.filter(({ position }) => position < this.committedBelow && !this.lost.has(position));
  }
}

/** Runs successive leaders on a bad network. The previous leader may keep writing as if it still led. */
async function run(seed: number, servers: Servers): Promise<void> {
  const random = randomFrom(seed);
  const clock = new ManualClock();
  const stream = new SimulatedStream();
  stream.isOld = servers === 'old' || servers === 'differing';
  stream.isReplicated = servers !== 'sound';
  stream.wrongShare = servers.endsWith('differing') ? 0.1 : 0;
  stream.hasSilentReplica = servers === 'silent';
  const connect = (): SimulatedConnection =>
    new SimulatedConnection({ stream, clock, random, payloadBytesMax: PAYLOAD_BYTES_MAX });
  const leaders: Leader[] = [];
  const rounds = 2 + random.below(3);
  let leaderEpoch = 0;
  for (let round = 0; round < rounds; round++) {
    const leader = new Leader(`o${round}`, connect(), clock);
    // A bucket that lost its newest revision gives the same epoch to two leaders.
    if (round === 0 || random.chance(0.6)) leaderEpoch += 1;
    await finish(clock, leader.open(leaderEpoch));
    stream.wrongOneLeads = random.chance(1 / 3);
    leaders.push(leader);
    leader.connection.faults = {
      lost: random.next() * 0.2,
      ackLost: random.next() * 0.2,
      late: random.next() * 0.2,
      full: random.chance(0.3) ? random.next() * 0.1 : 0,
      readLost: random.next() * 0.2,
    };
    const turns = 50 + random.below(300);
    for (let i = 0; i < turns; i++) {
      for (const one of leaders) if (random.chance(0.3)) one.append(random);
      await turn(clock);
    }
    if (random.chance(0.5)) leader.connection.cut();
    if (servers === 'truncated') stream.truncate(random);
  }
  for (const leader of leaders) leader.connection.faults = NO_FAULTS;
  for (let i = 0; i < 1500; i++) await turn(clock);

  const last = new Leader('last', connect(), clock);
  await finish(clock, last.open(leaderEpoch + random.below(2)));
  check(leaders, last);
  await finish(clock, last.readAll());
}

function check(leaders: readonly Leader[], last: Leader): void {
  const found = new Map(last.replayed);
  expect(found.size).toBe(last.replayed.length);
  expect(last.replayed.map(([position]) => position)).toEqual([...found.keys()].sort((a, b) => a - b));
  leaders.forEach((leader, i) => {
    for (const { position, text } of leader.confirmed()) expect(found.get(position)).toBe(text);
    // The entries that one leader's state was built on must exist for every later leader.
    for (const [position, text] of leader.replayed) expect(found.get(position)).toBe(text);
    for (const position of leader.voided) expect(found.has(position)).toBe(false);
    // In order, without one missing in between but those reported as lost.
    const mine = last.replayed.filter(([, text]) => text.startsWith(`o${i}/`)).map(([, text]) => text);
    const upTo = leader.appended.findIndex(({ text }) => text === mine.at(-1));
    const expected = leader.appended
      .slice(0, upTo + 1)
      .filter(({ position }) => !leader.voided.has(position));
    const late = expected.filter(({ text }) => !mine.includes(text));
    expect(late.every(({ position }) => leader.lost.has(position))).toBe(true);
  });
}

describe.each<[string, Servers, number]>([
  ['refuses a message that expects another sequence', 'sound', SEEDS],
  ['stores a message whatever it expects', 'old', SEEDS],
  ['has a replica with lost messages in the place of stored ones', 'differing', SEEDS],
  ['has such a replica, and refuses a message that expects another sequence', 'current-differing', SEEDS],
  ['has a replica that loses parts of its files', 'truncated', scaled(50)],
  ['has a silent replica', 'silent', scaled(15)],
])('the journal with lost, late and doubled messages, on a stream that %s', (_how, servers, seeds) => {
  it(
    `keeps what it confirmed and fences former leaders, ${seeds} seeds`,
    { timeout: TIMEOUT_MS },
    async () => {
      for (let seed = FIRST_SEED; seed < FIRST_SEED + seeds; seed++) {
        try {
          await run(seed, servers);
        } catch (error) {
          throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
        }
      }
    },
  );
});
