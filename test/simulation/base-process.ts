import type { OpenBroker } from '../../src/core/broker.ts';
import type { Streams } from '../../src/app/cluster/streams.ts';
import { TakeOverFailed } from '../../src/app/instance.ts';
import { silentLog } from '../../src/base/log.ts';
import type { Coordinator, MemberAbout } from '../../src/cluster/contract.ts';
import { joinWithRetries } from '../../src/cluster/join.ts';
import { startCoordinator } from '../../src/cluster/nats/coordinator.ts';
import type { ControllerElection, ElectionParts } from '../../src/cluster/partitions/controller-election.ts';
import type { JournalRequest } from '../../src/cluster/partitions/replica.ts';
import { BrokerError } from '../../src/core/errors.ts';
import type { Journal } from '../../src/core/ports/journal.ts';
import { JournalCache, openJetStreamJournal } from '../../src/journal/jetstream/index.ts';
import { SimulatedBucketClient } from '../support/simulated/bucket.ts';
import { SimulatedConnection, type SimulatedStream } from '../support/simulated/stream.ts';
import { ProcessClock, type ClockFaults } from '../support/simulated/time.ts';
import type { BaseWorld } from './base-world.ts';
import { Violation } from '../support/history/violation.ts';

export const TIMES = { leaseMs: 500, beatMs: 100 };
export const START_AGAIN_MS = 100;
const JOURNAL_SIZES = { extentBytes: 8192, giveUpMs: 400 };
/** Small, so that a process's journals evict each other's entries and fetch them again. */
const CACHE_BYTES = 8192;
/** The limits are small, so that checkpoints, compaction and discards happen all the time. */
export const LIMITS = { checkpointEveryBytes: 6000, cleanBelowShare: 0.6, cleanBytesPerRound: 8192 };
/** The sizes are small, so that large entries and checkpoints are split into parts. */
const PAYLOAD_BYTES_MAX = 4096;
const CHECKPOINT_PART_BYTES = 2 * 1024;

interface Connected extends Streams {
  readonly stream: SimulatedConnection;
  readonly checkpoints: SimulatedConnection;
}

/**
 * One process, from its start to its crash or stop. It has its own clocks and its own connections to the simulated
 * NATS, on which disasters act.
 */
export abstract class BaseProcess {
  readonly clock: ProcessClock;
  readonly name: string;
  isPaused = false;
  /** Called when this node publishes to a journal's stream. */
  onAppend: (() => void) | undefined;
  /** Called when this node publishes to a checkpoint stream. */
  onCheckpoint: (() => void) | undefined;
  /** Whether this node leads the controller partition. */
  abstract readonly isLeader: boolean;
  /** The broker that it has opened last for each partition. */
  readonly brokers = new Map<number, OpenBroker>();
  #cache: JournalCache | undefined;
  readonly #world: BaseWorld;
  readonly #journals: readonly Connected[];
  readonly #bucket: SimulatedBucketClient;
  readonly #witness: SimulatedBucketClient | undefined;

  constructor(world: BaseWorld, name: string, faults: ClockFaults) {
    const { time, random } = world;
    this.#world = world;
    this.name = name;
    this.clock = new ProcessClock(time, faults);
    this.#journals = world.journals.map(({ names, log, checkpoints }) => ({
      names,
      stream: this.#connect(log, PAYLOAD_BYTES_MAX, () => this.onAppend?.()),
      checkpoints: this.#connect(checkpoints, CHECKPOINT_PART_BYTES, () => this.onCheckpoint?.()),
    }));
    this.#bucket = new SimulatedBucketClient(world.bucket, { time, own: this.clock, random });
    this.#witness =
      world.witness && new SimulatedBucketClient(world.witness, { time, own: this.clock, random });
  }

  /** Stops the process gracefully, and resolves when it has ended. */
  abstract stop(): Promise<void>;

  /** Crashes the process. */
  kill(): void {
    this.clock.end();
    for (const connection of this.#connections()) connection.cut();
  }

  pause(): void {
    this.isPaused = true;
    this.clock.pause();
  }

  resume(asleep: boolean): void {
    this.isPaused = false;
    this.clock.resume(asleep);
  }

  /** Disconnects the process from NATS, or reconnects it. */
  sever(isSevered: boolean): void {
    for (const one of [...this.#connections(), this.#bucket]) one.isSevered = isSevered;
    if (this.#witness !== undefined) this.#witness.isSevered = isSevered;
  }

  setFaults(share: number, slowMs: number): void {
    const faults = { lost: share, ackLost: share, late: share, full: 0, readLost: share };
    for (const connection of this.#connections()) connection.faults = faults;
    for (const { stream } of this.#journals) stream.slowMs = slowMs;
    this.#bucket.lost = share;
    if (this.#witness !== undefined) this.#witness.lost = share;
  }

  protected streamsOf(partition: number): Streams {
    return this.#journals[partition] as Connected;
  }

  /**
   * Rethrows an error that shows a bug: a leader must be able to open the stored journal. Timeouts are not bugs,
   * because the node starts again and retries.
   */
  protected rethrowIfBug(error: unknown): void {
    if (TakeOverFailed.ifUnavailable(error) instanceof TakeOverFailed) return;
    if (!(error instanceof Violation) && BrokerError.from(error).kind !== 'internal') return;
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    if (String(cause).includes('no answer') || String(cause).includes('timeout')) return;
    throw error;
  }

  /** Joins as a new member. */
  protected join(election: ControllerElection, about?: () => MemberAbout): Promise<Coordinator> {
    const { clock } = this;
    const id = `${this.name}-${this.#world.nextMember()}`;
    const options = { id, times: TIMES, ...(about && { about }), clock, monotonicMs: clock.monotonicMs };
    const access = { ...this.#bucket.access, witnesses: this.#witness?.witnesses };
    return joinWithRetries(() => startCoordinator(access, { ...options, log: silentLog }), {
      isPatient: true,
      isCancelled: () => election.isCancelled,
      clock,
      log: this.#world.logOf(this.name),
    });
  }

  protected openJournal({ partition, ...request }: JournalRequest): Promise<Journal> {
    const { clock } = this;
    const own = {
      cache: (this.#cache ??= new JournalCache(clock, CACHE_BYTES)),
      clock,
      monotonicMs: clock.monotonicMs,
      log: this.#world.logOf(this.name).child({ partition }),
    };
    return openJetStreamJournal({ ...this.streamsOf(partition), ...JOURNAL_SIZES, ...request, ...own });
  }

  /** The election retries a partition that fails to open, so such failures are checked here. */
  protected startElection(
    election: ControllerElection,
    parts: Pick<ElectionParts, 'coordinator' | 'openBroker' | 'lead'>,
  ): void {
    const { clock } = this;
    let isLeader = false;
    const check = (error: unknown): never => {
      try {
        if (isLeader) this.rethrowIfBug(error);
      } catch (violation) {
        this.#world.fail(violation);
      }
      throw error;
    };
    election.start({
      ...parts,
      openJournal: (request) => {
        isLeader = typeof request.leaderEpoch === 'number';
        return this.openJournal(request).catch(check);
      },
      openBroker: (request) => parts.openBroker(request).catch(check),
      clock,
      monotonicMs: clock.monotonicMs,
      log: this.#world.logOf(this.name),
    });
  }

  #connections(): readonly SimulatedConnection[] {
    return this.#journals.flatMap(({ stream, checkpoints }) => [stream, checkpoints]);
  }

  #connect(stream: SimulatedStream, payloadBytesMax: number, published: () => void): SimulatedConnection {
    const { time, random } = this.#world;
    const parts = { stream, clock: time, own: this.clock, random, payloadBytesMax };
    const connection = new SimulatedConnection(parts);
    const publish = connection.publish.bind(connection);
    connection.publish = (subject, payload, expected) => {
      const answer = publish(subject, payload, expected);
      published();
      return answer;
    };
    return connection;
  }
}
