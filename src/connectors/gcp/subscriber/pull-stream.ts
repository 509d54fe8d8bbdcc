import { TRANSFORM_LIMITS } from '../transforms/limits.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { Consumer, ConsumerProfile, Delivery } from '../../../core/queue-types.ts';
import type { BidiCall } from '../../../transport/grpc/service-calls.ts';
import { GCP_LIMITS } from '../config.ts';
import { resourceNotFound, statusOf, STREAM_CLOSED } from '../errors.ts';
import type { HandedMessage } from '../extensions.ts';
import { hasTransforms } from '../messages/prepare-delivery.ts';
import type { GcpServices } from '../services.ts';
import type { StreamingPullRequestView } from '../wire/streaming-pull.ts';
import type { CreditHolder } from './held-deliveries.ts';
import { encodeDeliveries, transformed } from './received.ts';
import type { LiveSubscription, SubscriptionStream } from './subscriptions.ts';
import { reportHanded } from '../messages/message-events.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import { takingFrom } from '../../../transport/net/consumer-connection.ts';
import { realSleep } from '../../../base/within.ts';
import { nextTurn } from '../../../base/turn.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** Tests that were written for Google's fake expect the answer to a publish before its message. Only the test API turns this delay on. */
const TEST_DELAY_MS = 2;

export type StreamingPullCall = BidiCall<StreamingPullRequestView, Buffer>;

export interface PullStreamOptions {
  readonly services: GcpServices;
  readonly subscription: LiveSubscription;
  readonly call: StreamingPullCall;
  readonly first: StreamingPullRequestView;
}

/**
 * The sending side of one StreamingPull: a consumer of the subscription's channel with credit in
 * messages and bytes. Credit returns as deliveries are settled or expire. Byte credit also depends
 * on how fast the client reads.
 */
export class PullStream implements CreditHolder, SubscriptionStream {
  readonly #services: GcpServices;
  readonly #subscription: LiveSubscription;
  readonly #call: StreamingPullCall;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #closeTimer: Timer;
  readonly #connection: ConsumerConnection | undefined;
  readonly #profile: ConsumerProfile;
  #leaseMs: number;
  #consumer: Consumer | undefined;
  /** Delivered and not settled. */
  #messages = 0;
  #bytes = 0;
  /** Credit the consumer has left. Below zero after a message larger than the credit. */
  #creditMessages = 0;
  #creditBytes = 0;
  /** Written and not yet taken by the transport. */
  #pendingBytes = 0;
  /** Deliveries on their way through the subscription's transforms, or through `TEST_DELAY_MS`. */
  #transforming: Promise<void> | undefined;
  #stopListening: (() => void) | undefined;
  #topUpQueued = false;
  #onWritten: (() => void) | undefined;
  #ended = false;

  /** The subscription had transforms when the consumer began, so this stream reports its deliveries itself. */
  #isIntermediary = false;

  constructor(options: PullStreamOptions) {
    const { services, subscription, first } = options;
    this.#services = services;
    this.#subscription = subscription;
    this.#call = options.call;
    this.#leaseMs = first.streamAckDeadlineSeconds * 1000;
    this.#messagesMax = bound(first.maxOutstandingMessages, services.config.maxOutstandingMessages);
    this.#connection = takingFrom(subscription.name, options.call.metadata.connection?.());
    this.#profile = { prefetch: this.#messagesMax };
    this.#bytesMax = bound(first.maxOutstandingBytes, GCP_LIMITS.streamOutstandingBytes);
    this.#closeTimer = realTime(services.clock).after(services.config.streamCloseSeconds * 1000, () =>
      this.end(undefined),
    );
  }

  /**
   * Joins the subscription, sends its properties and starts to deliver. Throws what `consume`
   * throws.
   */
  start(): void {
    const resource = this.#subscription.name;
    this.#stopListening = this.#services.faults?.calls.listen({ resource }, (fault) => this.end(fault));
    this.#subscription.streams.add(this);
    this.#subscription.used(this.#services.clock.now());
    this.sendProperties();
    this.#consume();
  }

  /** Sends an encoded confirmation for ack ids that arrived on this stream. */
  confirm(fields: Uint8Array): void {
    this.#write(Buffer.concat([fields, this.#subscription.properties()]));
  }

  /**
   * Sends a response that has only the subscription's properties. It also serves as a keep-alive.
   */
  sendProperties(): void {
    this.#write(Buffer.from(this.#subscription.properties()));
  }

  /** Sets the ack deadline for later deliveries. */
  setAckDeadline(seconds: number): void {
    if (seconds * 1000 === this.#leaseMs) return;
    this.#leaseMs = seconds * 1000;
    this.#consumer?.cancel();
    this.#consume();
  }

  released(bytes: number): void {
    this.#messages--;
    this.#bytes -= bytes;
    this.topUp();
  }

  /** Schedules a credit refill. All releases of one tick share it. */
  topUp(): void {
    if (this.#topUpQueued || this.#ended) return;
    this.#topUpQueued = true;
    queueMicrotask(() => {
      this.#topUpQueued = false;
      if (this.#ended) return;
      const { messages, bytes } = this.#room();
      if (messages > 0 || bytes > 0) this.#grant(Math.max(messages, 0), Math.max(bytes, 0));
    });
  }

  /**
   * Ends the stream with an error. Without a reason it sends `STREAM_CLOSED`, which makes the
   * client reconnect. Idempotent.
   */
  end(reason: BrokerError | undefined): void {
    if (this.#ended) return;
    this.release();
    // Clients open a new stream after STREAM_CLOSED, but give up after the status of a lost lease.
    const status = statusOf(reason === undefined || reason.kind === 'lease-lost' ? STREAM_CLOSED : reason);
    this.#call.fail({ ...status, errorCode: reason?.errorCode });
  }

  /**
   * Leaves the subscription. Message leases continue, but those that the client has not seen are
   * shortened to `unseenLeaseMs`. Idempotent.
   */
  release(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#onWritten?.();
    this.#closeTimer.cancel();
    this.#stopListening?.();
    this.#subscription.used(this.#services.clock.now());
    this.#consumer?.cancel();
    const tokens = this.#subscription.leave(this);
    // Exactly-once delivery promises that no message returns before its deadline.
    if (tokens.length === 0 || this.#subscription.exactlyOnce) return;
    const settlement = { kind: 'extend', leaseMs: GCP_LIMITS.unseenLeaseMs } as const;
    this.#services.broker.settle({ tokens, settlement }).catch((caught: unknown) => {
      // The messages keep their original leases.
      this.#services.log.debug('Failed to shorten the message leases of a closed StreamingPull stream', {
        error: String(caught),
      });
    });
  }

  get #name(): string {
    return this.#services.client.clientId ?? 'StreamingPull';
  }

  #consume(): void {
    this.#isIntermediary = hasTransforms(this.#subscription.info);
    this.#creditMessages = 0;
    this.#creditBytes = 0;
    const { messages, bytes } = this.#room();
    this.#creditMessages = Math.max(messages, 0);
    this.#creditBytes = Math.max(bytes, 0);
    this.#consumer = this.#services.broker.consume({
      channel: this.#subscription.name,
      dispatchMode: { kind: 'lease', leaseMs: this.#leaseMs },
      credit: this.#creditMessages,
      creditBytes: this.#creditBytes,
      perSubChannelMax: 1,
      consumer: this.#name,
      connection: this.#connection,
      profile: this.#profile,
      isIntermediary: this.#isIntermediary,
      groupBatches: this.#subscription.batchesKeys,
      onDeliveries: (deliveries) => this.#deliver(deliveries),
      onCancel: (reason) =>
        this.end(reason.kind === 'not-found' ? resourceNotFound(this.#subscription.id) : reason),
    });
  }

  /**
   * The credit to add. Body bytes are limited to a window, so that a client that does not read
   * holds little memory.
   */
  #room(): { readonly messages: number; readonly bytes: number } {
    const window = GCP_LIMITS.streamWindowBytes - this.#pendingBytes;
    const bytes = Math.min(this.#bytesMax - this.#bytes, window) - this.#creditBytes;
    const messagesMax = Math.min(this.#messagesMax, this.#subscription.streamShare());
    const wanted = messagesMax - this.#messages - this.#creditMessages;
    if (wanted <= 0) return { messages: 0, bytes };
    const headroom = this.#subscription.headroom();
    const free = headroom - Math.max(this.#creditMessages, 0);
    if (free < wanted) this.#subscription.runsShort(this, headroom);
    return { messages: Math.min(wanted, free), bytes };
  }

  #grant(messages: number, bytes: number): void {
    this.#creditMessages += messages;
    this.#creditBytes += bytes;
    this.#consumer?.grant(messages, bytes);
  }

  #deliver(deliveries: readonly Delivery[]): void {
    const subscription = this.#subscription;
    const channel = subscription.channel();
    const now = this.#services.clock.now();
    let bodies = 0;
    for (const delivery of deliveries) {
      const bytes = delivery.message.body.length;
      bodies += bytes;
      subscription.held.add(
        channel,
        {
          channel: delivery.channel,
          sequence: delivery.sequence,
          attempt: delivery.attempt,
          bytes,
          takenAt: now,
          leaseEndsAt: delivery.leaseEndsAt ?? 0,
        },
        this,
      );
    }
    this.#messages += deliveries.length;
    this.#bytes += bodies;
    this.#creditMessages -= deliveries.length;
    this.#creditBytes -= bodies;
    // Deliveries must not overtake earlier ones that are still being transformed.
    const isDirect = this.#services.faults === undefined && !hasTransforms(subscription.info);
    if (this.#transforming === undefined && isDirect) this.#send({ deliveries });
    else this.#sendLater(deliveries);
    if (this.#creditBytes < GCP_LIMITS.streamWindowBytes / 2) this.topUp();
  }

  #send(handed: { deliveries: readonly Delivery[]; messages?: readonly HandedMessage[] }): void {
    if (handed.deliveries.length === 0) return;
    if (this.#ended) {
      this.#takeBack(handed.deliveries);
      return;
    }
    const subscription = this.#subscription;
    this.#services.counters.delivered += handed.deliveries.length;
    if (this.#isIntermediary)
      for (const [i, delivery] of handed.deliveries.entries())
        reportHanded(this.#services, delivery, handed.messages?.[i], {
          consumer: this.#name,
          connection: this.#connection,
        });
    for (const response of encodeDeliveries(subscription, handed, subscription.properties())) {
      this.#write(response);
    }
  }

  /** For deliveries that the stream's end has overtaken. If this fails, their leases expire. */
  #takeBack(tokens: readonly Delivery[]): void {
    if (tokens.length > 0)
      this.#services.broker.settle({ tokens, settlement: requeue('unsent') }).catch((caught: unknown) => {
        this.#services.log.debug('Failed to requeue the unsent messages of a closed StreamingPull stream', {
          error: String(caught),
        });
      });
  }

  #sendLater(deliveries: readonly Delivery[]): void {
    const { faults, clock } = this.#services;
    const before = Promise.all([
      this.#transforming,
      faults && nextTurn().then(() => realSleep(clock, TEST_DELAY_MS)),
    ]);
    const done: Promise<void> = before
      .then(async () => {
        if (hasTransforms(this.#subscription.info)) await this.#transformInParts(deliveries);
        else this.#send({ deliveries });
      })
      .catch((caught: unknown) => {
        // The messages are redelivered when their leases expire.
        this.#services.log.error('Failed to apply Pub/Sub message transforms', { error: String(caught) });
      })
      .finally(() => {
        if (this.#transforming === done) this.#transforming = undefined;
      });
    this.#transforming = done;
  }

  /** Transforms can expand messages a thousandfold, so each part waits until the client has read most of the earlier ones. */
  async #transformInParts(deliveries: readonly Delivery[]): Promise<void> {
    let rest = deliveries;
    while (rest.length > 0 && !this.#ended) {
      if (this.#pendingBytes > TRANSFORM_LIMITS.growthBytesMax) {
        await new Promise<void>((resolve) => (this.#onWritten = resolve));
        continue;
      }
      const handed = await transformed(this.#services, this.#subscription, rest);
      this.#send(handed);
      rest = handed.rest.filter((delivery) => this.#services.broker.holds(delivery));
    }
    this.#takeBack(rest);
  }

  #write(response: Buffer): void {
    if (this.#ended) return;
    this.#pendingBytes += response.length;
    this.#call.write(response, () => {
      this.#pendingBytes -= response.length;
      this.#onWritten?.();
      if (this.#creditBytes < GCP_LIMITS.streamWindowBytes / 2) this.topUp();
    });
  }
}

/** The client's limit, capped by the server's. Zero or less means that the client sets none. */
function bound(asked: number, max: number): number {
  return asked > 0 ? Math.min(asked, max) : max;
}
