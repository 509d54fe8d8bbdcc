import { silentLog, type Log } from '../../src/base/log.ts';
import { journalNames, type JournalNames } from '../../src/journal/jetstream/names.ts';
import { randomFrom, type Random } from '../support/harness/random.ts';
import { SimulatedBucket } from '../support/simulated/bucket.ts';
import { SimulatedStream } from '../support/simulated/stream.ts';
import { SimulatedTime, type ClockFaults } from '../support/simulated/time.ts';
import type { BaseProcess } from './base-process.ts';
import { Violation } from './history.ts';
import { Ticks } from './ticks.ts';

const NODES = 3;
const CALL_MS = 5_000;

/** In every fourth seed, one replica returns this share of the lost messages in place of the stored ones. */
const WRONG_SHARE = 0.2;

export interface BaseWorldOptions {
  readonly seed: number;
  /** Receives a line for each event, for debugging a seed. */
  readonly tell?: ((line: string) => void) | undefined;
}

/** A machine has its own drifting clocks, and runs one process after another. */
interface Machine<Process> {
  readonly faults: ClockFaults;
  process: Process | undefined;
}

/** The streams of one partition. */
interface StoredJournal {
  readonly names: JournalNames;
  readonly log: SimulatedStream;
  readonly checkpoints: SimulatedStream;
}

/** The network between processes, with the controls that disasters use. */
interface Network {
  /** The probabilities that a message is lost, and that it is delayed. */
  lost: number;
  slow: number;
  sever(one: string, other: string): void;
  heal(): void;
}

/** Simulates machines and NATS in virtual time. The same seed always gives the same history. */
export abstract class BaseWorld<Process extends BaseProcess = BaseProcess> {
  readonly seed: number;
  readonly time = new SimulatedTime();
  readonly random: Random;
  readonly bucket = new SimulatedBucket(this.time);
  /** Stands for the streams that witness node leases. Without it, the nodes have no witnesses. */
  readonly witness: SimulatedBucket | undefined;
  /** Indexed by partition. */
  readonly journals: readonly StoredJournal[];
  readonly nodeNames = Array.from({ length: NODES }, (_, i) => `n${i}`);
  readonly machines: Machine<Process>[];
  abstract readonly network: Network;
  /** The peers from which a node can be cut off. */
  abstract readonly peerNames: readonly string[];
  isEnding = false;
  readonly #tell: ((line: string) => void) | undefined;
  #failure: Error | undefined;
  #members = 0;

  constructor(options: BaseWorldOptions, partitions: number) {
    this.seed = options.seed;
    this.#tell = options.tell;
    this.random = randomFrom(options.seed);
    this.journals = Array.from({ length: partitions }, (_, partition) => ({
      names: journalNames('sim', partition),
      log: new SimulatedStream(),
      checkpoints: new SimulatedStream(),
    }));
    for (const { log, checkpoints } of this.journals) {
      log.isOld = checkpoints.isOld = options.seed % 2 === 1;
      log.wrongShare = options.seed % 4 === 3 ? WRONG_SHARE : 0;
      log.wrongOneLeads = options.seed % 8 === 7;
      for (const stream of [log, checkpoints]) {
        stream.isReplicated = options.seed % 8 === 2;
        stream.hasSilentReplica = options.seed % 32 === 4;
      }
    }
    this.machines = this.nodeNames.map(() => ({
      faults: { wallOffsetMs: this.random.below(2000) - 1000, rate: 0.98 + this.random.next() * 0.04 },
      process: undefined,
    }));
  }

  protected abstract newProcess(name: string, faults: ClockFaults): Process;

  /** Called after every step. Throws if an invariant is violated. */
  protected abstract check(): void;

  protected newTicks(): Pick<Ticks, 'next' | 'end'> {
    return new Ticks();
  }

  start(index: number): void {
    const machine = this.machines[index] as Machine<Process>;
    machine.process = this.newProcess(this.nodeNames[index] as string, machine.faults);
  }

  /** As in the product, a member name is never reused. */
  nextMember(): number {
    this.#members += 1;
    return this.#members;
  }

  fail(error: unknown): void {
    this.#failure ??= error instanceof Error ? error : new Error(String(error));
  }

  tell(line: string): void {
    this.#tell?.(`${this.time.now} ${line}`);
  }

  logOf(name: string): Log {
    if (this.#tell === undefined) return silentLog;
    const say = (message: string, fields?: object): void =>
      this.tell(`${name}: ${message} ${JSON.stringify(fields ?? {}, withErrorTexts)}`);
    const child = (fields: object): Log => this.logOf([name, ...Object.entries(fields).flat()].join(' '));
    return { debug: say, info: say, warn: say, error: say, child };
  }

  /** Runs the simulation until `work` has settled. */
  async finish<T>(work: Promise<T>): Promise<T> {
    const state: { done: boolean } = { done: false };
    const watched = work.finally(() => (state.done = true));
    watched.catch(() => undefined);
    const endsAt = this.time.now + CALL_MS;
    await this.pass(() => state.done || this.time.now > endsAt);
    if (!state.done) throw new Violation('the leader does not answer although the faults have ended');
    return watched;
  }

  passMs(ms: number): Promise<void> {
    const endsAt = this.time.now + ms;
    return this.pass(() => this.time.now >= endsAt);
  }

  async pass(isOver: () => boolean): Promise<void> {
    const ticks = this.newTicks();
    try {
      while (!isOver()) {
        this.time.step(this.time.now + 10);
        await ticks.next();
        if (this.#failure !== undefined) throw this.#failure;
        this.#checkQueues();
        this.check();
      }
    } finally {
      ticks.end();
    }
  }

  /** Only the process that has run in this step can have changed its queues. */
  #checkQueues(): void {
    const { running } = this.time;
    for (const { process } of this.machines)
      if (process !== undefined && process.clock === running && !running.ended)
        for (const broker of process.brokers.values()) broker.checkInvariants();
  }
}

function withErrorTexts(_: string, value: unknown): unknown {
  return value instanceof Error ? String(value) : value;
}
