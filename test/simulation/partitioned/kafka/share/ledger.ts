import type { Connection } from './connection.ts';
import type { ShareWorld } from './world.ts';

export const LOCK_MS = 1_500;
/** A machine's clock runs up to 2 % fast, and counts whole milliseconds. */
const SURE_LOCK_MS = LOCK_MS * 0.97;

export type Outcome = 'accept' | 'release' | 'reject' | 'renew';

/** One record in one response. */
export interface Delivery {
  /** Such as `1/17`, for partition 1 and offset 17. */
  readonly record: string;
  readonly member: string;
  readonly connection: Connection;
  /** The lock began between these two times. */
  readonly askedAt: number;
  readonly gotAt: number;
  /** When the member sent its last renewal that was confirmed. */
  renewedAt?: number;
  /** When the member sent an acknowledgement that ends the lock. */
  settledAt?: number;
}

interface History {
  readonly deliveries: Delivery[];
  /** The outcomes that were sent and not refused. */
  readonly sent: Set<Outcome>;
  /** The members with an unanswered acknowledgement. It names no delivery, so it may also end the member's later lock. */
  readonly unanswered: Set<string>;
  isConfirmed: boolean;
  finishedAt: number;
}

export interface DeadLetter {
  readonly record: string;
  readonly isRejected: boolean;
}

/** Checks a share group by what its members have sent and received. */
export class ShareLedger {
  /** The records that reached the delivery limit, once `checkEnd` has run. */
  exhausted = 0;
  /** The acknowledgements that are waiting for their answers. */
  open = 0;
  readonly #world: ShareWorld;
  readonly #histories = new Map<string, History>();

  constructor(world: ShareWorld) {
    this.#world = world;
  }

  confirmed(record: string): void {
    this.#historyOf(record).isConfirmed = true;
  }

  /** A response counts as seen even if its member has just left, because no broker can know that it came too late. */
  delivered(delivery: Delivery): void {
    const { record, member, askedAt, gotAt } = delivery;
    const { deliveries, finishedAt } = this.#historyOf(record);
    if (finishedAt < askedAt) this.#world.violate('finished', `${record} was delivered again to ${member}`);
    // Responses may overtake each other, so it is enough if either lock could have ended before the other began.
    const held = deliveries.find(
      (other) => this.#heldUntil(other) > gotAt && this.#heldUntil(delivery) > other.gotAt,
    );
    if (held !== undefined)
      this.#world.violate(
        'lock',
        `${member} got ${record}, which ${held.member} has held since ${held.gotAt.toFixed()}`,
      );
    deliveries.push(delivery);
  }

  /** Call it when the acknowledgement is sent, and its result when that is answered or given up. */
  acknowledging(delivery: Delivery, outcome: Outcome): (answer: 'done' | 'not-held' | 'unknown') => void {
    const { time } = this.#world;
    const { record, member } = delivery;
    const history = this.#historyOf(record);
    const sentAt = time.now;
    const before = { ...delivery };
    if (outcome !== 'renew') delivery.settledAt = sentAt;
    this.open++;
    return (answer) => {
      this.open--;
      if (answer === 'not-held') {
        if (this.#heldUntil(before) > time.now)
          this.#world.violate('lock', `${member} could not ${outcome} ${record}, which it holds`);
      } else if (outcome === 'renew') {
        // A renewal that comes too late also succeeds if the record is finished.
        if (answer === 'done' && this.#heldUntil(before) > time.now) delivery.renewedAt = sentAt;
      } else {
        history.sent.add(outcome);
        if (answer === 'unknown') history.unanswered.add(member);
        else if (outcome !== 'release') history.finishedAt = Math.min(history.finishedAt, time.now);
      }
    };
  }

  /** Call it when the group has finished every record, and none is `open`. Without a dead-letter topic, `deadLetters` is undefined. */
  checkEnd(deadLetters: readonly DeadLetter[] | undefined): void {
    const world = this.#world;
    for (const [record, { deliveries, sent, isConfirmed }] of this.#histories) {
      const [dead, second] = deadLetters?.filter((one) => one.record === record) ?? [];
      const isSettled = sent.has('accept') || (deadLetters === undefined && sent.has('reject'));
      if (second !== undefined) world.violate('dead letters', `${record} has two dead letters`);
      if (dead?.isRejected === true) {
        if (!sent.has('reject')) world.violate('dead letters', `nobody has rejected ${record}`);
      } else if (dead !== undefined || (!isSettled && (isConfirmed || deliveries.length > 0))) {
        this.exhausted++;
        if (deliveries.length < world.deliveryLimit)
          world.violate(
            'limit',
            `${record} was given up after ${deliveries.length} of ${world.deliveryLimit} deliveries`,
          );
        if (deadLetters !== undefined && dead === undefined)
          world.violate('dead letters', `${record} was not accepted, and has no dead letter`);
      }
    }
  }

  /** The earliest time at which the lock may have ended, as far as is known now. */
  #heldUntil({ record, member, connection, askedAt, renewedAt, settledAt }: Delivery): number {
    const isExcused =
      connection.host.wasTroubledSince(askedAt) ||
      this.#world.clockJumpedAt >= askedAt ||
      this.#historyOf(record).unanswered.has(member);
    if (isExcused) return askedAt;
    return Math.min((renewedAt ?? askedAt) + SURE_LOCK_MS, settledAt ?? Infinity, connection.closedAt);
  }

  #historyOf(record: string): History {
    let history = this.#histories.get(record);
    if (history === undefined) {
      const sets = { sent: new Set<Outcome>(), unanswered: new Set<string>() };
      history = { deliveries: [], ...sets, isConfirmed: false, finishedAt: Infinity };
      this.#histories.set(record, history);
    }
    return history;
  }
}
