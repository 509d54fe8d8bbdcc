import type { PauseState } from '../../../kit/delivery/run-as-user.ts';
import { StepLoop } from '../../../kit/delivery/step-loop.ts';
import { Slice } from '../../../../base/slices.ts';
import { StepBudget } from '../../../../base/step-budget.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import type { LogEvent } from '../../../../core/log-types.ts';
import { archiveChannel, replayChannel } from '../../shared/names.ts';
import { AwsError } from '../../wire/error.ts';
import { archivedContent } from './archive.ts';
import { copyOrDeadLetter, type Copy } from '../publishing/copies.ts';
import { limitedQueues, storeWithRecords } from '../publishing/store-copies.ts';
import { FilterValues, FILTER_STEPS_MAX } from '../filters/filter-values.ts';
import { isUnderWay, replaySpan, type ReplayStatus } from './replay-policy.ts';
import { replayChanges } from './replay-progress.ts';
import type { Subscription } from '../subscriptions/subscription.ts';
import { SUBSCRIPTION_KIND } from '../topics/topic-registry.ts';
import type { PublishContext } from '../publishing/context.ts';

/** Limits on the messages and bytes replayed in one step. */
const STEP_EVENTS_MAX = 100;
const STEP_BYTES_MAX = 4 * 1024 * 1024;
/** The longest delay that a timer supports. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * One replay. Each step enqueues copies and the replay cursor in one journal entry, so a crash neither
 * repeats nor skips a message. The subscription gets no live messages during the replay. The switch to live
 * messages happens while publishing is paused, so every message arrives once and in order.
 */
export class ReplayRun {
  readonly topic: string;
  readonly #services: PublishContext;
  readonly #key: string;
  readonly #id: string;
  readonly #loop: StepLoop;
  /** The sequence of the last archived message that was processed. */
  #position: number | undefined;

  constructor(services: PublishContext, { key, record }: Subscription, pause: PauseState) {
    this.topic = record.topic;
    this.#services = services;
    this.#key = key;
    this.#id = record.replay?.id ?? '';
    const hasArchive = (): boolean => this.#hasArchive();
    this.#loop = new StepLoop({
      clock: services.clock,
      // A paused replay whose archive is deleted takes one more step, in which it fails.
      pause: {
        get reason() {
          return hasArchive() ? pause.reason : undefined;
        },
      },
      step: (stopping) => this.#advance(stopping),
      onFailure(error) {
        const { kind, message } = BrokerError.from(error);
        if (kind !== 'draining')
          services.log.warn('An SNS archive replay step failed; retrying', { subscription: key, message });
      },
    });
  }

  /** Ends the current wait, because a message was published, or the topic or the subscription has changed. */
  update(): void {
    this.#loop.update();
  }

  /** Stops after the current step. The replay stays active in the registry, so that it can resume. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #hasArchive(): boolean {
    return this.#services.broker.logStats(archiveChannel(this.topic)) !== undefined;
  }

  /** Runs one step. Returns whether more is left, or how long to wait for the end of the replay's time range. */
  async #advance(stopping: AbortSignal): Promise<boolean | { readonly waitMs: number }> {
    const subscription = this.#subscription();
    if (subscription === undefined) return false;
    if (!this.#hasArchive()) {
      await this.#settle('Failed');
      return false;
    }
    if (subscription.record.replay?.status === 'Pending') await this.#settle('In progress');
    const { until = -Infinity } = this.#span(subscription);
    if (await this.#step(subscription)) return true;
    const left = until - this.#services.clock.now();
    if (left >= 0) return { waitMs: Math.min(left + 1, TIMER_MS_MAX) };
    await this.#services.publishGates.exclusively(this.topic, async () => {
      for (;;) {
        const now = this.#subscription();
        if (now === undefined || stopping.aborted) return;
        if (!(await this.#step(now))) break;
      }
      await this.#settle('Completed');
    });
    return false;
  }

  #span({ record }: Subscription): ReturnType<typeof replaySpan> {
    return replaySpan(record.attributes['ReplayPolicy'] ?? '');
  }

  /** The subscription, or undefined if this is no longer its active replay. */
  #subscription(): Subscription | undefined {
    const subscription = this.#services.topics.findSubscription(this.#key);
    const replay = subscription?.record.replay;
    return replay?.id === this.#id && isUnderWay(replay) ? subscription : undefined;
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
    await broker.refresh(limitedQueues(this.#services, [subscription]));
    // The cursor goes first, so a cluster writes the entry on its partition and routes the copies as usual.
    const records = [this.#cursorMessage(last.sequence)];
    await storeWithRecords(this.#services, broker, { records, copies }, { form: 'send', onlyAsLeader: true });
    this.#position = last.sequence;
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
          subscription: this.#key,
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
    const body = Buffer.from(JSON.stringify({ id: this.#id, position }));
    return { channel: replayChannel(this.#key), body };
  }

  /** The position to continue after: the saved replay cursor, or just before the time range begins. */
  async #begin(subscription: Subscription): Promise<number> {
    const { broker } = this.#services;
    const [cursor] = await broker.peek(replayChannel(this.#key), 1);
    if (cursor !== undefined) {
      const { body } = cursor.message;
      const kept = JSON.parse(Buffer.from(body).toString()) as { id: string; position: number };
      if (kept.id === this.#id) return kept.position;
    }
    return (await broker.sequenceAt(archiveChannel(this.topic), this.#span(subscription).from)) - 1;
  }

  async #settle(status: ReplayStatus): Promise<void> {
    const { broker } = this.#services;
    await retryOnConflict(broker, async () => {
      const subscription = this.#subscription();
      if (subscription === undefined) return;
      const { key, record, version } = subscription;
      const value = { ...record, replay: { id: this.#id, status } };
      const over = status === 'In progress' ? [] : replayChanges(key, false);
      await broker.change([{ do: 'put', kind: SUBSCRIPTION_KIND, key, value, expected: version }, ...over]);
    });
  }
}
