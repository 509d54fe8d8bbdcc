import type { OutgoingMessage, Provenance } from '../../../core/message.ts';
import { originOf, secondsLeft, type CopyOptions, type Message } from '../messages/message.ts';
import { encodePublish, type OutgoingPublish } from '../wire/encode.ts';
import type { Version } from '../wire/packets.ts';
import type { Subscriber } from './subscriber.ts';

/** What all queued copies of a message have in common. */
export interface CopySource {
  readonly message: Message;
  readonly clientId: string;
  readonly note?: string | undefined;
  readonly id: string | undefined;
  readonly provenance: Provenance | undefined;
  readonly now: number;
}

export function queuedCopy(
  source: CopySource,
  subscriber: Subscriber,
  options: CopyOptions,
): OutgoingMessage {
  const { message, clientId, note, id, provenance, now } = source;
  const expires = message.expiresAt > 0 && subscriber.expiresInQueue(options.qos);
  return {
    channel: subscriber.channel,
    body: message.payload,
    id,
    clientId,
    note,
    origin: originOf(message, options),
    policy: expires ? { expirationMs: Math.max(message.expiresAt - now, 0) } : undefined,
    transient: options.qos === 0,
    copyOf: undefined,
    provenance,
  };
}

/** Collects the queued copies of one message. Equal ones end up next to each other, so that the core stores their content once. */
export class QueuedCopies {
  readonly #source: CopySource;
  readonly #variants: { readonly key: string | number; readonly copies: OutgoingMessage[] }[] = [];

  constructor(source: CopySource) {
    this.#source = source;
  }

  add(subscriber: Subscriber, options: CopyOptions): void {
    const { qos, retain, subscriptionIds } = options;
    const flags = qos + (retain ? 4 : 0) + (subscriber.expiresInQueue(qos) ? 8 : 0);
    const key = subscriptionIds.length === 0 ? flags : `${flags} ${subscriptionIds.join()}`;
    const copies = this.#variants.find((one) => one.key === key)?.copies;
    const original = copies?.[0];
    if (original === undefined)
      this.#variants.push({ key, copies: [queuedCopy(this.#source, subscriber, options)] });
    else copies?.push({ ...original, channel: subscriber.channel, copyOf: original });
  }

  list(): OutgoingMessage[] {
    const [first] = this.#variants;
    return first !== undefined && this.#variants.length === 1
      ? first.copies
      : this.#variants.flatMap(({ copies }) => copies);
  }
}

/** A message as a QoS 0 packet. It is encoded once for all clients that get the same bytes. */
export class DirectCopy {
  readonly message: Message;
  readonly #now: number;
  readonly #packets: (Buffer | undefined)[] = [];

  constructor(message: Message, now: number) {
    this.message = message;
    this.#now = now;
  }

  publishOf(retain: boolean, subscriptionIds: readonly number[]): OutgoingPublish {
    const { topic, payload, forwarded } = this.message;
    const expirySeconds = secondsLeft(this.message, this.#now);
    return {
      topic,
      payload,
      qos: 0,
      retain,
      isDuplicate: false,
      packetId: 0,
      forwarded,
      expirySeconds,
      subscriptionIds,
    };
  }

  /** Without subscription identifiers and without a topic alias. */
  packetOf(version: Version, retain: boolean): Buffer | undefined {
    return (this.#packets[(version === 5 ? 2 : 0) + (retain ? 1 : 0)] ??= encodePublish(
      version,
      this.publishOf(retain, []),
    ));
  }
}
