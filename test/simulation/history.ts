import type { QueueStats } from '../../src/core/queue-stats-types.ts';
import { NamedHistory } from '../support/history/named-history.ts';
import { Transaction } from '../support/history/types.ts';
import { Violation as RigViolation } from '../support/history/violation.ts';

/** What clients have observed about one message. */
interface Life {
  readonly id: string;
  /** Its number in the rig's history. */
  readonly number: number;
  readonly queue: string;
  /** The message group within which order is guaranteed, or '' for none. */
  readonly group: string;
  readonly batch: string;
  /** The logical time at which the send was requested. */
  readonly askedAt: number;
  /** The logical time at which a node confirmed the send. */
  confirmedAt: number | undefined;
  /** Whether a client may have acknowledged the message. */
  ackAsked: boolean;
  /** Whether a node confirmed that its removal is durable. */
  isGone: boolean;
}

/** An invariant was violated that the rig's history does not know. */
export class Violation extends RigViolation<'invariant'> {
  constructor(message: string) {
    super('invariant', message);
  }
}

/**
 * Records every request and answer. The rig's history finds the lost and the repeated messages. This checks what only a simulation
 * knows: the epochs of leaders, their stats, and the order between concurrent senders.
 */
export class History {
  readonly #messages = new NamedHistory('messages');
  readonly #lives = new Map<string, Life>();
  readonly #groups = new Map<string, Life[]>();
  readonly #batches = new Map<string, Life[]>();
  readonly #atMost = new Map<string, number>();
  #moment = 0;
  /** The newest epoch that has answered from memory, by partition. */
  readonly #newestEpochs: number[] = [];
  confirmed = 0;
  delivered = 0;
  acknowledged = 0;
  leaders = new Set<number>();

  asked(batch: string, messages: readonly { id: string; queue: string; group: string }[]): void {
    const transaction = new Transaction();
    for (const { id, queue, group } of messages) {
      const life: Life = {
        id,
        number: this.#messages.add(id, transaction),
        queue,
        group,
        batch,
        askedAt: ++this.#moment,
        confirmedAt: undefined,
        ackAsked: false,
        isGone: false,
      };
      this.#lives.set(id, life);
      if (group !== '') addTo(this.#groups, group, life);
      addTo(this.#batches, batch, life);
      this.#mayBe(queue, 1);
    }
  }

  /** Records that a node confirmed a batch. */
  stored(batch: string): void {
    for (const life of this.#batches.get(batch) ?? []) {
      if (life.confirmedAt !== undefined) continue;
      life.confirmedAt = ++this.#moment;
      this.confirmed++;
      this.#messages.confirm(life.number);
      this.#messages.released(life.number);
    }
  }

  /** Records the sequence of a message. It is visible only once its batch is durable. */
  placed(id: string, sequence: number): void {
    const { number, batch } = this.#life(id);
    this.#messages.identify(number, sequence);
    this.#messages.check();
    this.stored(batch);
  }

  /** Records that the leader with this epoch dispatched messages. */
  dispatched(ids: readonly string[], epoch: number, partition = 0): void {
    if (ids.length > 0) this.#answeredFromMemory(epoch, `dispatches ${ids.join(', ')}`, partition);
    ids.forEach((id, i) => {
      const life = this.#life(id);
      this.delivered++;
      this.#messages.arrived(life.number);
      this.#messages.check();
      // Any fault may end a lease, and a confirmed message must then come again.
      if (life.confirmedAt !== undefined) this.#messages.released(life.number);
      if (life.group !== '') this.#checkOrder(life, ids.slice(0, i));
    });
  }

  /** Records that a client is about to acknowledge messages. */
  ackAsked(ids: readonly string[]): void {
    for (const id of ids) {
      const life = this.#life(id);
      life.ackAsked = true;
      this.#messages.acking(life.number);
    }
  }

  /** Records that a node accepted acknowledgements. Unless they are durable, a crash may undo them. */
  acked(ids: readonly string[], isDurable: boolean, epoch: number): void {
    if (ids.length === 0) return;
    if (!isDurable) {
      this.#answeredFromMemory(epoch, `takes the acknowledgement of ${ids.join(', ')}`);
      return;
    }
    for (const id of ids) {
      const life = this.#life(id);
      if (life.isGone) continue;
      life.isGone = true;
      this.#messages.removed(life.number);
      this.acknowledged++;
      this.#mayBe(life.queue, -1);
    }
  }

  /**
   * Checks a leader's total message count, which includes messages whose body is being read or whose entry is pending.
   */
  checkCount(found: number): void {
    this.#messages.counted(found);
    this.#messages.check();
  }

  /** Checks a leader's stats of one queue. */
  checkStats(queue: string, { ready, delayed, inFlight }: QueueStats): void {
    const atMost = this.#atMost.get(queue) ?? 0;
    const found = ready + delayed + inFlight;
    if (found > atMost) throw new Violation(`${queue} counts ${found} messages, and ${atMost} can be there`);
  }

  /** Records messages of the last drain. No other client is receiving and no lease expires, so they must not come again. */
  drained(ids: readonly string[]): void {
    for (const id of ids) this.#messages.arrived(this.#life(id).number, { heldUntil: Infinity });
    this.#messages.check();
  }

  /** Call it after the last drain. */
  checkEnd(): void {
    this.#messages.emptied();
    this.#messages.check();
  }

  /** A one-line summary, which is the same for two runs of a seed. */
  toString(): string {
    return `${this.#moment} ${this.#lives.size} ${this.confirmed} ${this.delivered} ${this.acknowledged} ${[...this.leaders].join()}`;
  }

  #answeredFromMemory(epoch: number, what: string, partition = 0): void {
    this.leaders.add(epoch);
    const newest = this.#newestEpochs[partition] ?? 0;
    if (epoch < newest) throw new Violation(`leader ${epoch} ${what} although leader ${newest} serves`);
    this.#newestEpochs[partition] = epoch;
  }

  /** Checks that no message of the group that was confirmed before this one was sent is still waiting. */
  #checkOrder(life: Life, together: readonly string[]): void {
    for (const other of this.#groups.get(life.group) ?? []) {
      if (other === life) return;
      const isWaiting =
        other.confirmedAt !== undefined && other.confirmedAt < life.askedAt && !other.ackAsked;
      if (isWaiting && !together.includes(other.id))
        throw new Violation(`${life.id} overtakes ${other.id} of its group`);
    }
  }

  #life(id: string): Life {
    const life = this.#lives.get(id);
    if (life === undefined) throw new Violation(`nobody ever sent ${id}`);
    return life;
  }

  #mayBe(queue: string, more: number): void {
    this.#atMost.set(queue, (this.#atMost.get(queue) ?? 0) + more);
  }
}

function addTo(map: Map<string, Life[]>, key: string, life: Life): void {
  const known = map.get(key);
  if (known === undefined) map.set(key, [life]);
  else known.push(life);
}
