import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import type { OpenBroker } from '../../core/broker.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Journal } from '../../core/ports/journal.ts';
import type { Leadership } from '../../core/ports/leadership.ts';
import type { AcquiredLeadership, Coordinator } from '../contract.ts';
import { leadershipNameOf } from './leadership-name.ts';

/** A follower that is this many stream messages behind, or more, is not caught up. */
export const CAUGHT_UP_LAG_MAX = 1_000;
/** Lag left at hand-over is downtime, so during the first six polls the follower must be within 32 messages. */
const EARLY_LAG_MAX = 32;
const EARLY_POLLS = 6;
/** Pause before a partition that failed to open is tried again. */
const RETRY_MS = 500;

/** A journal is opened with the leader's epoch, or with the promise of one, and then follows the current leader until it resolves. */
export interface JournalRequest {
  readonly partition: number;
  readonly leaderEpoch: number | Promise<number>;
  readonly onFollow: (lag: number) => void;
  readonly onFenced: (reason: string) => void;
  readonly isStopping: () => boolean;
}

export interface BrokerRequest {
  readonly partition: number;
  readonly journal: Journal;
  readonly leadership: Leadership;
  readonly lastCheckpoint: () => boolean;
}

/** A partition whose leader has replayed its journal to the end. */
export interface Opened {
  readonly number: number;
  readonly broker: OpenBroker;
  readonly journal: Journal;
  readonly leadership: AcquiredLeadership;
}

/** Whatever serves a partition while this node leads it. */
export interface Service {
  /** Stops serving. The broker is closed when this resolves. `lostBecause` is absent when this node resigns. */
  end(lostBecause?: string): void | Promise<void>;
}

export interface ReplicaParts<S extends Service> {
  readonly coordinator: Coordinator;
  readonly openJournal: (request: JournalRequest) => Promise<Journal>;
  /** Replays the journal, and closes it if that fails. */
  readonly openBroker: (request: BrokerRequest) => Promise<OpenBroker>;
  readonly serve: (opened: Opened) => S;
  /** Called when the replica catches up or falls behind, starts to serve, or stops. */
  readonly changed: () => void;
  /** Called when this node acquired the leadership and then could not open the partition. */
  readonly failedAsLeader?: (error: unknown) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * This node's replica of one partition, and the state machine of every partition: follow, acquire, lead, hand over. A replica goes
 * through these steps once. `ControllerElection` (partition 0) and `Balancer` (all others) decide when to take the next one.
 */
export class PartitionReplica<S extends Service> {
  readonly partition: number;
  /** Set from acquiring the leadership until it is released. */
  leadership: AcquiredLeadership | undefined;
  /** Set while this node serves the partition. */
  service: S | undefined;
  /** Stream messages that the follower had not read at its last poll. */
  lag = 0;
  /** Whether the follower could take over in a moment. */
  isCaughtUp = false;
  isStopping = false;
  /** Resolves when the journal is closed, the leadership is released, and a new replica may be started. Never rejects. */
  readonly done: Promise<void>;
  readonly #parts: ReplicaParts<S>;
  readonly #epoch = Promise.withResolvers<number>();
  readonly #handOverAsked: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #stopAsked: PromiseWithResolvers<void> = Promise.withResolvers();
  #acquiring: Promise<void> | undefined;
  #serviceEnded: void | Promise<void> = undefined;
  #hasSuccessor = false;
  #polls = 0;

  /** With `acquireFirst`, a partition that has no leader is opened as its leader at once, without following. */
  constructor(partition: number, parts: ReplicaParts<S>, { acquireFirst }: { acquireFirst: boolean }) {
    this.partition = partition;
    this.#parts = parts;
    // Only a journal that is following listens to this promise.
    this.#epoch.promise.catch(() => undefined);
    this.done = this.#run(acquireFirst);
  }

  async #run(acquireFirst: boolean): Promise<void> {
    const { partition } = this;
    const { serve, changed, failedAsLeader, clock, log } = this.#parts;
    let opened: Pick<Opened, 'broker' | 'journal'> | undefined;
    let hasFailed = false;
    try {
      // 1. Follow the leader's journal. 2. When `acquire` succeeds, the journal fences the old leader and the replay ends.
      await (acquireFirst ? this.acquire() : Promise.resolve());
      opened = await this.#replay();

      // 3. Lead.
      if (!this.isStopping && this.leadership !== undefined) {
        this.service = serve({ ...opened, number: partition, leadership: this.leadership });
        changed();
      }
      await Promise.race([this.#stopAsked.promise, this.#handOverAsked.promise]);

      // 4. Hand over. A running checkpoint is finished first, while clients are still served.
      if (!this.isStopping) await Promise.race([this.#stopAsked.promise, opened.broker.rest()]);
    } catch (error) {
      hasFailed = !this.isStopping;
      if (hasFailed) log.warn('Failed to open a partition', { partition, error: String(error) });
      if (hasFailed && this.leadership !== undefined) failedAsLeader?.(error);
    }
    this.#end();
    await this.#serviceEnded;
    await opened?.broker.close().catch((error: unknown) => {
      log.warn('Failed to close a partition cleanly', { partition, error: String(error) });
    });
    await this.#acquiring;
    await this.leadership?.release();
    this.leadership = undefined;
    if (hasFailed) await within(clock, RETRY_MS, this.#stopAsked.promise);
  }

  get isAcquiring(): boolean {
    return this.#acquiring !== undefined;
  }

  /** Asks for the leadership once. It is granted only if the partition has no leader. Never rejects. */
  acquire(): Promise<void> {
    return (this.#acquiring ??= this.#acquire().finally(() => (this.#acquiring = undefined)));
  }

  /** Resigns in favour of a follower that is caught up, and therefore needs no final checkpoint. */
  handOver(): void {
    this.#hasSuccessor = true;
    if (this.service === undefined) this.stop();
    else this.#handOverAsked.resolve();
  }

  /** Stops following or leading now. */
  stop(): void {
    this.#stopAsked.resolve();
    this.#end();
  }

  async #acquire(): Promise<void> {
    const { partition } = this;
    const { coordinator, log } = this.#parts;
    if (this.leadership !== undefined || this.isStopping) return;
    const leadership = await coordinator.acquire(leadershipNameOf(partition)).catch((error: unknown) => {
      log.debug('Failed to request leadership of a partition', { partition, error: String(error) });
      return undefined;
    });
    if (leadership === undefined) return;
    if (this.isStopping as boolean) return leadership.release();
    this.leadership = leadership;
    this.#epoch.resolve(leadership.epoch);
    void leadership.lost.then((reason) => this.#lose(reason));
  }

  /** Resolves when this node is the leader and has replayed the whole journal. */
  async #replay(): Promise<Pick<Opened, 'broker' | 'journal'>> {
    const { partition } = this;
    const { openJournal, openBroker, log } = this.#parts;
    const beganAsFollower = this.leadership === undefined;
    const isHeld = (): boolean => this.leadership?.held === true;
    const leadership = {
      get held() {
        return isHeld();
      },
    };
    try {
      const journal = await openJournal({
        partition,
        leaderEpoch: this.leadership?.epoch ?? this.#epoch.promise,
        onFollow: (lag) => this.#polled(lag),
        onFenced: (reason) => this.#lose(reason),
        isStopping: () => this.isStopping,
      });
      const lastCheckpoint = (): boolean => !this.#hasSuccessor && isHeld();
      return { journal, broker: await openBroker({ partition, journal, leadership, lastCheckpoint }) };
    } catch (error) {
      // The old leader may have deleted what a follower had yet to read. Once it is fenced, that cannot happen again.
      if (!beganAsFollower || this.leadership === undefined || this.isStopping) throw error;
      log.warn('Failed to follow the journal; loading it again', { partition, error: String(error) });
      return this.#replay();
    }
  }

  /**
   * Updates `isCaughtUp` after a poll of the journal. The first poll comes before anything is read, so it counts only if
   * there is nothing to read.
   */
  #polled(lag: number): void {
    this.lag = lag;
    this.#polls++;
    const isCloseEnough =
      this.isCaughtUp || this.#polls > EARLY_POLLS || lag <= (this.#polls > 1 ? EARLY_LAG_MAX : 0);
    const isCaughtUp = lag < CAUGHT_UP_LAG_MAX && isCloseEnough;
    if (isCaughtUp === this.isCaughtUp) return;
    this.isCaughtUp = isCaughtUp;
    this.#parts.changed();
  }

  #lose(reason: string): void {
    if (this.isStopping) return;
    this.#parts.log.warn('Lost leadership of a partition', { partition: this.partition, reason });
    this.#hasSuccessor = true;
    this.#end(reason);
    this.stop();
  }

  #end(lostBecause?: string): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.#epoch.reject(new BrokerError('draining', 'This node has stopped following the partition'));
    const { service } = this;
    this.service = undefined;
    this.#serviceEnded = service?.end(lostBecause);
    this.#parts.changed();
  }
}
