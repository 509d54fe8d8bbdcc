import type { QueueGroups } from '../../core/group-types.ts';
import type { QueueStats } from '../../core/queue-stats-types.ts';

/** This many messages without the header are evidence enough, or `ALL_MESSAGES_MIN` if they are all that the queue has received. */
const SAMPLED_MESSAGES_MIN = 100;
const ALL_MESSAGES_MIN = 3;
/** The warning ends when no sample has had such a message for this long. */
const SHOWN_MS = 300_000;

/**
 * Whether one queue's messages have its group header. It knows only the messages that were there at a sample. A queue may mix messages
 * with and without a group, so a single one with the header settles the question.
 */
export class HeaderWatch {
  readonly header: string;
  #hasSeenKey = false;
  #keyless = 0;
  #lastSequence = 0;
  #lastSeenAt = 0;
  #isCertain = false;

  constructor(header: string) {
    this.header = header;
  }

  sample(groups: QueueGroups, { sent }: Pick<QueueStats, 'sent'>, now: number): void {
    if (this.#hasSeenKey) return;
    const { hasKey, keyless } = groups.sampleKeys(this.#lastSequence);
    this.#hasSeenKey = hasKey;
    if (keyless.length === 0) return;
    // A requeued message may get a new sequence, and would count again.
    const added = keyless.filter((sequence) => sequence > this.#lastSequence).length;
    this.#keyless = Math.min(this.#keyless + added, Math.max(sent, keyless.length));
    this.#lastSequence = Math.max(this.#lastSequence, ...keyless);
    this.#lastSeenAt = now;
    this.#isCertain ||=
      this.#keyless >= SAMPLED_MESSAGES_MIN || (this.#keyless >= ALL_MESSAGES_MIN && this.#keyless === sent);
  }

  /** The number of messages that were seen without the header. Undefined unless that is a problem. */
  missingIn(now: number): number | undefined {
    const isProblem = this.#isCertain && !this.#hasSeenKey && now - this.#lastSeenAt < SHOWN_MS;
    return isProblem ? this.#keyless : undefined;
  }
}
