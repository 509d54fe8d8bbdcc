import type { Cluster, Streams } from '../../src/app/cluster.js';
import { Ownership, TakeOverFailed } from '../../src/app/ownership.js';
import { CLAIM } from '../../src/app/partition.js';
import { silentLog } from '../../src/base/log.js';
import { ForwardedConnections } from '../../src/cluster/connections.js';
import type { Bus, Coordinator, MemberAbout } from '../../src/cluster/contract.js';
import { startCoordinator } from '../../src/cluster/nats/coordinator.js';
import { BrokerError } from '../../src/core/errors.js';
import { HOME } from '../../src/core/ports/neighbours.js';
import { openJetStreamJournal } from '../../src/journal/jetstream/index.js';
import { SimulatedBucketClient } from '../support/simulated-bucket.js';
import { SimulatedConnection, type SimulatedStream } from '../support/simulated-stream.js';
import { ProcessClock, type ClockFaults } from '../support/simulated-time.js';
import type { BaseWorld } from './base-world.js';
import { Violation } from './history.js';

export const TIMES = { leaseMs: 500, beatMs: 100 };
export const START_AGAIN_MS = 100;
export const JOURNAL_SIZES = { extentBytes: 8192, giveUpMs: 400, freshBytesMax: 4096 };
/** Small, so that checkpoints, the cleaner and discards run all the time. */
export const LIMITS = { checkpointEveryBytes: 6000, cleanBelowShare: 0.6, cleanBytesPerRound: 8192 };
/** Small, so that large entries go in parts, and checkpoints too. */
const PAYLOAD_BYTES_MAX = 4096;
const CHECKPOINT_PART_BYTES = 2 * 1024;

interface Connected extends Streams {
  readonly stream: SimulatedConnection;
  readonly checkpoints: SimulatedConnection;
}

interface Membership {
  readonly openBus: (coordinator: Coordinator) => Promise<Bus>;
  readonly about?: () => MemberAbout;
  readonly isGateway?: boolean;
}

/** A process from its start to its crash or stop: its clocks, its connections to simulated NATS, and what disasters do to them. */
export abstract class BaseProcess {
  readonly clock: ProcessClock;
  readonly name: string;
  isPaused = false;
  /** Called with the next append this node publishes. */
  onAppend: (() => void) | undefined;
  /** Likewise with the next part of a checkpoint. */
  onCheckpoint: (() => void) | undefined;
  /** Of home, where there are several partitions. */
  abstract readonly isOwner: boolean;
  readonly #world: BaseWorld;
  readonly #journals: readonly Connected[];
  readonly #bucket: SimulatedBucketClient;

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
  }

  /** In order; resolves when the process has ended. */
  abstract stop(): Promise<void>;

  /** The crash. */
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

  /** Cuts it off from NATS, or lets it back. */
  sever(isSevered: boolean): void {
    for (const one of [...this.#connections(), this.#bucket]) one.isSevered = isSevered;
  }

  setFaults(share: number, slowMs: number): void {
    const faults = { lost: share, ackLost: share, late: share, full: 0, readLost: share };
    for (const connection of this.#connections()) connection.faults = faults;
    for (const { stream } of this.#journals) stream.slowMs = slowMs;
    this.#bucket.lost = share;
  }

  protected streamsOf(partition: number): Streams {
    return this.#journals[partition] as Connected;
  }

  /** An owner must be able to open what is there; servers that do not answer are asked again, by a node that begins anew. */
  protected suspect(error: unknown): void {
    if (error instanceof TakeOverFailed) return;
    if (!(error instanceof Violation) && BrokerError.from(error).kind !== 'internal') return;
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    if (String(cause).includes('no answer') || String(cause).includes('timeout')) return;
    throw error;
  }

  /** Of a new member. */
  protected newOwnership(membership: Membership): Ownership {
    const id = `${this.name}-${this.#world.nextMember()}`;
    const { about: more, isGateway = false, openBus } = membership;
    return new Ownership({
      id,
      join: (about) => this.#join(id, openBus, more && (() => ({ ...about(), ...more() }))),
      standIn: () =>
        Promise.resolve({
          start: () => Promise.resolve([]),
          drain: () => Promise.resolve(),
          unbind: () => Promise.resolve(),
          stop: () => Promise.resolve(),
        }),
      minFreeBytes: 0,
      journal: JOURNAL_SIZES,
      isGateway,
      isPatient: true,
      clock: this.clock,
      monotonicMs: this.clock.monotonicMs,
      openJournal: openJetStreamJournal,
      log: this.#world.logOf(this.name),
    });
  }

  async #join(id: string, openBus: Membership['openBus'], about: Membership['about']): Promise<Cluster> {
    const { clock } = this;
    const coordinator = await startCoordinator(this.#bucket.access, {
      id,
      times: TIMES,
      ...(about && { about }),
      clock,
      monotonicMs: clock.monotonicMs,
      log: silentLog,
    });
    const bus = await openBus(coordinator);
    return {
      coordinator,
      bus,
      partitionCount: () => Promise.resolve(this.#journals.length),
      connections: new ForwardedConnections({ coordinator, bus, claim: CLAIM, clock, log: silentLog }),
      openStreams: (partition = HOME) => Promise.resolve(this.streamsOf(partition)),
      close: async () => {
        await bus.close();
        await coordinator.close();
      },
    };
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
