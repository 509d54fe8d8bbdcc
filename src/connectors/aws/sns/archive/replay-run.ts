import { Slice } from '../../../../base/slices.js';
import { StepBudget } from '../../../../base/step-budget.js';
import { within } from '../../../../base/within.js';
import { BrokerError } from '../../../../core/errors.js';
import { retryOnConflict } from '../../../../core/registry/conflicts.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import type { LogEvent } from '../../../../core/log-types.js';
import { MandateWatch } from '../../../kit/delivery/mandate.js';
import { archiveChannel, replayChannel } from '../../shared/names.js';
import { AwsError } from '../../wire/error.js';
import { subscriptionMandate } from '../subscriptions/owner.js';
import { archivedContent } from './archive.js';
import { copyOrDeadLetter, type Copy } from '../publishing/copies.js';
import { handleRefused } from '../publishing/store-copies.js';
import { FilterValues, FILTER_STEPS_MAX } from '../filters/filter-values.js';
import { isUnderWay, replaySpan } from './replay-policy.js';
import type { ReplayStatus } from './replay-policy.js';
import { replayChanges } from './replay-progress.js';
import type { Subscription } from '../subscriptions/subscription.js';
import { SUBSCRIPTION_KIND } from '../topics/topic-registry.js';
import type { PublishContext } from '../publishing/context.js';

/** Limits on the messages and bytes replayed in one step. */
const STEP_EVENTS_MAX = 100;
const STEP_BYTES_MAX = 4 * 1024 * 1024;
/** Pause before a failed step is tried again. */
const RETRY_MS = 1_000;
/** The longest delay that a timer supports. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export interface ReplayTask {
  readonly key: string;
  readonly topic: string;
  readonly id: string;
  /** The subscription's previous replay, which must finish first. */
  readonly after: Promise<void> | undefined;
  /** Runs `work` while publishing to the topic is paused. */
  readonly exclusively: <T>(work: () => Promise<T>) => Promise<T>;
}

/**
 * One replay. Each step enqueues copies and the replay cursor in one journal entry, so a crash neither
 * repeats nor skips a message. The subscription gets no live messages during the replay. The switch to live
 * messages happens while publishing is paused, so every message arrives once and in order.
 */
export class ReplayRun {
  readonly id: string;
  readonly topic: string;
  /** Resolves when the replay has stopped. Never rejects. */
  readonly finished: Promise<void>;
  readonly #services: PublishContext;
  readonly #task: ReplayTask;
  readonly #mandate: MandateWatch;
  /** The sequence of the last archived message that was processed. */
  #position: number | undefined;
  #interrupted = false;
  #wake: (() => void) | undefined;

  constructor(services: PublishContext, task: ReplayTask) {
    this.#services = services;
    this.#task = task;
    this.id = task.id;
    this.topic = task.topic;
    this.#mandate = new MandateWatch(services, {
      label: `replay of SNS subscription ${task.key}`,
      mandate: () => {
        const subscription = this.#subscription();
        return subscription && subscriptionMandate(subscription.record);
      },
      onChange: () => this.wake(),
    });
    this.finished = this.#run().finally(this.#mandate.close);
  }

  get isInterrupted(): boolean {
    return this.#interrupted;
  }

  /** Ends the current pause, because a message was published or the topic changed. */
  wake(): void {
    this.#wake?.();
  }

  /** Stops this run but leaves the replay active in the registry, so that it can resume. */
  async interrupt(): Promise<void> {
    this.#interrupted = true;
    this.#wake?.();
    await this.finished;
  }

  async #run(): Promise<void> {
    await this.#task.after;
    // Yield, so that the caller that started the replay continues first.
    await Promise.resolve();
    while (!this.#interrupted) {
      try {
        if (await this.#advance()) return;
      } catch (error) {
        const { kind, message } = BrokerError.from(error);
        if (kind === 'draining') return;
        const { key } = this.#task;
        this.#services.log.warn('An SNS archive replay step failed; retrying', {
          subscription: key,
          message,
        });
        await this.#pause(RETRY_MS);
      }
    }
  }

  /** Runs one step or pause. Returns true when the replay is over. */
  async #advance(): Promise<boolean> {
    const subscription = this.#subscription();
    if (subscription === undefined) return true;
    if (this.#services.broker.logStats(archiveChannel(this.topic)) === undefined) {
      await this.#settle('Failed');
      return true;
    }
    this.#mandate.check();
    if (this.#mandate.reason !== undefined) {
      await this.#pause(RETRY_MS);
      return false;
    }
    if (subscription.record.replay?.status === 'Pending') await this.#settle('In progress');
    const { until } = this.#span(subscription);
    if (await this.#step(subscription)) return false;
    const left = until === undefined ? 0 : until - this.#services.clock.now();
    if (left >= 0 && until !== undefined) {
      await this.#pause(Math.min(left + 1, TIMER_MS_MAX));
      return false;
    }
    return this.#task.exclusively(async () => {
      for (;;) {
        const now = this.#subscription();
        if (now === undefined) return true;
        if (this.#interrupted) return false;
        if (!(await this.#step(now))) break;
      }
      await this.#settle('Completed');
      return true;
    });
  }

  #span({ record }: Subscription): ReturnType<typeof replaySpan> {
    return replaySpan(record.attributes['ReplayPolicy'] ?? '');
  }

  /** The subscription, or undefined if this is no longer its active replay. */
  #subscription(): Subscription | undefined {
    const subscription = this.#services.topics.findSubscription(this.#task.key);
    const replay = subscription?.record.replay;
    return replay?.id === this.id && isUnderWay(replay) ? subscription : undefined;
  }

  /** Replays the next archived messages; false when there are none. */
  async #step(subscription: Subscription): Promise<boolean> {
    const { broker } = this.#services;
    const channel = archiveChannel(this.topic);
    const position = (this.#position ??= await this.#begin(subscription));
    const events = await broker.readLog({
      channel,
      fromSequence: position + 1,
      max: STEP_EVENTS_MAX,
      maxBytes: STEP_BYTES_MAX,
    });
    const last = events.at(-1);
    if (last === undefined) return false;
    const copies = await this.#copies(subscription, events);
    if (copies === undefined) {
      await this.#settle('Failed');
      return true;
    }
    // The cursor goes first, so a cluster writes the entry on its partition and routes the copies as usual.
    const [, ...outcomes] = await broker.send(
      [this.#cursorMessage(last.sequence), ...copies.map(({ message }) => message)],
      {
        together: true,
        onlyAsLeader: true,
      },
    );
    this.#position = last.sequence;
    await handleRefused(this.#services, broker, copies, outcomes);
    return true;
  }

  /** Undefined if a message is too costly to match against the subscription's filter. */
  async #copies(subscription: Subscription, events: readonly LogEvent[]): Promise<Copy[] | undefined> {
    const { from, until = Infinity } = this.#span(subscription);
    const copies: Copy[] = [];
    const slice = new Slice();
    for (const { message } of events) {
      if (slice.isSpent()) await slice.next();
      const content = archivedContent(message);
      if (content === undefined || content.timestamp < from || content.timestamp > until) continue;
      const { filter } = subscription;
      // The message was accepted when it was published, so it gets the largest budget whatever its size.
      const values = new FilterValues(content.attributes, new StepBudget(FILTER_STEPS_MAX));
      try {
        if (filter !== undefined && !values.passes(filter, content.text)) continue;
      } catch (error) {
        if (!(error instanceof AwsError)) throw error;
        this.#services.log.warn('An SNS archive replay failed', {
          subscription: this.#task.key,
          message: error.message,
        });
        return undefined;
      }
      const copy = copyOrDeadLetter(this.#services, subscription, content);
      if (copy !== undefined) copies.push({ message: copy, subscription, content });
    }
    return copies;
  }

  /** Builds the replay cursor as a message for the progress queue. */
  #cursorMessage(position: number): OutgoingMessage {
    const body = Buffer.from(JSON.stringify({ id: this.id, position }));
    return { channel: replayChannel(this.#task.key), body };
  }

  /** The position to continue after: the saved replay cursor, or just before the time range begins. */
  async #begin(subscription: Subscription): Promise<number> {
    const { broker } = this.#services;
    const [cursor] = await broker.peek(replayChannel(this.#task.key), 1);
    if (cursor !== undefined) {
      const { body } = cursor.message;
      const kept = JSON.parse(Buffer.from(body).toString()) as { id: string; position: number };
      if (kept.id === this.id) return kept.position;
    }
    return (await broker.sequenceAt(archiveChannel(this.topic), this.#span(subscription).from)) - 1;
  }

  async #settle(status: ReplayStatus): Promise<void> {
    const { broker } = this.#services;
    await retryOnConflict(broker, async () => {
      const subscription = this.#subscription();
      if (subscription === undefined) return;
      const { key, record, version } = subscription;
      const value = { ...record, replay: { id: this.id, status } };
      const over = status === 'In progress' ? [] : replayChanges(key, false);
      await broker.change([{ do: 'put', kind: SUBSCRIPTION_KIND, key, value, expected: version }, ...over]);
    });
  }

  /** Waits for `ms`, or until woken or interrupted. */
  async #pause(ms: number): Promise<void> {
    if (this.#interrupted) return;
    await within(this.#services.clock, ms, new Promise<void>((resolve) => (this.#wake = resolve)));
    this.#wake = undefined;
  }
}
