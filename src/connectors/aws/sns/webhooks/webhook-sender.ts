import type { PauseState } from '../../../kit/delivery/run-as-user.ts';
import type { Clock } from '../../../../base/clock.ts';
import type { IdSource } from '../../../../base/ids.ts';
import type { Log } from '../../../../base/log.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import type { EventDetails, PlainEventKind, MessageEvents } from '../../../../core/ports/observer.ts';
import type { Delivery } from '../../../../core/queue-types.ts';
import { ConsumerSource, fixedWindow } from '../../../kit/delivery/consumer-source.ts';
import { DeliveryLoop, type LoopSignals } from '../../../kit/delivery/delivery-loop.ts';
import { abortedOutcome, type Outcome, type RetryDecision } from '../../../kit/delivery/outcome.ts';
import type { OutgoingHttp, PostOutcome } from '../../../../transport/outgoing/http-client.ts';
import {
  postDetails,
  postError,
  waitDetails,
  type PostResult,
} from '../../../../transport/outgoing/post-events.ts';
import { retryDelay, secondsOfRetries, type DeliveryPolicy } from '../subscriptions/delivery-policy.ts';
import { pause } from '../../../kit/delivery/pause.ts';
import type { Slots } from '../../../kit/delivery/slots.ts';
import type { StrictMode } from '../../../../core/strict/strict-mode.ts';
import {
  ASYNC_DROP_REASON,
  ASYNC_RETRY_DELAYS_MS,
  ASYNC_RUNS_MAX,
  usesLambdaRetries,
} from '../../functions/async-invocation.ts';
import { setAside, UNTIL_ALLOWED, waitOutcome } from '../../shared/kept-messages.ts';
import { functionNameOfArn } from '../../functions/function-arn.ts';
import type { Target } from '../../../kit/delivery/target-failures.ts';

/** The limit on one sender's requests in flight. */
const SENDER_POSTS_MAX = 16;
/** AWS waits this long for an endpoint's response. */
const RESPONSE_TIMEOUT_MS = 15_000;
/** Retry delays grow by a random share up to this, so that deliveries that failed together are not retried together. */
const JITTER_SHARE = 0.1;

/** Plain counters of all senders, read at scrape time. */
export interface WebhookCounters {
  posts: number;
  retries: number;
  deadLettered: number;
  /** Deliveries that were given up without a dead-letter queue. */
  dropped: number;
}

/** What all senders share. */
export interface SenderContext {
  readonly broker: Broker;
  readonly events: MessageEvents;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly strict: StrictMode;
  readonly http: OutgoingHttp;
  /** Limits the requests in flight of all senders together. */
  readonly slots: Slots;
  readonly counters: WebhookCounters;
}

/** One POST to make. */
export interface Post {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Receives a sender's posts in place of their URL, as a Lambda function does. */
export interface PostTarget {
  /** Why the target is unavailable. Undefined while it is available. */
  outageCause(): PostResult | undefined;
  /** Resolves when a post is worth trying, or when the signal fires. */
  ready(signal: AbortSignal): Promise<void>;
  /** An `aborted` outcome counts as an attempt only if the post was sent. */
  send(post: Post, signals: LoopSignals): Promise<PostOutcome & PostResult>;
}

/** A queue of messages to post, and how to post them: a subscription's notifications, or all confirmations. */
export interface WebhookQueue {
  /** The name in log lines. */
  readonly name: string;
  readonly channel: ChannelName;
  /** The endpoint's name in message events. */
  readonly endpoint?: string;
  readonly target?: PostTarget | undefined;
  /** It holds no user's messages, so giving one up is no loss. */
  readonly holdsConfirmations?: true;
  /** What the list of problems says about the destination of a message, or of all of them. */
  describeTarget(delivery: Delivery | undefined): Target;
  /** Creates the queue if it is missing. */
  prepare(): Promise<void>;
  policy(delivery: Delivery): DeliveryPolicy;
  /** The POST for a stored message. Undefined if the message cannot be posted. */
  post(delivery: Delivery): Post | undefined;
  /** Whether the message waits while the broker may not call the endpoint. Otherwise it is given up. */
  waitsWhileBlocked(delivery: Delivery): boolean;
  /** The dead letter for a delivery that is given up. Undefined if there is no dead-letter queue. */
  deadLetter(delivery: Delivery, reason: string): OutgoingMessage | undefined;
}

/** Posts the messages of one durable queue by SNS's delivery policy. Each stays queued until it is accepted, dropped or dead-lettered. */
export class WebhookSender {
  readonly #pause: PauseState;
  readonly #source: ConsumerSource;
  readonly #context: SenderContext;
  readonly #queue: WebhookQueue;
  readonly #loop: DeliveryLoop<Delivery>;
  /** The Unix time in ms before which a throttled endpoint gets no request. */
  #nextPostAt = 0;
  #hasWarnedOfRefusal = false;

  constructor(context: SenderContext, queue: WebhookQueue, pauseState: PauseState) {
    const { broker, clock } = context;
    this.#context = context;
    this.#queue = queue;
    this.#pause = pauseState;
    this.#source = new ConsumerSource({
      pause: pauseState,
      broker,
      clock,
      window: fixedWindow(SENDER_POSTS_MAX),
      prepare: () => queue.prepare(),
      request: () => ({
        channel: queue.channel,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
        consumer: queue.endpoint,
      }),
      onConsumeError: ({ message }) =>
        this.#log('warn', 'Failed to start SNS HTTP deliveries; retrying', { message }),
      onAttemptError: ({ message }) =>
        this.#log('error', 'An SNS HTTP delivery failed inside the broker; retrying', { message }),
    });
    const targetOf = (delivery: Delivery | undefined): Target => ({
      isCurrent: () => pauseState.reason === undefined,
      ...queue.describeTarget(delivery),
    });
    this.#loop = new DeliveryLoop<Delivery>({
      broker,
      clock,
      source: this.#source,
      deliver: (delivery, signals) => this.#deliver(delivery, signals),
      failures: {
        events: context.events,
        targetOf,
        outage() {
          const cause = queue.target?.outageCause();
          return cause && { target: targetOf(undefined), error: postError(cause) };
        },
      },
      onInternalError: (error) =>
        this.#log('error', 'Internal error in an SNS HTTP delivery worker', { error }),
    });
    this.#loop.start();
  }

  /** Call it when the sender has been paused or resumed. */
  update(): void {
    this.#source.applyWindow();
  }

  /** Starts no more requests, and waits for those in flight. */
  drain(): Promise<void> {
    return this.#loop.drain();
  }

  /** Aborts the requests in flight and requeues their messages. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #deliver(delivery: Delivery, signals: LoopSignals): Promise<Outcome> {
    const { slots, http, counters, clock } = this.#context;
    const { closing, stopping } = signals;
    const policy = this.#queue.policy(delivery);
    const waitMs = this.#throttle(policy, clock.now());
    if (waitMs > 0) await pause(clock, waitMs, closing);
    const { target } = this.#queue;
    const outage = target?.outageCause();
    if (outage !== undefined) this.#report('delivered', delivery, waitDetails(outage));
    if (target !== undefined) await target.ready(closing);
    if (!(await slots.take(closing))) return { kind: 'interrupted', cause: 'unsent' };
    try {
      if (this.#pause.reason !== undefined) return { kind: 'interrupted', cause: 'unsent' };
      const post = this.#queue.post(delivery);
      if (post === undefined)
        return await setAside(
          this.#context,
          this.#queue.channel,
          delivery,
          'it cannot be posted to the endpoint',
        );
      counters.posts++;
      const result = await (target?.send(post, signals) ??
        http.post({ ...post, timeoutMs: RESPONSE_TIMEOUT_MS, signal: stopping, reportsUnsent: true }));
      return this.#outcomeOf(delivery, policy, result);
    } finally {
      slots.release();
    }
  }

  #outcomeOf(delivery: Delivery, { retry }: DeliveryPolicy, result: PostOutcome): Outcome {
    if (result.kind === 'aborted') return abortedOutcome(result);
    const name = result.kind === 'failed' ? functionNameOfArn(this.#queue.endpoint ?? '') : undefined;
    const isAsync = name !== undefined && usesLambdaRetries(this.#context.strict, name);
    const details = postDetails(
      result,
      delivery.receiveCount,
      isAsync ? ASYNC_RUNS_MAX : retry.numRetries + 1,
    );
    this.#report('delivered', delivery, details);
    if (result.kind === 'answered' && result.status >= 200 && result.status < 300) return { kind: 'done' };
    const { reason } = details;
    if (result.kind === 'failed' && !result.allowed && this.#queue.waitsWhileBlocked(delivery))
      return this.#waitUntilAllowed(delivery, result.reason);
    const policy = (): RetryDecision => {
      if (isAsync) return this.#retryAsLambda(delivery, reason);
      if (!isTemporary(result))
        return this.#giveUp(delivery, result, `SNS does not retry this failure: ${reason}`);
      const seconds = retryDelay(retry, delivery.receiveCount);
      if (seconds === undefined) return this.#giveUp(delivery, result, `retries exhausted: ${reason}`);
      this.#context.counters.retries++;
      return { kind: 'retry', delayMs: this.#withJitter(seconds * 1_000) };
    };
    const dropsInMs = isAsync
      ? ASYNC_RETRY_DELAYS_MS.slice(delivery.receiveCount - 1).reduce((sum, ms) => sum + ms, 0)
      : this.#msUntilDropped(delivery, retry, result);
    return { kind: 'failed', report: { reason }, policy, error: postError(result), dropsInMs };
  }

  /** Undefined if the message will become a dead letter, or is only a confirmation. */
  #msUntilDropped(
    delivery: Delivery,
    retry: DeliveryPolicy['retry'],
    result: PostOutcome,
  ): number | undefined {
    if (this.#queue.holdsConfirmations === true || this.#queue.deadLetter(delivery, '') !== undefined)
      return undefined;
    if (!isTemporary(result) || retryDelay(retry, delivery.receiveCount) === undefined) return 0;
    return Math.max(1, 1_000 * secondsOfRetries(retry, delivery.receiveCount));
  }

  #waitUntilAllowed(delivery: Delivery, reason: string): Outcome {
    const { name: endpoint } = this.#queue.describeTarget(delivery);
    if (!this.#hasWarnedOfRefusal)
      this.#log('warn', `SNS HTTP deliveries wait, because ${reason}`, { endpoint });
    this.#hasWarnedOfRefusal = true;
    return waitOutcome(this.#context, delivery, `${reason}; ${UNTIL_ALLOWED}`);
  }

  #retryAsLambda({ receiveCount }: Delivery, reason: string): RetryDecision {
    const { counters } = this.#context;
    const delayMs = ASYNC_RETRY_DELAYS_MS[receiveCount - 1];
    if (delayMs !== undefined) {
      counters.retries++;
      return { kind: 'retry', delayMs };
    }
    counters.dropped++;
    this.#log('warn', 'Gave up on an SNS delivery to a function', { attempts: receiveCount, reason });
    return { kind: 'drop', dropReason: 'delivery-failed', reason: `${ASYNC_DROP_REASON}: ${reason}` };
  }

  #report(event: PlainEventKind, { message }: Delivery, details: EventDetails): void {
    const { events, clock } = this.#context;
    const place = events.isObserved ? events.placeNamed(this.#queue.channel) : undefined;
    if (place === undefined) return;
    const { resource, view } = place;
    const content = () => view.contentOf(message);
    events.report({
      event,
      at: clock.now(),
      resource,
      messageId: message.id,
      consumer: this.#queue.endpoint,
      content,
      ...details,
    });
  }

  #giveUp(delivery: Delivery, result: PostOutcome, reason: string): RetryDecision {
    const { broker, counters } = this.#context;
    const deadLetter = this.#queue.deadLetter(delivery, reason);
    this.#log('warn', 'Gave up on an SNS HTTP delivery', {
      attempts: delivery.receiveCount,
      reason: result.kind === 'answered' ? `status ${result.status}` : reasonOf(result),
      deadLettered: deadLetter !== undefined,
    });
    if (deadLetter === undefined) {
      counters.dropped++;
      const dropReason = this.#queue.holdsConfirmations === true ? 'inactive-subscriber' : 'delivery-failed';
      return { kind: 'drop', dropReason, reason };
    }
    const target = broker.baseOf(deadLetter.channel);
    this.#report('dead-lettered', delivery, { reason, target, attempt: delivery.receiveCount });
    return {
      kind: 'dead-letter',
      message: deadLetter,
      onStored: () => counters.deadLettered++,
      onRefused: (error) =>
        this.#log('warn', 'Failed to dead-letter an SNS HTTP delivery; the delivery will be retried', {
          message: BrokerError.from(error).message,
        }),
    };
  }

  /** Reserves the next time that the throttle allows, and returns how long the request has to wait for it. */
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

  #log(level: 'warn' | 'error', text: string, fields: Readonly<Record<string, unknown>>): void {
    const { name } = this.#queue;
    this.#context.log[level](text, { subscription: name, ...fields });
  }
}

/** AWS retries after a 5xx, a 429 or no response, and after no other status. */
function isTemporary(outcome: PostOutcome): boolean {
  if (outcome.kind === 'answered') return outcome.status >= 500 || outcome.status === 429;
  return outcome.kind === 'failed' && outcome.allowed;
}

function reasonOf(outcome: PostOutcome): string {
  return outcome.kind === 'failed' ? outcome.reason : outcome.kind;
}
