import { expiryTime } from '../../../base/expiry.ts';
import { topicChannel } from '../topics/names.ts';
import { periodOf, type Clock, type Timer } from '../../../base/clock.ts';
import type { Holding, MemoryAccount, StoredState } from '../../../base/memory/account.ts';
import { SortedKeys } from '../../../base/sorted-keys.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { StorageQuotas } from '../../../core/storage-quotas/storage-quotas.ts';
import type { Tally } from '../../../core/storage-quotas/tally.ts';
import type { MqttConfig } from '../config.ts';
import { isExpired, type Message } from '../messages/message.ts';
import { pack, type Packed } from '../messages/packed.ts';
import { hasWildcards, literalPrefix, matcherOf } from '../topics/filters.ts';
import { deleteState, putState } from './state-map.ts';
import type { Writer } from './writer.ts';

export const RETAINED_KEY = 'retained ';
/** How often expired messages are deleted. None is delivered in the meantime. */
const SWEEP_MS = 60_000;
const TOPICS_PER_STEP = 128;
/** The objects of a retained message, with its entries in the indexes and in the state map. */
const ENTRY_BYTES = 900;

export type RetainedMessage = Packed<{
  readonly clientId: string;
  readonly id: string | undefined;
  /** Unix ms. */
  readonly at: number;
}>;

/** A change that has been made in memory. `undo` takes it back if `record` cannot be stored. */
export interface RetainedChange {
  readonly record: OutgoingMessage;
  readonly undo: () => void;
}

/** The retained message of each topic. All are in memory, and the state map makes them durable. */
export class Retained implements StoredState {
  readonly #config: MqttConfig;
  readonly #clock: Clock;
  readonly #memory: MemoryAccount;
  readonly #writer: Pick<Writer, 'write'>;
  readonly #messages = new Map<string, RetainedMessage>();
  #topics = new SortedKeys();
  #sweep: Timer | undefined;
  bytes = 0;
  /** Set if there are storage quotas. */
  meter: { readonly quotas: StorageQuotas; readonly tally: Tally } | undefined;

  constructor(config: MqttConfig, clock: Clock, writer: Pick<Writer, 'write'>, memory: MemoryAccount) {
    this.#memory = memory;
    this.#config = config;
    this.#clock = clock;
    this.#writer = writer;
  }

  get memoryBytes(): number {
    return this.bytes + this.count * ENTRY_BYTES;
  }

  holdings(): [Holding] {
    return [{ kind: 'resource', name: 'MQTT retained messages', bytes: this.memoryBytes }];
  }

  get count(): number {
    return this.#messages.size;
  }

  get(topic: string): RetainedMessage | undefined {
    const retained = this.#messages.get(topic);
    return retained !== undefined && isExpired(retained.message, expiryTime(this.#clock))
      ? undefined
      : retained;
  }

  /** In code unit order. */
  topicsFrom(first: string): Iterable<string> {
    return this.#topics.from(first);
  }

  /** Also yields undefined after each short step of the search, so that the caller can pause. Messages may be set and deleted meanwhile. */
  *topicsMatching(filter: string): Generator<string | undefined, void> {
    if (!hasWildcards(filter)) {
      if (this.#messages.has(filter)) yield filter;
      return;
    }
    const prefix = literalPrefix(filter);
    const matches = matcherOf(filter);
    for (let next: string | undefined = prefix; next !== undefined;) {
      const topics: string[] = [];
      for (const topic of this.#topics.from(next))
        if (!topic.startsWith(prefix) || topics.push(topic) > TOPICS_PER_STEP) break;
      next = topics.length > TOPICS_PER_STEP ? topics.pop() : undefined;
      yield* topics.filter(matches);
      yield undefined;
    }
  }

  /**
   * Sets the topic's message, or deletes it if the payload is empty [MQTT-3.3.1-6]. It takes effect before it is durable, because a client
   * that subscribes in between would otherwise get neither this message nor its live copy. Undefined: nothing changes. Throws `limit`.
   */
  change(message: Message, note: RetainedMessage['note']): RetainedChange | undefined {
    const { topic } = message;
    const before = this.#messages.get(topic);
    const after = message.payload.length === 0 ? undefined : pack(message, note);
    if (after === undefined && before === undefined) return undefined;
    if (after !== undefined) this.#requireRoom(after, before);
    this.set(topic, after);
    return {
      record:
        after === undefined ? deleteState(RETAINED_KEY + topic) : putState(RETAINED_KEY + topic, after.bytes),
      undo: () => {
        if (this.#messages.get(topic) === after) this.set(topic, before);
      },
    };
  }

  /** Changes only the memory. */
  set(topic: string, retained: RetainedMessage | undefined): void {
    const before = this.#messages.get(topic);
    this.#count(topic, (retained?.bytes.length ?? 0) - (before?.bytes.length ?? 0));
    if (retained === undefined) {
      if (this.#messages.delete(topic)) this.#topics.delete(topic);
      return;
    }
    if (before === undefined) this.#topics.add(topic);
    this.#memory.stored.add(this);
    this.#messages.set(topic, retained);
    if (retained.message.expiresAt > 0) this.#sweepLater();
  }

  #count(topic: string, bytes: number): void {
    this.bytes += bytes;
    this.meter?.tally.add(this.meter.quotas.covering(topicChannel(topic)), bytes);
  }

  clear(): void {
    for (const [topic, { bytes }] of this.#messages) this.#count(topic, -bytes.length);
    this.#messages.clear();
    this.#memory.stored.delete(this);
    this.#topics = new SortedKeys();
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #requireRoom(after: RetainedMessage, before: RetainedMessage | undefined): void {
    const { maxRetainedMessages, maxRetainedBytes } = this.#config;
    const refusal = (limit: string, setting: string): BrokerError =>
      new BrokerError('limit', `Cannot retain the message: the limit of ${limit} is reached (${setting})`);
    if (before === undefined && this.#messages.size >= maxRetainedMessages)
      throw refusal(`${maxRetainedMessages} retained messages`, 'CONNECTORS_MQTT_MAX_RETAINED_MESSAGES');
    const growth = after.bytes.length - (before?.bytes.length ?? 0);
    if (growth > 0 && this.bytes + growth > maxRetainedBytes)
      throw refusal(`${maxRetainedBytes} retained bytes`, 'CONNECTORS_MQTT_MAX_RETAINED_BYTES');
    const quotas = growth > 0 ? this.meter?.quotas : undefined;
    const overQuota = quotas?.refusalAmong([topicChannel(after.message.topic)], (name) =>
      quotas.covering(name),
    );
    if (overQuota !== undefined) throw overQuota;
    if (growth > 0 && !this.#memory.mayGrow(...this.holdings()))
      throw refusal('memory for retained messages', 'STORE_MEMORY_MAX_BYTES');
  }

  #sweepLater(): void {
    this.#sweep ??= this.#clock.after(periodOf(this.#clock, SWEEP_MS), () => {
      this.#sweep = undefined;
      const now = expiryTime(this.#clock);
      const messages: OutgoingMessage[] = [];
      for (const [topic, { message }] of this.#messages) {
        if (isExpired(message, now)) {
          this.set(topic, undefined);
          messages.push(deleteState(RETAINED_KEY + topic));
        } else if (message.expiresAt > 0) this.#sweepLater();
      }
      // If this fails, the next start finds the messages expired.
      if (messages.length > 0) this.#writer.write({ messages, done: () => undefined });
    });
  }
}
