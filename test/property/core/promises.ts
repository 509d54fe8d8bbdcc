import { expect } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.js';
import type { Delivery } from '../../../src/core/queue-types.js';
import { textOf, type Seen } from '../../support/core/inside.js';

/** What was said about a message, and so what has to hold. */
interface Said {
  /** Its sender was told that it is safe. */
  confirmed: boolean;
  /** `maybe`: somebody asked for its end, or had it for good. `surely`: and was told that it is so. */
  gone: 'no' | 'maybe' | 'surely';
  /** The channel from which the message was last delivered. */
  at?: ChannelName;
  /** Nobody may have it earlier. */
  readonly notBefore: number;
  /** It goes by itself one day. */
  readonly mayExpire: boolean;
  /** A crash took it before anybody asked for its end. */
  isLost?: boolean;
}

/** What senders and holders were told of each message, by its text. */
export class Promises {
  readonly #said = new Map<string, Said>();
  /** What holders noticed: the broker catches what they throw. */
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

  /** Its sender was told that it is another one, which is safe. */
  repeated(text: string, original: string): void {
    this.#of(text).gone = 'surely';
    const said = this.#of(original);
    if (said.isLost === true) this.#problems.push(`${text} is said to be ${original}, which is lost`);
    said.confirmed = true;
  }

  /** Somebody asks for its end. */
  ending(text: string): void {
    const said = this.#of(text);
    if (said.gone === 'no') said.gone = 'maybe';
  }

  /** Likewise for all of a queue; `seen` is what can be read now. */
  endingAllOf(channel: ChannelName, seen: readonly Seen[]): void {
    const isOf = (at: string | undefined): boolean =>
      at === channel || at?.startsWith(`${channel}.g.`) === true;
    for (const one of seen) if (isOf(one.channel)) this.ending(one.text);
    // A message may still be in the channel that last delivered it, and it is not visible there while it waits to be written
    // again.
    for (const [text, { at }] of this.#said) if (isOf(at)) this.ending(text);
  }

  /** And was told that it is so. */
  ended(text: string): void {
    this.#of(text).gone = 'surely';
  }

  /** `newest`: by queue, of the last message that the same holder got and nobody had before. */
  handed(
    deliveries: readonly Delivery[],
    auto: boolean,
    now: number,
    newest = new Map<string, number>(),
  ): void {
    for (const delivery of deliveries) {
      const text = textOf(delivery.message.body);
      const said = this.#of(text);
      if (said.gone === 'surely') this.#problems.push(`${text} came again`);
      said.at = delivery.channel;
      if (delivery.delayedTo > 0 && delivery.delayedTo > now) this.#problems.push(`${text} came too early`);
      if (said.notBefore > now && delivery.reRoutedFrom === '')
        this.#problems.push(`${text} came before its delay was over`);
      if (auto) this.ending(text);
      // What was moved, or had its delay behind it, is there before what was sent earlier and is still on its way.
      const isNew = delivery.receiveCount === 1 && delivery.reRoutedFrom === '' && delivery.delayedTo === 0;
      if (!isNew || delivery.channel === 'short') continue;
      if (delivery.sequence < (newest.get(delivery.channel) ?? 0))
        this.#problems.push(`${text} was delivered after a newer message of ${delivery.channel}`);
      newest.set(delivery.channel, delivery.sequence);
    }
  }

  /** What was confirmed is there, once; what ended for good is not. */
  check(seen: readonly Seen[]): void {
    expect(this.#problems).toEqual([]);
    const found = new Set<string>();
    for (const { text } of seen) {
      if (found.has(text)) expect.fail(`${text} is there twice`);
      found.add(text);
    }
    for (const [text, { confirmed, gone, mayExpire }] of this.#said) {
      if (confirmed && gone === 'no' && !mayExpire && !found.has(text))
        expect.fail(`${text} was confirmed and is lost`);
      if (gone === 'surely' && found.has(text)) expect.fail(`${text} is there again`);
    }
  }

  /** Likewise; and what is on disk now was read from there, what is not can never come back. */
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
