import type { Entity } from '../entities/entity.ts';
import { TOPIC } from '../resources/kinds.ts';

/** Topics whose sends are counted between two readings. Nothing reads them while the history is off. */
const TOPICS_MAX = 10_000;

/** Counts sent messages for the metrics, and for the rates of topics, which have no log that would count them. */
export class SendCounts {
  readonly #counters: { sent_messages_total: number };
  #byTopic = new Map<string, number>();

  constructor(counters: { sent_messages_total: number }) {
    this.#counters = counters;
  }

  add({ kind, key }: Entity, count: number): void {
    this.#counters.sent_messages_total += count;
    if (kind !== 'topic') return;
    const before = this.#byTopic.get(key);
    if (before !== undefined || this.#byTopic.size < TOPICS_MAX)
      this.#byTopic.set(key, (before ?? 0) + count);
  }

  take(): readonly { readonly kind: string; readonly id: string; readonly count: number }[] {
    const taken = this.#byTopic;
    this.#byTopic = new Map();
    return Array.from(taken, ([id, count]) => ({ kind: TOPIC, id, count }));
  }
}
