import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../base/clock.js';
import type { IdSource } from '../../../base/ids.js';
import type { Log } from '../../../base/log.js';
import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { BrokerError } from '../../../core/errors.js';
import type { OutgoingMessage } from '../../../core/message.js';
import type { EventDetails, MessageEventKind, MessageEvents } from '../../../core/ports/observer.js';
import type { Consumer, Delivery, Settlement, SettleReport } from '../../../core/queue-types.js';
import type { OutgoingHttp, PostOutcome } from '../../kit/outgoing/http-client.js';
import { postDetails, waitDetails, type PostResult } from '../../kit/outgoing/post-events.js';
import { retryDelay } from '../sns/subscriptions/delivery-policy.js';
import type { DeliveryPolicy } from '../sns/subscriptions/delivery-policy.js';
import { pause } from './pause.js';
import type { Slots } from './slots.js';

/** Posts of one lane under way at once. */
const LANE_POSTS_MAX = 16;
/** What AWS gives an endpoint to answer. */
const ANSWER_MS = 15_000;
/** Pause before a message is tried again that should have become a dead letter and could not. */
const DEAD_LETTER_RETRY_MS = 20_000;
/** Pause before a lane whose queue went away, or that the broker refused something, goes on. */
const RECOVERY_MS = 1_000;
/** Waits grow by up to this share, so that endpoints that failed together are not tried together. */
const JITTER_SHARE = 0.1;

/** Plain counters of all lanes, read at scrape time. */
export interface WebhookCounters {
  posts: number;
  retries: number;
  deadLettered: number;
  /** Given up without a dead-letter queue. */
  dropped: number;
}

/** What all lanes share. */
export interface LaneContext {
  readonly broker: Broker;
  readonly events: MessageEvents;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly http: OutgoingHttp;
  /** Bound of posts under way in all lanes together. */
  readonly slots: Slots;
  readonly counters: WebhookCounters;
}

/** One POST to make. */
export interface Post {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Takes a lane's posts in place of their URL. */
export interface LaneTarget {
  /** Why the target takes no posts now. Undefined if it does. */
  outageCause(): PostResult | undefined;
  /** Resolves when a post is worth trying, or when the signal fires. */
  ready(signal: AbortSignal): Promise<void>;
  /** After `closing` no post may start, and `stopping` ends a running one. `aborted` counts as an attempt only if it was sent. */
  send(
    post: Post,
    signals: { readonly closing: AbortSignal; readonly stopping: AbortSignal },
  ): Promise<PostOutcome & PostResult>;
}

/** Whose deliveries a lane makes. */
export interface LaneOwner {
  /** For log lines. */
  readonly name: string;
  readonly channel: ChannelName;
  /** As message events name it. */
  readonly endpoint?: string;
  readonly target?: LaneTarget | undefined;
  /** Makes the lane's queue if it is not there. */
  prepare(): Promise<void>;
  policy(delivery: Delivery): DeliveryPolicy;
  /** The POST for a stored message; undefined when there is nothing to post any more. */
  post(delivery: Delivery): Post | undefined;
  /** Where a message goes that is given up; undefined: nowhere. */
  deadLetter(delivery: Delivery, reason: string): OutgoingMessage | undefined;
}

/** Posts what stands in one durable queue: every message stays there until it was taken, given up or dead-lettered. */
export class Lane {
  readonly #context: LaneContext;
  readonly #owner: LaneOwner;
  readonly #running = new Set<Promise<void>>();
  /** Fires when nothing new is to begin. */
  readonly #closing = new AbortController();
  /** Fires when what runs is to end at once. */
  readonly #stopping = new AbortController();
  readonly #ready: Promise<void>;
  #consumer: Consumer | undefined;
  /** Unix ms before which a throttled endpoint gets nothing. */
  #nextPostAt = 0;

  constructor(context: LaneContext, owner: LaneOwner) {
    this.#context = context;
    this.#owner = owner;
    setMaxListeners(0, this.#closing.signal, this.#stopping.signal);
    this.#ready = this.#open();
  }

  /** Begins nothing more and waits for the posts under way. */
  async drain(): Promise<void> {
    this.#closing.abort();
    this.#consumer?.cancel();
    await this.#ready;
    this.#consumer?.cancel();
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  /** Ends posts under way; their messages go back uncounted. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.drain();
  }

  #isClosing(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Consumes the queue, trying until that works. Never rejects. */
  async #open(): Promise<void> {
    const { broker, log } = this.#context;
    while (!this.#isClosing()) {
      try {
        await this.#owner.prepare();
        if (this.#isClosing()) return;
        this.#consumer = broker.consume({
          channel: this.#owner.channel,
          dispatchMode: { kind: 'lease', leaseMs: 0 },
          credit: LANE_POSTS_MAX,
          consumer: this.#owner.endpoint,
          isIntermediary: true,
          onDeliveries: (deliveries) => {
            for (const delivery of deliveries) this.#begin(delivery);
          },
          onCancel: () => {
            this.#consumer = undefined;
            this.#track(this.#reopen());
          },
        });
        return;
      } catch (error) {
        const { kind, message } = BrokerError.from(error);
        if (kind === 'draining') return;
        log.warn('Failed to start SNS HTTP deliveries; retrying', { lane: this.#owner.name, message });
        await this.#pause(RECOVERY_MS);
      }
    }
  }

  /** Somebody deleted the queue under a subscription that is there. */
  async #reopen(): Promise<void> {
    await this.#pause(RECOVERY_MS);
    await this.#open();
  }

  #begin(delivery: Delivery): void {
    this.#track(
      this.#deliver(delivery)
        .catch(async (error: unknown) => {
          const { kind, message } = BrokerError.from(error);
          if (kind === 'draining') return;
          this.#context.log.error('An SNS HTTP delivery failed inside the broker; retrying', {
            lane: this.#owner.name,
            message,
          });
          await this.#settle(delivery, nack(RECOVERY_MS, true));
        })
        .finally(() => this.#consumer?.grant(1)),
    );
  }

  #track(work: Promise<void>): void {
    const tracked = work
      .catch((error: unknown) => {
        this.#context.log.error('Internal error in an SNS HTTP delivery worker', {
          lane: this.#owner.name,
          error,
        });
      })
      .finally(() => this.#running.delete(tracked));
    this.#running.add(tracked);
  }

  async #deliver(delivery: Delivery): Promise<void> {
    const { slots, http, counters, clock } = this.#context;
    const policy = this.#owner.policy(delivery);
    const signal = this.#stopping.signal;
    const waitMs = this.#throttle(policy, clock.now());
    if (waitMs > 0) await this.#pause(waitMs);
    const { target } = this.#owner;
    const outage = target?.outageCause();
    if (outage !== undefined) this.#report('delivered', delivery, waitDetails(outage));
    if (target !== undefined) await target.ready(this.#closing.signal);
    if (this.#isClosing() || !(await slots.take(this.#closing.signal))) {
      await this.#settle(delivery, nack(0, true));
      return;
    }
    let outcome: PostOutcome;
    try {
      const post = this.#owner.post(delivery);
      if (post === undefined) {
        await this.#settle(
          delivery,
          { kind: 'ack' },
          { event: 'dropped', reason: 'it cannot be posted to the endpoint' },
        );
        return;
      }
      counters.posts++;
      outcome = await (target?.send(post, { closing: this.#closing.signal, stopping: signal }) ??
        http.post({ ...post, timeoutMs: ANSWER_MS, signal, reportsUnsent: true }));
    } finally {
      slots.release();
    }
    await this.#conclude(delivery, policy, outcome);
  }

  async #conclude(delivery: Delivery, policy: DeliveryPolicy, outcome: PostOutcome): Promise<void> {
    if (outcome.kind === 'aborted') {
      await this.#settle(delivery, nack(0, outcome.sent !== true));
      return;
    }
    const details = postDetails(outcome, delivery.receiveCount, policy.retry.numRetries + 1);
    this.#report('delivered', delivery, details);
    if (outcome.kind === 'answered' && outcome.status >= 200 && outcome.status < 300) {
      await this.#settle(delivery, { kind: 'ack' });
      return;
    }
    const seconds = isTemporary(outcome) ? retryDelay(policy.retry, delivery.receiveCount) : undefined;
    if (seconds === undefined) {
      const cause = isTemporary(outcome) ? 'retries exhausted' : 'SNS does not retry this failure';
      await this.#giveUp(delivery, outcome, `${cause}: ${details.reason}`);
      return;
    }
    this.#context.counters.retries++;
    await this.#settle(delivery, nack(this.#withJitter(seconds * 1_000), false), { reason: details.reason });
  }

  #report(event: MessageEventKind, { message }: Delivery, details: EventDetails): void {
    const { events, clock } = this.#context;
    const place = events.isObserved ? events.placeNamed(this.#owner.channel) : undefined;
    if (place === undefined) return;
    const { resource, view } = place;
    const content = () => view.contentOf(message);
    events.report({
      event,
      at: clock.now(),
      resource,
      messageId: message.id,
      consumer: this.#owner.endpoint,
      content,
      ...details,
    });
  }

  async #giveUp(delivery: Delivery, outcome: PostOutcome, reason: string): Promise<void> {
    const { log, counters } = this.#context;
    const letter = this.#owner.deadLetter(delivery, reason);
    log.warn('Gave up on an SNS HTTP delivery', {
      lane: this.#owner.name,
      attempts: delivery.receiveCount,
      reason: outcome.kind === 'answered' ? `status ${outcome.status}` : reasonOf(outcome),
      deadLettered: letter !== undefined,
    });
    if (letter === undefined) {
      counters.dropped++;
      await this.#settle(delivery, { kind: 'ack' }, { event: 'dropped', reason });
      return;
    }
    const target = this.#context.broker.baseOf(letter.channel);
    this.#report('dead-lettered', delivery, { reason, target, attempt: delivery.receiveCount });
    if (await this.#store(letter, delivery)) counters.deadLettered++;
    else await this.#settle(delivery, nack(DEAD_LETTER_RETRY_MS, true));
  }

  /** Stores a dead letter and takes its delivery away, in one step; false when the broker takes nothing now. */
  async #store(letter: OutgoingMessage, delivery: Delivery): Promise<boolean> {
    const { broker, log } = this.#context;
    try {
      const [sent] = await broker.send([letter], { acks: [delivery], allOrNothing: true });
      if (sent?.ok === false) throw sent.error;
      return true;
    } catch (error) {
      log.warn('Failed to dead-letter an SNS HTTP delivery; the delivery will be retried', {
        lane: this.#owner.name,
        message: BrokerError.from(error).message,
      });
      return false;
    }
  }

  async #settle(delivery: Delivery, settlement: Settlement, report?: SettleReport): Promise<void> {
    await this.#context.broker.settle({ tokens: [delivery], settlement, report });
  }

  /** How long this POST has to wait for its turn. */
  #throttle({ perSecondMax }: DeliveryPolicy, now: number): number {
    if (perSecondMax === undefined) return 0;
    const at = Math.max(now, this.#nextPostAt);
    this.#nextPostAt = at + 1_000 / perSecondMax;
    return at - now;
  }

  #withJitter(delayMs: number): number {
    const [random = 0] = this.#context.ids.bytes(1);
    return Math.round(delayMs * (1 + (JITTER_SHARE * random) / 256));
  }

  /** Waits, or less when the lane closes. */
  #pause(ms: number): Promise<void> {
    return pause(this.#context.clock, ms, this.#closing.signal);
  }
}

function nack(delayMs: number, uncounted: boolean): Settlement {
  return { kind: 'nack', to: 'origin', delayMs, uncounted };
}

/** AWS tries again after 5xx, 429 and when nobody answers, and after no other status. */
function isTemporary(outcome: PostOutcome): boolean {
  if (outcome.kind === 'answered') return outcome.status >= 500 || outcome.status === 429;
  return outcome.kind === 'failed' && outcome.allowed;
}

function reasonOf(outcome: PostOutcome): string {
  return outcome.kind === 'failed' ? outcome.reason : outcome.kind;
}
