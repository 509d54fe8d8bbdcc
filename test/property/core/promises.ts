import { expect } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { audit, type Claim } from '../../support/history/named-history.ts';
import { readLabel, type Seen } from '../../support/core/inside.ts';

/** What the broker has promised about a message. */
interface Said {
  /** Its send was confirmed. */
  confirmed: boolean;
  /** `maybe`: its removal was requested, or it was delivered without a lease. `surely`: the removal was confirmed. */
  gone: 'no' | 'maybe' | 'surely';
  /** The channel from which the message was last delivered. */
  at?: ChannelName;
  /** It must not be delivered earlier. */
  readonly notBefore: number;
  /** It will expire by itself. */
  readonly mayExpire: boolean;
  /** A crash lost it before anybody requested its removal. */
  isLost?: boolean;
}

function claimOf({ confirmed, gone, mayExpire }: Said): Claim {
  if (gone === 'surely') return 'gone';
  return confirmed && gone === 'no' && !mayExpire ? 'owed' : 'possible';
}

/** What senders and holders were told of each message, by its text. */
export class Promises {
  readonly #said = new Map<string, Said>();
  /** Problems that holders noticed. They are collected, because the broker catches what a callback throws. */
  readonly #problems: string[] = [];

  sending(text: string, { notBefore = 0, mayExpire = false } = {}): void {
    this.#said.set(text, { confirmed: false, gone: 'no', notBefore, mayExpire });
  }

  #of(text: string): Said {
    const said = this.#said.get(text);
    if (said === undefined) throw new Error(`${text} came from nowhere`);
    return said;
  }

  confirmed(text: string): void {
    this.#of(text).confirmed = true;
  }

  /** Its sender was told that it is a duplicate of a stored message. */
  repeated(text: string, original: string): void {
    this.#of(text).gone = 'surely';
    const said = this.#of(original);
    if (said.isLost === true) this.#problems.push(`${text} is said to be ${original}, which is lost`);
    said.confirmed = true;
  }

  /** Records that its removal was requested. */
  ending(text: string): void {
    const said = this.#of(text);
    if (said.gone === 'no') said.gone = 'maybe';
  }

  /** The same for a whole queue. `seen` is what can be read now. */
  endingAllOf(channel: ChannelName, seen: readonly Seen[]): void {
    const isOf = (at: string | undefined): boolean =>
      at === channel || at?.startsWith(`${channel}.g.`) === true;
    for (const one of seen) if (isOf(one.channel)) this.ending(one.text);
    // A message may still be in the channel that last delivered it, and it is not visible there while it waits to be written
    // again.
    for (const [text, { at }] of this.#said) if (isOf(at)) this.ending(text);
  }

  /** Records that its removal was confirmed. */
  ended(text: string): void {
    this.#of(text).gone = 'surely';
  }

  /** `newest` holds, for each queue, the last message that this holder got as a first delivery. */
  handed(
    deliveries: readonly Delivery[],
    auto: boolean,
    now: number,
    newest = new Map<string, number>(),
  ): void {
    for (const delivery of deliveries) {
      const text = readLabel(delivery.message.body);
      const said = this.#of(text);
      if (said.gone === 'surely') this.#problems.push(`${text} came again`);
      said.at = delivery.channel;
      if (delivery.delayedTo > 0 && delivery.delayedTo > now) this.#problems.push(`${text} came too early`);
      if (said.notBefore > now && delivery.reRoutedFrom === '')
        this.#problems.push(`${text} came before its delay was over`);
      if (auto) this.ending(text);
      // A moved message, or one whose delay has ended, may come before an earlier send that is not durable yet.
      const isNew = delivery.receiveCount === 1 && delivery.reRoutedFrom === '' && delivery.delayedTo === 0;
      if (!isNew || delivery.channel === 'short') continue;
      if (delivery.sequence < (newest.get(delivery.channel) ?? 0))
        this.#problems.push(`${text} was delivered after a newer message of ${delivery.channel}`);
      newest.set(delivery.channel, delivery.sequence);
    }
  }

  /** Checks that each confirmed message exists once, and that no removed message exists. */
  check(seen: readonly Seen[]): void {
    expect(this.#problems).toEqual([]);
    const claims = [...this.#said].map(([text, said]) => [text, claimOf(said)] as const);
    audit(
      'the store',
      claims,
      seen.map(({ text }) => text),
    ).check();
  }

  /** The same after a crash. What was recovered is durable, and what was not must never return. */
  afterCrash(seen: readonly Seen[]): void {
    this.check(seen);
    const found = new Set(seen.map(({ text }) => text));
    for (const [text, said] of this.#said) {
      const isThere = found.has(text);
      if (!isThere && said.gone === 'no') said.isLost = true;
      Object.assign(said, { confirmed: isThere, gone: isThere ? 'no' : 'surely' });
    }
  }
}
