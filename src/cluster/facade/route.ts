import type { Log } from '../../base/log.ts';
import { BrokerError, isOutage } from '../../core/errors.ts';
import type { Translators } from '../../core/message-codec.ts';
import type { Coordinator, Member } from '../contract.ts';
import {
  BRIEF_WAIT_MS,
  HeldCalls,
  pause,
  waitLeftMs,
  type Patience,
  type WaitOptions,
} from '../held-calls.ts';
import type { OwnPartition } from '../partitions/own-partition.ts';
import { asUnknown, isInDoubt, NotHere, type Partition } from '../partitions/partition.ts';
import { blockedOf, reportOf } from '../partitions/reports.ts';
import type { Links } from '../remote/links.ts';
import { attachPartition } from '../remote/remote-partition.ts';
import type { CallNumber } from '../../core/call-types.ts';
import { CallNumbers } from './call-numbers.ts';

/** Pause between two attempts to find a partition's leader. */
const POLL_MS = 20;
/** How long the last answers of a former leader may take once its successor has been heard from. */
const LAST_ANSWERS_MS = 250;

export interface RouteParts extends Patience {
  readonly own: (partition: number) => OwnPartition | undefined;
  readonly coordinator: Coordinator;
  readonly links: Links;
  readonly translators: Translators;
  /** The error for the calls that this node refuses because it is closing. */
  readonly stopError: () => BrokerError;
  readonly monotonicMs: () => number;
  readonly log: Log;
}

/** The connection to one leader of a partition. */
interface Connection {
  readonly partition: Partition;
  /** Undefined if this node is the leader. */
  readonly leader: Member | undefined;
  /** The number of calls on this connection that have not been answered yet. */
  open: number;
}

export type Call<T> = (partition: Partition, leader: Member | undefined, call?: CallNumber) => Promise<T>;

/** A call that is neither numbered nor repeatable fails with `outcome-unknown` if its leader or its link fails. */
export interface CallOptions extends WaitOptions {
  /** The call gets a number and passes it to the partition, which can then recognize a repeat. */
  readonly isNumbered?: boolean;
  /** Making the call twice does no harm, even without a number. */
  readonly isRepeatable?: boolean;
}

export const BRIEFLY: CallOptions = { waitMs: BRIEF_WAIT_MS };
export const REPEATABLE: CallOptions = { isRepeatable: true };

interface PendingCall<T> {
  readonly call: Call<T>;
  readonly options: CallOptions;
  readonly rank: number;
  number: CallNumber | undefined;
  /** When the call first had to wait for a leader, in monotonic ms. */
  waitsSince?: number;
  /** An earlier attempt failed with an unknown outcome, and may have taken effect. */
  isInDoubt?: true;
}

/** The routes to all partitions. */
export class Routes {
  /** Makes the first call on each connection to a leader. */
  onConnect: ((number: number, partition: Partition, epoch: number) => void) | undefined;
  readonly #parts: RouteParts;
  readonly #routes: Route[] = [];
  #isClosed = false;

  constructor(parts: RouteParts) {
    this.#parts = parts;
  }

  /**
   * Makes the call on the partition's leader. Calls keep their order across a change of leader or link: those without an answer are
   * repeated first. Rejects with `unavailable` if no leader answers in time.
   */
  run<T>(partition: number, call: Call<T>, options: CallOptions = {}): Promise<T> {
    if (this.#isClosed) return Promise.reject(this.#parts.stopError());
    return this.#routeTo(partition).run(call, options);
  }

  /**
   * Notes a partition's new leader, without waiting for that leader's heartbeat. Resolves when no former leader can deliver
   * anything more.
   */
  follow(partition: number, leader: string, epoch: number): Promise<void> {
    return this.#routeTo(partition).follow(leader, epoch);
  }

  #routeTo(partition: number): Route {
    return (this.#routes[partition] ??= new Route(partition, this.#parts, (connected, epoch) =>
      this.onConnect?.(partition, connected, epoch),
    ));
  }

  close(): void {
    this.#isClosed = true;
    this.#routes.forEach((route) => route.close());
  }
}

class Route {
  readonly #number: number;
  readonly #parts: RouteParts;
  /**
   * The calls that wait for a leader. They are sorted by call number, because a departing leader may refuse them out of
   * order.
   */
  readonly #held: HeldCalls;
  readonly #numbers = new CallNumbers();
  #calls = 0;
  #connection: Connection | undefined;
  #former: Connection | undefined;
  readonly #onConnect: (partition: Partition, epoch: number) => void;
  /** The leader that has most recently asked this node for its claim. */
  #announced: { readonly id: string; readonly epoch: number } | undefined;
  #isPolling = false;
  #isClosed = false;

  constructor(number: number, parts: RouteParts, onConnect: (partition: Partition, epoch: number) => void) {
    this.#onConnect = onConnect;
    this.#number = number;
    this.#parts = parts;
    this.#held = new HeldCalls(parts, `No node is serving partition ${number} at the moment. Try again`);
  }

  run<T>(call: Call<T>, options: CallOptions): Promise<T> {
    if (this.#connection === undefined) this.#connectLocally();
    const number = options.isNumbered === true ? this.#numbers.begin() : undefined;
    const pending: PendingCall<T> = { call, options, rank: ++this.#calls, number };
    const answer = this.#attempt(pending);
    if (number === undefined) return answer;
    const end = (): void => this.#numbers.end(number);
    answer.then(end, end);
    return answer;
  }

  #attempt<T>(pending: PendingCall<T>): Promise<T> {
    const connection = this.#connection;
    if (connection === undefined || this.#held.size > 0) return this.#hold(pending);
    const resumedAt = pending.waitsSince === undefined ? Infinity : this.#parts.monotonicMs();
    const answer = pending.call(connection.partition, connection.leader, pending.number);
    connection.open++;
    return answer.then(
      (result) => {
        connection.open--;
        return result;
      },
      (error: unknown) => {
        connection.open--;
        if (error instanceof NotHere) this.#leave(connection);
        else if (!isInDoubt(error)) throw error;
        else if (pending.number === undefined && pending.options.isRepeatable !== true)
          throw asUnknown(error);
        // Do not repeat the call if this node is stopping, because the node will not see the next leader.
        else if (this.#parts.own(this.#number)?.isDraining === true) throw asUnknown(error);
        else pending.isInDoubt = true;
        pending.number &&= this.#numbers.again(pending.number);
        // Restart the time limit of a call without a number that a leader has served for a while, such as a long poll.
        if (pending.number === undefined && this.#parts.monotonicMs() - resumedAt > BRIEF_WAIT_MS)
          delete pending.waitsSince;
        return this.#hold(pending);
      },
    );
  }

  async follow(id: string, epoch: number): Promise<void> {
    if (epoch <= (this.#announced?.epoch ?? 0)) return;
    this.#announced = { id, epoch };
    const former = this.#connection ?? this.#former;
    if (former?.leader === undefined || former.leader.id === id) return;
    // Wait briefly for the former leader's last answers, and then abandon the connection. A link to a silent host would
    // otherwise last until this node learns that the host has left.
    const { clock } = this.#parts;
    const isBusy = (): boolean => this.#connection === former || former.open > 0;
    for (let leftMs = LAST_ANSWERS_MS; leftMs > 0 && isBusy(); leftMs -= POLL_MS) await pause(clock, POLL_MS);
    if (isBusy()) former.partition.abandon?.();
  }

  close(): void {
    this.#isClosed = true;
    this.#held.refuse(this.#parts.stopError());
  }

  /** Connects to a partition that this node leads. This is synchronous, so a local call is made in the same tick. */
  #connectLocally(): Connection | undefined {
    const partition = this.#parts.own(this.#number);
    if (partition === undefined || (this.#former?.open ?? 0) > 0) return undefined;
    return this.#use({ partition, leader: undefined, open: 0 }, partition.leadership.epoch);
  }

  #use(connection: Connection, epoch: number): Connection {
    this.#connection = connection;
    this.#former = undefined;
    void connection.partition.ended.then(() => this.#leave(connection));
    this.#onConnect(connection.partition, epoch);
    this.#held.release();
    return connection;
  }

  #leave(connection: Connection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    this.#former = connection;
  }

  async #hold<T>(pending: PendingCall<T>): Promise<T> {
    const { options, rank } = pending;
    const now = this.#parts.monotonicMs();
    pending.waitsSince ??= now;
    try {
      if (this.#isClosed) throw this.#parts.stopError();
      const waitMs = waitLeftMs(this.#parts, now - pending.waitsSince, options.waitMs);
      const answer = this.#held.hold(() => this.#attempt(pending), { ...options, rank, waitMs });
      if (!this.#isPolling) void this.#pollForLeader();
      return await answer;
    } catch (caught) {
      // After an attempt in doubt, report an outage as an unknown outcome, unless the error has a code. Only a leader's
      // refusal has a code, and that leader knows what became of the earlier attempts.
      const isOpen = pending.isInDoubt && isOutage(caught) && (caught as BrokerError).errorCode === undefined;
      throw isOpen ? asUnknown(caught) : caught;
    }
  }

  /** Polls for the leader for as long as calls are waiting. Never rejects. */
  async #pollForLeader(): Promise<void> {
    this.#isPolling = true;
    while (this.#held.size > 0) {
      if (this.#connection !== undefined) {
        // Calls wait although there is a connection, so the leader has failed to write. Pause, and repeat the calls.
        await pause(this.#parts.clock, POLL_MS);
        this.#held.release();
        continue;
      }
      // Wait for the former leader's answers first, because the calls that it refuses must be repeated before the
      // others.
      if ((this.#former?.open ?? 0) === 0 && this.#connectLocally() === undefined) await this.#attach();
      if ((this.#connection as Connection | undefined) !== undefined) continue;
      if (this.#parts.coordinator.members().flatMap(blockedOf).includes(this.#number))
        this.#held.refuse(dataIsLost(this.#number));
      await pause(this.#parts.clock, POLL_MS);
    }
    this.#isPolling = false;
  }

  async #attach(): Promise<void> {
    const { links, translators, log } = this.#parts;
    const { member: leader, epoch = 0 } = this.#findLeader() ?? {};
    if (leader === undefined) return;
    try {
      const partition = await attachPartition({
        links,
        member: leader,
        partition: this.#number,
        translators,
        received: this.#former?.leader?.id === leader.id ? this.#former.partition.received : 0,
      });
      if (this.#connection === undefined) this.#use({ partition, leader, open: 0 }, epoch);
    } catch (error) {
      log.debug('Cannot reach the leader of a partition', {
        partition: this.#number,
        error: String(error),
      });
    }
  }

  /**
   * Returns the member that reports the partition with the highest epoch, unless that is this node. The member itself
   * refuses if it no longer leads.
   */
  #findLeader(): { readonly member: Member; readonly epoch: number } | undefined {
    const { coordinator } = this.#parts;
    let found: { readonly member: Member; readonly epoch: number } | undefined;
    for (const member of coordinator.members()) {
      const led = reportOf(member).owns.find(({ partition }) => partition === this.#number);
      const epoch = Math.max(led?.epoch ?? 0, member.id === this.#announced?.id ? this.#announced.epoch : 0);
      if (epoch > (found?.epoch ?? 0)) found = { member, epoch };
    }
    return found?.member.id === coordinator.self.id ? undefined : found;
  }
}

function dataIsLost(partition: number): BrokerError {
  return new BrokerError(
    'unavailable',
    `Partition ${partition} is not served, because its data in NATS is missing or wrong. See polymq cluster status`,
  );
}
