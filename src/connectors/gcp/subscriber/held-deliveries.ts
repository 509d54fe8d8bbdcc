import { NumberMap } from '../../../base/number-map.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LeaseToken } from '../../../core/queue-types.ts';

/** A stream that regains credit when one of its deliveries is settled or expires. */
export interface CreditHolder {
  /** Called when one of its deliveries has ended. */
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
 * The deliveries of one subscription that streams hold. When an acknowledgement arrives as a
 * separate call, this returns the credit to the stream that delivered the message. It serves only
 * flow control: the core decides who holds a message lease.
 */
export class HeldDeliveries {
  /** Deliveries without an ordering key, by sequence. */
  readonly #plain = new NumberMap<Held>();
  /** Deliveries with an ordering key, by sequence. */
  readonly #ordered = new NumberMap<Held>();
  /** The holders whose clients extend message leases. */
  readonly #confirming = new Set<CreditHolder>();
  /** No lease ends before this. Unix ms. */
  #nextExpiry = Infinity;
  readonly #onEarlier: (nextExpiry: number) => void;

  /** `onEarlier` is called when `expire` must run earlier than previously requested. */
  constructor(onEarlier: (nextExpiry: number) => void) {
    this.#onEarlier = onEarlier;
  }

  get count(): number {
    return this.#plain.size + this.#ordered.size;
  }

  add(channel: ChannelName, delivery: TakenDelivery, holder: CreditHolder): void {
    const { sequence, attempt, bytes, takenAt, leaseEndsAt } = delivery;
    // A redelivery means that the message's previous delivery has ended.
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

  /** Returns the credit of settled deliveries. */
  release(channel: ChannelName, tokens: readonly LeaseToken[]): void {
    for (const token of tokens) {
      const held = this.#find(channel, token);
      if (held === undefined) continue;
      this.#take(channel, token);
      held.holder.released(held.bytes);
    }
  }

  /**
   * Returns the credit of nacked deliveries, and of the later messages of their ordering keys,
   * which are requeued with them.
   */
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

  /** Returns the credit of all deliveries. */
  releaseAll(): void {
    this.#nextExpiry = Infinity;
    for (const map of [this.#plain, this.#ordered]) {
      const all = [...map.values()];
      map.clear();
      for (const { holder, bytes } of all) holder.released(bytes);
    }
  }

  /** Records that these message leases now end at `leaseEndsAt`. */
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

  /** Returns the credit of expired message leases. */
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
   * Forgets a holder's deliveries, whose message leases continue, and returns those that its client
   * has not seen. That is known only for a client that confirms receipt by extending leases: if it
   * has confirmed everything delivered before `since` (Unix ms), the unconfirmed rest is unseen.
   * Otherwise the result is empty.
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
