import { LinkedMap } from '../../base/linked-map.ts';
import type { Log } from '../../base/log.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { LeaseToken, Settlement } from '../../core/queue-types.ts';
import type { Catalog } from '../catalog/catalog.ts';

/** The most lost leases whose settlements are answered with an error. The oldest are forgotten first. */
const LOST_LEASES_MAX = 100_000;
const REASON =
  "This node was out of contact with the queue's leader for too long, so its unacknowledged messages were requeued";

/** How a call would end a lease. */
export type Ending = Settlement['kind'] | 'commit';

/** The lost leases that this node's clients still held, and those whose settlements may have been undone. */
type Lost = Readonly<Record<'held' | 'settled', readonly LeaseToken[]>>;

export interface LostLeasesParts {
  readonly catalog: Catalog;
  readonly cancelConsumers: (
    partition: number,
    queues: ReadonlySet<ChannelName>,
    reason: BrokerError,
  ) => void;
  readonly log: Log;
}

/** Tells the operator and the clients about the messages that a leader has requeued although this node held them. */
export class LostLeases {
  readonly #parts: LostLeasesParts;
  readonly #keys = new LinkedMap<string, keyof Lost>();
  readonly #suspected = new Set<string>();
  /** The tokens that this node has received again, each with the value of `reissues` at that time. */
  readonly #reissued = new LinkedMap<string, number>();
  #reissues = 0;

  constructor(parts: LostLeasesParts) {
    this.#parts = parts;
  }

  /** Increases with every `noteReissued`. Read it before a call, and pass it on with that call's answer. */
  get reissues(): number {
    return this.#reissues;
  }

  /**
   * Notes that a new leader has granted this node a lease with the same token as an earlier lease, which that leader's
   * journal lacks.
   */
  noteReissued(token: LeaseToken): void {
    this.#reissued.set(this.#keyOf(token), ++this.#reissues);
    this.#reissued.trim(LOST_LEASES_MAX);
  }

  /** Whether the token names a lease that arrived after `reissues` had the value `since`. */
  isReissued(token: LeaseToken, since: number): boolean {
    return this.#reissues > since && (this.#reissued.get(this.#keyOf(token)) ?? 0) > since;
  }

  /** Notes that the lease has ended. It counts as lost unless a pending answer shows that this node ended the lease itself. */
  suspect(token: LeaseToken): void {
    this.#suspected.add(this.#keyOf(token));
  }

  /** Returns whether the lease was still suspected. */
  endSuspicion(token: LeaseToken): boolean {
    return this.#suspected.size > 0 && this.#suspected.delete(this.#keyOf(token));
  }

  /**
   * Records these leases as lost, logs a warning and cancels their queues' consumers. `since` is the value that `reissues`
   * had when the claim was sent.
   */
  add(partition: number, lost: Lost, since: number): void {
    const tokens = [...lost.held, ...lost.settled];
    if (tokens.length === 0) return;
    for (const [i, token] of tokens.entries()) {
      this.#keys.set(this.#keyOf(token), i < lost.held.length ? 'held' : 'settled');
      if (!this.isReissued(token, since)) this.#reissued.delete(this.#keyOf(token));
    }
    this.#keys.trim(LOST_LEASES_MAX);
    const queues = new Set(tokens.map(({ channel }) => channel));
    this.#parts.log.warn(
      "A partition's leader has given up on this node, and requeued its clients' messages; ending their consumers",
      { partition, queues: queues.size, messages: tokens.length },
    );
    this.#parts.cancelConsumers(partition, queues, new BrokerError('lease-lost', REASON));
  }

  /** Throws if one of these refused tokens was lost. A token is also refused if its message was purged, which is no failure. */
  check(refused: readonly LeaseToken[]): void {
    if (refused.some((token) => this.has(token))) throw new BrokerError('lease-lost', REASON);
  }

  has(token: LeaseToken): boolean {
    return this.#keys.size > 0 && this.#keys.get(this.#keyOf(token)) !== undefined;
  }

  /**
   * Whether this node must not end the lease in this way, because its token may name another node's lease by now. For a
   * lease that was lost after its settlement, only a requeue is forbidden: such a lease may have had a deadline, and the
   * token's next holder may then settle through any node.
   */
  forbids(token: LeaseToken, how: Ending): boolean {
    if (!this.has(token) || this.isReissued(token, 0)) return false;
    return how === 'nack' || this.#keys.get(this.#keyOf(token)) === 'held';
  }

  #keyOf({ channel, sequence, attempt }: LeaseToken): string {
    return `${sequence} ${attempt} ${this.#parts.catalog.baseOf(channel) ?? channel}`;
  }
}
