import { NumberMap } from '../../../base/number-map.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { LeaseToken } from '../../../core/queue-types.js';

/** Who gets the room of a settled or expired delivery back. */
export interface CreditHolder {
  /** One delivery of it is over. */
  released(bytes: number): void;
}

interface Held extends LeaseToken {
  readonly holder: CreditHolder;
  readonly bytes: number;
  /** Unix ms. */
  readonly takenAt: number;
  leaseEndsAt: number;
  /** Its lease was extended: the client has seen it. */
  isSeen: boolean;
}

/** A delivery that a stream took. */
export interface TakenDelivery extends LeaseToken {
  readonly bytes: number;
  /** Unix ms. */
  readonly takenAt: number;
  readonly leaseEndsAt: number;
}

/**
 * The deliveries of one subscription that streams hold, so that an acknowledgement that comes as a call of its own gives
 * the room back to the stream the message went out on. Only for flow control: who owns a message is the core's to say.
 */
export class HeldDeliveries {
  /** Of the subscription's own channel, by sequence. */
  readonly #plain = new NumberMap<Held>();
  /** Of its ordering keys, by sequence. */
  readonly #ordered = new NumberMap<Held>();
  /** Those whose clients extend leases. */
  readonly #confirming = new Set<CreditHolder>();
  /** No lease ends before this. Unix ms. */
  #nextExpiry = Infinity;
  readonly #onEarlier: (nextExpiry: number) => void;

  /** `onEarlier` is told when `expire` is wanted earlier than before. */
  constructor(onEarlier: (nextExpiry: number) => void) {
    this.#onEarlier = onEarlier;
  }

  get count(): number {
    return this.#plain.size + this.#ordered.size;
  }

  add(channel: ChannelName, delivery: TakenDelivery, holder: CreditHolder): void {
    const { sequence, attempt, bytes, takenAt, leaseEndsAt } = delivery;
    // The message's former delivery is over, or it would not have come again.
    const former = this.#take(channel, delivery);
    former?.holder.released(former.bytes);
    const held: Held = {
      holder,
      channel: delivery.channel,
      sequence,
      attempt,
      bytes,
      takenAt,
      leaseEndsAt,
      isSeen: false,
    };
    this.#mapOf(channel, delivery).set(sequence, held);
    this.#expireBy(leaseEndsAt);
  }

  /** These are settled. */
  release(channel: ChannelName, tokens: readonly LeaseToken[]): void {
    for (const token of tokens) {
      const held = this.#find(channel, token);
      if (held === undefined) continue;
      this.#take(channel, token);
      held.holder.released(held.bytes);
    }
  }

  /** These are returned, and the later messages of their ordering keys with them. */
  recall(channel: ChannelName, tokens: readonly LeaseToken[]): void {
    const current = tokens.filter(
      (token) => token.channel !== channel && this.#find(channel, token) !== undefined,
    );
    this.#releaseKeysFrom(current);
    this.release(channel, tokens);
  }

  #releaseKeysFrom(tokens: readonly LeaseToken[]): void {
    if (tokens.length === 0) return;
    const firstOfKey = new Map<ChannelName, number>();
    for (const { channel, sequence } of tokens)
      firstOfKey.set(channel, Math.min(sequence, firstOfKey.get(channel) ?? Infinity));
    for (const held of this.#ordered.values()) {
      if (held.sequence < (firstOfKey.get(held.channel) ?? Infinity)) continue;
      this.#ordered.delete(held.sequence);
      held.holder.released(held.bytes);
    }
  }

  /** All leases are over. */
  releaseAll(): void {
    for (const map of [this.#plain, this.#ordered]) {
      const all = [...map.values()];
      map.clear();
      for (const { holder, bytes } of all) holder.released(bytes);
    }
  }

  /** The leases of these end at `leaseEndsAt` now. */
  extend(channel: ChannelName, tokens: readonly LeaseToken[], leaseEndsAt: number): void {
    for (const token of tokens) {
      const held = this.#find(channel, token);
      if (held === undefined) continue;
      held.leaseEndsAt = leaseEndsAt;
      held.isSeen = true;
      this.#confirming.add(held.holder);
    }
    if (tokens.length > 0) this.#expireBy(leaseEndsAt);
  }

  /** Gives back the room of leases that ran out. */
  expire(now: number): void {
    if (now < this.#nextExpiry) return;
    this.#nextExpiry = Infinity;
    let next = Infinity;
    this.#releaseKeysFrom(this.#ordered.values().filter(({ leaseEndsAt }) => leaseEndsAt <= now));
    for (const map of [this.#plain, this.#ordered]) {
      for (const [key, held] of map) {
        if (held.leaseEndsAt > now) {
          next = Math.min(next, held.leaseEndsAt);
          continue;
        }
        map.delete(key);
        held.holder.released(held.bytes);
      }
    }
    this.#expireBy(next);
  }

  #expireBy(at: number): void {
    if (at >= this.#nextExpiry) return;
    this.#nextExpiry = at;
    this.#onEarlier(at);
  }

  /**
   * The holder is gone; its leases live on without it. Gives the deliveries that its client cannot have seen: a client that
   * confirms what it receives, by extending leases, has confirmed all that was taken before `since` (Unix ms), but not these.
   */
  forget(channel: ChannelName, holder: CreditHolder, since: number): readonly LeaseToken[] {
    const unseen: LeaseToken[] = [];
    let confirms = this.#confirming.delete(holder);
    for (const map of [this.#plain, this.#ordered]) {
      for (const [key, held] of map) {
        if (held.holder !== holder) continue;
        map.delete(key);
        if (held.isSeen) continue;
        if (held.takenAt < since) confirms = false;
        unseen.push({
          channel: map === this.#plain ? channel : held.channel,
          sequence: held.sequence,
          attempt: held.attempt,
        });
      }
    }
    return confirms ? unseen : [];
  }

  #find(channel: ChannelName, token: LeaseToken): Held | undefined {
    const held = this.#mapOf(channel, token).get(token.sequence);
    return held?.attempt === token.attempt ? held : undefined;
  }

  #mapOf(channel: ChannelName, token: LeaseToken): NumberMap<Held> {
    return token.channel === channel ? this.#plain : this.#ordered;
  }

  #take(channel: ChannelName, token: LeaseToken): Held | undefined {
    const map = this.#mapOf(channel, token);
    const held = map.get(token.sequence);
    if (held !== undefined) map.delete(token.sequence);
    return held;
  }
}
