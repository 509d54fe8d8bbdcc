import { describe, expect, it } from 'vitest';
import { SeededIds } from '../../src/base/ids.ts';
import { silentLog } from '../../src/base/log.ts';
import { ForwardedConnections } from '../../src/cluster/connections.ts';
import type { BusStream } from '../../src/cluster/contract.ts';
import { LocalCoordinator } from '../support/cluster/local-coordinator.ts';
import { openNatsBus } from '../../src/cluster/nats/bus.ts';
import { BrokerError } from '../../src/core/errors.ts';
import { randomFrom, type Random } from '../support/harness/random.ts';
import { SimulatedSubjects } from '../support/simulated/subjects.ts';
import { ProcessClock, SimulatedTime } from '../support/simulated/time.ts';
import { scaled } from '../support/harness/switches.ts';

const SEEDS = scaled(100);
const MIB = 1 << 20;
const BYTES = Buffer.from(new SeededIds(1).bytes(2 * MIB));
const PIECE_BYTES_MAX = 128 << 10;
const TROUBLE_MS = 8_000;
const OVER_MS = 120_000;

/**
 * Runs the product's bus and connection forwarding between two nodes on a simulated NATS. Both ends of a connection
 * write the same bytes.
 */
class Forwarding {
  readonly time = new SimulatedTime();
  readonly random: Random;
  readonly nats: SimulatedSubjects;
  /** How each end of a connection ended: `whole`, `broken`, or the text of an unexpected error. */
  readonly endings: string[] = [];
  #running = 0;

  constructor(seed: number) {
    this.random = randomFrom(seed);
    this.nats = new SimulatedSubjects(this.time, this.random, 1 + this.random.below(200));
  }

  /** Opens one connection for each length. */
  async run(lengths: readonly number[]): Promise<void> {
    const connected = this.#connect(lengths);
    while (this.time.now < OVER_MS && (this.#running > 0 || this.endings.length === 0)) {
      this.time.step(OVER_MS);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await connected;
    if (this.#running > 0) this.endings.push('an end waits for ever');
  }

  async #connect(lengths: readonly number[]): Promise<void> {
    const [leader, other] = await Promise.all([this.#node('leader'), this.#node('other')]);
    leader.serve(({ remotePort }, stream) => this.#follow(this.#talk(stream, lengths[remotePort] ?? 0)));
    for (const [remotePort, length] of lengths.entries()) {
      const head = {
        listener: 'amqp',
        remoteAddress: '',
        remotePort,
        localAddress: '',
        localPort: 0,
        secure: false,
      };
      void this.#follow(other.open(head, 3_000).then((stream) => this.#talk(stream as BusStream, length)));
    }
  }

  async #node(id: string): Promise<ForwardedConnections> {
    const coordinator = new LocalCoordinator({ id });
    coordinator.leaderOf = () => Promise.resolve({ id: 'leader' });
    const parts = { coordinator, clock: new ProcessClock(this.time), log: silentLog };
    const bus = await openNatsBus({ ...parts, subjects: this.nats.connect(), prefix: 'sim' });
    return new ForwardedConnections({ ...parts, bus, leadershipName: 'all' });
  }

  async #follow(end: Promise<void>): Promise<void> {
    this.#running++;
    const isRetryable = (error: unknown) => error instanceof BrokerError && error.kind === 'unavailable';
    this.endings.push(
      await end.then(
        () => 'whole',
        (error: unknown) => (isRetryable(error) ? 'broken' : String(error)),
      ),
    );
    this.#running--;
  }

  async #talk(stream: BusStream, length: number): Promise<void> {
    for (const half of await Promise.allSettled([this.#read(stream, length), this.#write(stream, length)]))
      if (half.status === 'rejected') throw half.reason;
  }

  async #write(stream: BusStream, length: number): Promise<void> {
    for (let at = 0; at < length;) {
      const end = Math.min(length, at + 1 + this.random.below(PIECE_BYTES_MAX));
      await stream.write(BYTES.subarray(at, end));
      at = end;
      await this.#pauseSometimes();
    }
    stream.end();
  }

  async #read(stream: BusStream, length: number): Promise<void> {
    let at = 0;
    for (let chunk = await stream.read(); chunk !== undefined; chunk = await stream.read()) {
      if (!BYTES.subarray(at, at + chunk.length).equals(chunk)) throw new Error(`other bytes at ${at}`);
      at += chunk.length;
      await this.#pauseSometimes();
    }
    if (at !== length) throw new Error(`a clean end after ${at} of ${length} bytes`);
  }

  async #pauseSometimes(): Promise<void> {
    if (this.random.chance(0.05))
      await new Promise<void>((resolve) => this.time.after(this.random.below(1_500), resolve));
  }
}

async function endingsOf(seed: number, lost: number): Promise<readonly string[]> {
  const world = new Forwarding(seed);
  world.nats.lost = lost;
  world.time.after(TROUBLE_MS, () => (world.nats.lost = 0));
  await world.run([0, 100, 200_000, 2 * MIB, 2 * MIB, 2 * MIB].map((most) => world.random.below(most)));
  return world.endings;
}

describe('forwarded connections', () => {
  it('deliver all bytes however slow NATS is', async () => {
    for (let seed = 1; seed <= SEEDS; seed++)
      expect(new Set(await endingsOf(seed, 0)), `seed ${seed}`).toEqual(new Set(['whole']));
  });

  it('deliver all bytes or break when NATS loses messages, without gaps, early ends or hangs', async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      for (const ending of await endingsOf(seed, seed % 2 === 0 ? 0.01 : 0.1)) {
        expect(['whole', 'broken'], `seed ${seed}`).toContain(ending);
        seen.add(ending);
      }
    }
    expect(seen.size).toBe(2);
  });

  it('keep less than 3 MiB pending in NATS, however many there are', async () => {
    const world = new Forwarding(1);
    await world.run(new Array<number>(100).fill(MIB));
    expect(new Set(world.endings)).toEqual(new Set(['whole']));
    expect(world.nats.pendingBytesMax).toBeLessThan(3 * MIB);
  });
});

it("a write within a stream's credit is accepted at once when the window is full, and is sent when the bus closes", async () => {
  const time = new SimulatedTime();
  const nats = new SimulatedSubjects(time, randomFrom(1), 50);
  const parts = { clock: new ProcessClock(time), log: silentLog, prefix: 'sim' };
  const bus = (id: string) =>
    openNatsBus({ ...parts, coordinator: new LocalCoordinator({ id }), subjects: nats.connect() });
  const heard: string[] = [];
  const waitedMs = (async () => {
    const [near, far] = [await bus('near'), await bus('far')];
    far.serve('s', {
      stream: async (_from, stream) => {
        const chunk = Buffer.from((await stream.read()) ?? []);
        if ((await stream.read()) === undefined) heard.push(chunk.toString('latin1', 0, 4));
      },
    });
    const [bulk, last] = [await near.open({ id: 'far' }, 's'), await near.open({ id: 'far' }, 's')];
    await bulk.write(Buffer.alloc(MIB / 2, 'bulk'));
    const [words, before] = [Buffer.from('last'), time.now];
    await last.write(words);
    words.fill(0);
    const waited = time.now - before;
    await near.close();
    nats.lost = 1;
    return waited;
  })();
  while (time.step(TROUBLE_MS)) await new Promise((resolve) => setImmediate(resolve));
  expect([await waitedMs, heard]).toEqual([0, ['bulk', 'last']]);
});
