import type { Clock } from '../../../base/clock.ts';
import { LinkedMap } from '../../../base/linked-map.ts';

const TOPICS_MAX = 10_000;
const TOPIC_LENGTH_MAX = 1024;
/** A topic is listed for this long after its last message. */
const LISTED_MS = 24 * 3_600_000;

interface Activity {
  lastAt: number;
  /** The publishes that `takeCounts` has not reported yet. */
  count: number;
}

/** The topics that were published to lately. A topic has no other existence, so the console lists these. */
export class RecentTopics {
  /** The publishes that no queue or log has got, since the last `takeUnstored`. */
  unstored = 0;
  readonly #clock: Clock;
  readonly #topics = new LinkedMap<string, Activity>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(topic: string, now: number): void {
    const known = this.#topics.get(topic);
    if (known !== undefined) {
      known.lastAt = now;
      known.count++;
    } else if (topic.length <= TOPIC_LENGTH_MAX) {
      this.#topics.set(topic, { lastAt: now, count: 1 });
      this.#topics.trim(TOPICS_MAX);
    }
  }

  has(topic: string): boolean {
    return (this.#topics.get(topic)?.lastAt ?? -Infinity) > this.#clock.now() - LISTED_MS;
  }

  *names(): Iterable<string> {
    const oldest = this.#clock.now() - LISTED_MS;
    for (const [topic, { lastAt }] of this.#topics) if (lastAt > oldest) yield topic;
  }

  *takeCounts(): Iterable<readonly [topic: string, count: number]> {
    for (const [topic, activity] of this.#topics) {
      const { count } = activity;
      activity.count = 0;
      if (count > 0) yield [topic, count];
    }
  }

  takeUnstored(): number {
    const { unstored } = this;
    this.unstored = 0;
    return unstored;
  }

  clear(): void {
    this.#topics.trim(0);
  }
}
