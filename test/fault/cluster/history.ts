import { Violation } from '../track.js';

/**
 * The order that a protocol guarantees.
 *
 * - `strict`: a message is delivered only when all earlier ones of its group are acknowledged or delivered with it.
 *   Going back to an unacknowledged one is allowed.
 * - `connection`: first deliveries on one connection are in order.
 * - `none`: any order.
 */
export type Order = 'strict' | 'connection' | 'none';

/** A message as a consumer gets it. */
export interface Taken {
  readonly sequence: number;
  /** The broker's message id, or undefined if the protocol has none. */
  readonly id?: string | undefined;
  /** Whether the broker flags it as a possible redelivery. */
  readonly redelivered?: boolean;
}

interface Fate {
  readonly group: number;
  /** Its index in its group. */
  readonly place: number;
  confirmed: boolean;
  /** Its sender has given up, so it may or may not be stored, and may arrive late. */
  abandoned: boolean;
  id: string | undefined;
  delivered: boolean;
  /** An acknowledgement was sent, and the broker may have it. */
  acking: boolean;
  /** The acknowledgement is durable. */
  acked: boolean;
}

/**
 * Records what happened to one queue's messages, in the order in which the clients saw it. Throws at the first violated
 * guarantee.
 */
export class History {
  readonly #name: string;
  readonly #order: Order;
  readonly #fates = new Map<number, Fate>();
  readonly #groups: number[][] = [];
  /** The index of each group's last delivered message. */
  readonly #last: number[] = [];
  /** The same, for the current connection only. */
  #lastHere: number[] = [];
  #next = 0;
  confirmed = 0;
  redelivered = 0;
  late = 0;

  constructor(name: string, order: Order) {
    this.#name = name;
    this.#order = order;
  }

  /** Starts a send and returns the message's number. The sends of one group are sequential. */
  send(group: number): number {
    const sequence = this.#next++;
    const members = (this.#groups[group] ??= []);
    this.#fates.set(sequence, {
      group,
      place: members.length,
      confirmed: false,
      abandoned: false,
      id: undefined,
      delivered: false,
      acking: false,
      acked: false,
    });
    members.push(sequence);
    return sequence;
  }

  confirm(sequence: number): void {
    this.#fate(sequence).confirmed = true;
    this.confirmed++;
  }

  /** Records that the sender has given up on the message. */
  abandon(sequence: number): void {
    this.#fate(sequence).abandoned = true;
  }

  /** Records that the consumer has reconnected. */
  connected(): void {
    this.#lastHere = [];
  }

  deliver({ sequence, id, redelivered = false }: Taken): void {
    const fate = this.#fate(sequence);
    if (fate.acked) throw this.#broken(`${sequence} was acknowledged for good and came back`);
    fate.id ??= id;
    if (fate.id !== id) throw this.#broken(`${sequence} is there twice, as ${fate.id} and ${id}`);
    if (fate.delivered) this.redelivered++;
    // An abandoned send may be stored after later ones.
    if (!fate.abandoned) this.#inOrder(sequence, fate, redelivered);
    else if (!fate.delivered && fate.place < (this.#last[fate.group] ?? -1)) this.late++;
    fate.delivered = true;
  }

  /** Records that an acknowledgement is about to be sent. */
  acking(sequence: number): void {
    this.#fate(sequence).acking = true;
  }

  /** Records that the acknowledgement is durable. */
  acked(sequence: number): void {
    this.#fate(sequence).acked = true;
  }

  /** The confirmed messages that have not been delivered yet. */
  get missing(): readonly number[] {
    return [...this.#fates].filter(([, fate]) => fate.confirmed && !fate.delivered).map(([one]) => one);
  }

  #inOrder(sequence: number, fate: Fate, redelivered: boolean): void {
    const { group, place } = fate;
    if (this.#order === 'strict') {
      const last = this.#last[group] ?? -1;
      for (let between = last + 1; between < place; between++) {
        const skipped = this.#groups[group]?.[between] ?? -1;
        const { confirmed, acking } = this.#fate(skipped);
        if (confirmed && !acking) throw this.#broken(`${sequence} came before ${skipped}, group ${group}`);
      }
    } else if (this.#order === 'connection' && !redelivered) {
      const last = this.#lastHere[group] ?? -1;
      if (place <= last) {
        throw this.#broken(`${sequence} came behind ${this.#groups[group]?.[last]} for the first time`);
      }
      this.#lastHere[group] = place;
    }
    this.#last[group] = place;
  }

  #fate(sequence: number): Fate {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) throw this.#broken(`${sequence} was never sent`);
    return fate;
  }

  #broken(what: string): Violation {
    return new Violation(`${this.#name}: ${what}`);
  }
}
