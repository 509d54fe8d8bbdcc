import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { StoredMessage } from '../../../src/core/message.ts';
import { History, Violation } from '../history.ts';
import { idOf } from '../node.ts';
import { baseOf, DEAD, WORK } from './channels.ts';

/** A message in one channel. A fan-out makes several copies of one message. */
export interface Copy {
  readonly id: string;
  readonly channel: ChannelName;
}

/** A delivery, or an event. */
export interface Seen {
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly message: StoredMessage;
  readonly reRoutedFrom?: string;
}

export function keyOf({ message, channel, reRoutedFrom = '' }: Seen): string {
  return reRoutedFrom === ''
    ? `${idOf(message)}@${baseOf(channel)}`
    : movedKeyOf(`${idOf(message)}@${baseOf(reRoutedFrom as ChannelName)}`);
}

const MOVED = ' moved';
const movedKeyOf = (key: string): string => key + MOVED;
const keyOfCopy = ({ id, channel }: Copy): string => `${id}@${baseOf(channel)}`;

/**
 * Records the copies of each message in a history, so that each must be stored once and is never in two queues. It checks that they
 * keep their sender's order across partitions.
 */
export class Ledger {
  readonly history = new History();
  readonly #sequences = new Map<string, number>();
  /** The copies that took the same route to the same channel, in the order of the calls. */
  readonly #lines = new Map<string, { readonly key: string; readonly call: { isConfirmed: boolean } }[]>();
  /** The copies that may have moved to another queue, and those that a client may have acknowledged. */
  readonly #leaving = new Set<string>();
  readonly #acknowledged = new Set<string>();
  readonly #refused: string[] = [];
  /** The number of copies that reached another queue. */
  moved = 0;

  /**
   * Records the request for an atomic batch. Calls with the same `way` must keep their order, and `isDirect` means that
   * no outbox is involved. Returns the function to call when this call is confirmed.
   */
  asked(batch: string, copies: readonly Copy[], way: string, isDirect: boolean): () => void {
    const call = { isConfirmed: false };
    const lives = copies.map((copy) => {
      const [key, queue] = [keyOfCopy(copy), baseOf(copy.channel)];
      const line = this.#lines.get(`${way} ${queue}`) ?? [];
      this.#lines.set(`${way} ${queue}`, line);
      line.push({ key, call });
      return { id: key, queue, group: isDirect && queue !== copy.channel ? copy.channel : '' };
    });
    this.history.asked(batch, lives);
    return () => {
      call.isConfirmed = true;
      this.history.stored(batch);
    };
  }

  /** Records that a partition's leader dispatched these messages. */
  dispatched(deliveries: readonly Seen[], epoch: number, partition: number): void {
    const keys = deliveries.map(keyOf);
    this.history.dispatched(keys, epoch, partition);
    deliveries.forEach(({ channel, sequence }, i) => {
      const key = keys[i] as string;
      this.#place(key, sequence);
      if (channel === WORK) this.mayLeave([key]);
    });
  }

  /** Records the sequence that the leader reported for a copy. */
  placed(copy: Copy, sequence: number): void {
    this.#place(keyOfCopy(copy), sequence);
  }

  /** Records that a node has said that their send had no effect. */
  refused(copies: readonly Copy[]): void {
    this.#refused.push(...copies.map(keyOfCopy));
  }

  mayLeave(keys: readonly string[]): void {
    for (const key of keys) {
      if (this.#leaving.has(key)) continue;
      this.#leaving.add(key);
      const id = movedKeyOf(key);
      this.history.asked(id, [{ id, queue: DEAD, group: '' }]);
    }
    this.history.ackAsked(keys);
  }

  /** Records that a node confirmed the move of these copies as durable. */
  left(keys: readonly string[]): void {
    this.history.acked(keys, true, 0);
    for (const key of keys) this.history.stored(movedKeyOf(key));
  }

  ackAsked(keys: readonly string[]): void {
    for (const key of keys) this.#acknowledged.add(key);
    this.history.ackAsked(keys);
  }

  /** Records that a node confirmed the removal of these copies as durable. */
  acked(keys: readonly string[]): void {
    this.history.acked(keys, true, 0);
  }

  /** Call it after the last drain. */
  checkEnd(): void {
    // A copy that no client has got from its first queue in the end is owed to the next.
    for (const key of this.#leaving) if (!this.#acknowledged.has(key)) this.history.stored(movedKeyOf(key));
    this.history.checkEnd();
    for (const key of this.#refused)
      if (this.#sequences.has(key)) throw new Violation(`${key} is stored, although its send was refused`);
    for (const line of this.#lines.values()) {
      const keys = line.filter(({ call }) => call.isConfirmed).map(({ key }) => key);
      keys.forEach((key, i) => {
        const before = keys[i - 1] ?? '';
        if ((this.#sequences.get(key) ?? Infinity) < (this.#sequences.get(before) ?? 0))
          throw new Violation(`${key} overtakes ${before}, which the same node sent before`);
      });
    }
  }

  #place(key: string, sequence: number): void {
    this.history.placed(key, sequence);
    if (this.#sequences.has(key)) return;
    this.#sequences.set(key, sequence);
    if (!key.includes(MOVED)) return;
    this.moved++;
    this.history.acked([key.slice(0, key.indexOf(MOVED))], true, 0);
  }
}
