import type { Clock } from '../../../../base/clock.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { QueueUsage } from '../steps.ts';
import { POLLING_RISK } from './plan/findings.ts';
import type { SourceQueue } from './source-fields.ts';

const { reconnectMs, statisticsMs } = MIGRATION_LIMITS;

/** What the rest of the migration knows about a queue. */
export interface Surroundings {
  readonly clock: Clock;
  /** Whether applications are still being moved. */
  isFollowing(): boolean;
  isShovelled(): boolean;
  /** Names a queue that gets this one's dead letters, and whose consumers have not moved. */
  unmovedTarget(): string | undefined;
}

/** What one survey has found out about a queue. */
export interface Sighting {
  /** When the survey began. */
  readonly at: number;
  readonly queue: SourceQueue;
  /** How often clients have asked RabbitMQ for one of its messages with `basic.get`. Undefined if that is unknown. */
  readonly gets: number | undefined;
  readonly usage: QueueUsage;
}

/** Knows on which side the consumers of a queue are, and so whether its messages may be forwarded. */
export class ConsumerWatch {
  inRabbitMq = 0;
  inPolymq: QueueUsage = { messages: 0, consumers: 0, isPolled: false, expired: 0 };
  /** Forwarded messages that have expired in Polymq, because their consumers were in RabbitMQ. */
  expired = 0;
  readonly #around: Surroundings;
  readonly #startedAt: number;
  /** When RabbitMQ last had a consumer, and a polling client. */
  #usedAt = -Infinity;
  #polledAt = -Infinity;
  #gets = 0;
  #arePollsKnown = false;
  #hasHadConsumers = false;
  /** Whether the consumers that have left are known to hold nothing that later messages would overtake. */
  #isReleased: boolean;

  constructor(around: Surroundings, { consumers, messages_unacknowledged: held }: SourceQueue) {
    this.#around = around;
    this.#startedAt = around.clock.now();
    this.#isReleased = held === 0;
    if (consumers !== undefined) this.seeConsumers(consumers);
  }

  get isPolledInRabbitMq(): boolean {
    return this.#around.clock.now() < this.#polledAt + reconnectMs;
  }

  /** Whether Polymq has messages that only clients of RabbitMQ ask for. */
  get hasStranded(): boolean {
    return this.#isUsedInRabbitMq && !this.#isUsedInPolymq && this.inPolymq.messages > 0;
  }

  /** Whether its consumers are in RabbitMQ, or must be expected back there. */
  get isUnmoved(): boolean {
    return this.inRabbitMq > 0 || (!this.#isUsedInPolymq && this.#whyExpectedBack() !== undefined);
  }

  seeConsumers(count: number): void {
    this.inRabbitMq = count;
    if (count > 0) this.#noteUse();
  }

  /** Call it when a survey has failed. */
  forgetPolls(): void {
    this.#arePollsKnown = false;
  }

  see({ at, queue, gets, usage }: Sighting, hasForwarded: boolean): void {
    this.#arePollsKnown = gets !== undefined;
    // The command itself polls an auto-delete queue.
    if (gets !== undefined && gets > this.#gets && !queue.auto_delete) this.#polledAt = this.#noteUse();
    this.#gets = gets ?? this.#gets;
    const isCurrent = at > this.#usedAt + (queue.type === 'classic' ? 0 : statisticsMs);
    if (isCurrent && queue.messages_unacknowledged === 0) this.#isReleased = true;
    const expired = Math.max(usage.expired - this.inPolymq.expired, 0);
    this.inPolymq = usage;
    // A poll may be an operator's peek, which does not mean that a client must be expected back.
    if (usage.consumers > 0) this.#hasHadConsumers = true;
    if (hasForwarded && !this.#isUsedInPolymq && this.#isUsedInRabbitMq) this.expired += expired;
  }

  /** Undefined if its messages may be forwarded. */
  whyWaiting(): string | undefined {
    const reason = this.#whyUsedInRabbitMq();
    if (reason !== undefined || this.#arePollsKnown || !this.#around.isFollowing()) return reason;
    return `RabbitMQ's statistics have not shown whether a client polls it (--accept ${POLLING_RISK})`;
  }

  #whyUsedInRabbitMq(): string | undefined {
    const around = this.#around;
    if (this.inRabbitMq > 0) return 'it has consumers in RabbitMQ';
    if (around.isFollowing() && around.isShovelled()) return 'a shovel reads it in RabbitMQ';
    if (around.isFollowing() && this.isPolledInRabbitMq) return 'a client polls it in RabbitMQ';
    if (!this.#isReleased) return 'a client of RabbitMQ may still hold unacknowledged messages';
    if (this.#isUsedInPolymq) return undefined;
    const target = around.unmovedTarget();
    if (target !== undefined) return `it dead-letters to ${target}, whose consumers have not moved`;
    return this.#whyExpectedBack();
  }

  get #isUsedInRabbitMq(): boolean {
    return this.inRabbitMq > 0 || this.isPolledInRabbitMq;
  }

  get #isUsedInPolymq(): boolean {
    return this.inPolymq.consumers > 0 || this.inPolymq.isPolled;
  }

  /** A consumer may be gone for a reconnect or for a night, so only its arrival in Polymq shows that it has moved. */
  #whyExpectedBack(): string | undefined {
    const isFollowing = this.#around.isFollowing();
    if (isFollowing && this.#hasHadConsumers) return 'its consumers have not connected to Polymq';
    const since = isFollowing ? this.#startedAt : this.#usedAt;
    return this.#around.clock.now() < since + reconnectMs ? 'a consumer may be reconnecting' : undefined;
  }

  #noteUse(): number {
    this.#hasHadConsumers = true;
    this.#isReleased = false;
    this.#usedAt = this.#around.clock.now();
    return this.#usedAt;
  }
}
