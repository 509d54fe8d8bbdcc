import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { BrokerError } from '../../core/errors.js';
import type { Translators } from '../../core/message-codec.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import { fromAnotherNode } from '../catalog/catalog-access.js';
import type { Coordinator, Member } from '../contract.js';
import { HeldCalls, pause } from '../held-calls.js';
import type { OwnPartition } from '../partitions/own-partition.js';
import { NotHere, type Partition } from '../partitions/partition.js';
import { reportOf } from '../partitions/reports.js';
import type { Links } from '../remote/links.js';
import { attachPartition } from '../remote/remote-partition.js';

/** Pause between two looks for an owner. */
const LOOK_MS = 20;

export interface RouteParts {
  readonly own: (partition: number) => OwnPartition | undefined;
  readonly coordinator: Coordinator;
  readonly links: Links;
  readonly translators: Translators;
  readonly clock: Clock;
  readonly log: Log;
}

/** The way to one owner of a partition. */
interface Way {
  readonly partition: Partition;
  /** Undefined: this node. */
  readonly owner: Member | undefined;
  /** Calls that were made on it and have no answer yet. */
  open: number;
}

export type Call<T> = (partition: Partition, owner: Member | undefined) => Promise<T>;

/** The routes to all partitions. */
export class Routes {
  readonly #parts: RouteParts;
  readonly #routes: Route[] = [];
  #isClosed = false;

  constructor(parts: RouteParts) {
    this.#parts = parts;
  }

  /**
   * Makes the call at the partition's owner. Calls keep their order, also when the owner changes: those that it refused without doing
   * anything are made again at the next. Rejects with `unavailable` when there is none for a few seconds.
   */
  run<T>(partition: number, call: Call<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(closed());
    return (this.#routes[partition] ??= new Route(partition, this.#parts)).run(call);
  }

  close(): void {
    this.#isClosed = true;
    this.#routes.forEach((route) => route.close());
  }
}

class Route {
  readonly #number: number;
  readonly #parts: RouteParts;
  /** Ranked by their number: an owner that is leaving does not refuse them in their order. */
  readonly #held: HeldCalls;
  #calls = 0;
  #way: Way | undefined;
  #former: Way | undefined;
  #isLooking = false;
  #isClosed = false;

  constructor(number: number, parts: RouteParts) {
    this.#number = number;
    this.#parts = parts;
    this.#held = new HeldCalls(
      parts.clock,
      `No node is serving partition ${number} at the moment. Try again`,
    );
  }

  run<T>(call: Call<T>, rank = ++this.#calls): Promise<T> {
    const way = this.#way ?? this.#takeOwn();
    if (way === undefined) return this.#hold(call, rank);
    // Home does not move while this node serves.
    if (this.#number === CONTROLLER && way.owner === undefined) return call(way.partition, undefined);
    const answer = call(way.partition, way.owner);
    way.open++;
    return answer.then(
      (result) => {
        way.open--;
        return result;
      },
      (error: unknown) => {
        way.open--;
        if (!(error instanceof NotHere)) throw fromAnotherNode(error);
        this.#leave(way);
        return this.#hold(call, rank);
      },
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#held.refuse(closed());
  }

  /** Who owns a partition is served in the same turn. */
  #takeOwn(): Way | undefined {
    const partition = this.#parts.own(this.#number);
    if (partition === undefined || (this.#former?.open ?? 0) > 0) return undefined;
    return this.#take({ partition, owner: undefined, open: 0 });
  }

  #take(way: Way): Way {
    this.#way = way;
    this.#former = undefined;
    void way.partition.ended.then(() => this.#leave(way));
    this.#held.release();
    return way;
  }

  #leave(way: Way): void {
    if (this.#way !== way) return;
    this.#way = undefined;
    this.#former = way;
  }

  #hold<T>(call: Call<T>, rank: number): Promise<T> {
    if (this.#isClosed) return Promise.reject(closed());
    const answer = this.#held.hold(() => this.run(call, rank), rank);
    if (!this.#isLooking) void this.#look();
    return answer;
  }

  /** For as long as calls wait. Never rejects. */
  async #look(): Promise<void> {
    this.#isLooking = true;
    while (this.#held.size > 0) {
      // What is still to come back from the former owner goes in front.
      if ((this.#former?.open ?? 0) === 0 && this.#takeOwn() === undefined) await this.#attach();
      if (this.#way === undefined) await pause(this.#parts.clock, LOOK_MS);
    }
    this.#isLooking = false;
  }

  async #attach(): Promise<void> {
    const { links, translators, log } = this.#parts;
    const owner = this.#owner();
    if (owner === undefined) return;
    try {
      const partition = await attachPartition({ links, member: owner, partition: this.#number, translators });
      if (this.#way === undefined) this.#take({ partition, owner, open: 0 });
    } catch (error) {
      log.debug('Cannot reach the leader of a partition', {
        partition: this.#number,
        error: String(error),
      });
    }
  }

  /** Of the other members that say they have it, the latest. Whether it still does, it will say. */
  #owner(): Member | undefined {
    const { coordinator } = this.#parts;
    let found: { readonly member: Member; readonly epoch: number } | undefined;
    for (const member of coordinator.members()) {
      const owned = reportOf(member).owns.find(({ partition }) => partition === this.#number);
      if (owned !== undefined && owned.epoch > (found?.epoch ?? 0)) found = { member, epoch: owned.epoch };
    }
    return found?.member.id === coordinator.self.id ? undefined : found?.member;
  }
}

function closed(): BrokerError {
  return new BrokerError('draining', 'The broker is shutting down');
}
