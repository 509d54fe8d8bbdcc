import { BrokerError } from '../../core/errors.ts';
import type { LogEvent, LogSubscription } from '../../core/log-types.ts';
import type { Consumer, ConsumeRequest } from '../../core/queue-types.ts';
import { beginsActive, type PlacedConsumeRequest } from './partition.ts';

/** Calls `begin` once the source is available. Rejects if `begin` throws or the source is not reached. */
export type Reach<Source> = (begin: (source: Source) => void) => Promise<void>;

type Consume = (request: ConsumeRequest) => Consumer;

interface LateConsumerParts {
  readonly reach: Reach<Consume>;
  /** Decides whether to attach again, with the remaining credit, after an error or cancellation. */
  readonly goesOn: (reason: BrokerError) => boolean;
  /** Called when the consumer is cancelled, by its client or by the broker. */
  readonly onEnd?: () => void;
}

/** A consumer whose queue is not available yet. It accumulates credit and reports errors to `onCancel`. */
export class LateConsumer implements Consumer {
  readonly request: ConsumeRequest;
  hasReceived = false;
  readonly #parts: LateConsumerParts;
  #credit: number;
  #creditBytes: number | undefined;
  #inner: Consumer | undefined;
  #wasActive: boolean;
  #isCancelled = false;

  constructor(request: PlacedConsumeRequest, parts: LateConsumerParts) {
    this.request = request;
    this.#parts = parts;
    this.#credit = request.credit;
    this.#creditBytes = request.creditBytes;
    this.#wasActive = beginsActive(request);
    void this.#attach();
  }

  get isAttached(): boolean {
    return this.#inner !== undefined;
  }

  get isLoading(): boolean | undefined {
    return this.#inner?.isLoading;
  }

  get active(): boolean {
    return this.#inner?.active ?? this.#wasActive;
  }

  grant(messages: number, bytes?: number): void {
    this.#credit += messages;
    if (this.#creditBytes !== undefined) this.#creditBytes += bytes ?? 0;
    this.#inner?.grant(messages, bytes);
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#inner?.cancel();
    this.#parts.onEnd?.();
  }

  #attach(): Promise<void> {
    return this.#parts
      .reach((consume) => {
        if (!this.#isCancelled) this.#begin(consume);
      })
      .catch((error: unknown) => this.#ended(BrokerError.from(error)));
  }

  #begin(consume: Consume): void {
    this.#inner = consume({
      ...this.request,
      credit: this.#credit,
      ...(this.#creditBytes !== undefined && { creditBytes: this.#creditBytes }),
      onDeliveries: (deliveries, entry) => {
        this.hasReceived = true;
        this.#credit -= deliveries.length;
        if (this.#creditBytes !== undefined)
          for (const { message } of deliveries) this.#creditBytes -= message.body.length;
        this.request.onDeliveries(deliveries, entry);
      },
      onCancel: (reason) => this.#ended(reason),
    });
  }

  #ended(reason: BrokerError): void {
    this.#wasActive = this.active;
    this.#inner = undefined;
    if (this.#isCancelled) return;
    if (this.#parts.goesOn(reason)) {
      // Defer, or the lookup would find the same source that is shutting down.
      const sent = Promise.resolve().then(() => this.#attach());
      this.request.onReattach?.(sent);
    } else this.fail(reason);
  }

  fail(reason: BrokerError): void {
    if (this.#isCancelled) return;
    this.cancel();
    this.request.onCancel(reason);
  }
}

/** A subscription whose log is not available yet. `next` rejects if the log cannot be reached. */
export class LateSubscription implements LogSubscription {
  readonly #opened: Promise<void>;
  #inner: LogSubscription | undefined;
  #isClosed = false;

  constructor(reach: Reach<() => LogSubscription>) {
    this.#opened = reach((subscribe) => {
      if (!this.#isClosed) this.#inner = subscribe();
    });
    // `next` reports the error.
    this.#opened.catch(() => undefined);
  }

  async next(max: number): Promise<readonly LogEvent[]> {
    if (this.#inner === undefined && !this.#isClosed) await this.#opened;
    return (await this.#inner?.next(max)) ?? [];
  }

  advance(sequence: number): void {
    this.#inner?.advance(sequence);
  }

  close(): void {
    this.#isClosed = true;
    this.#inner?.close();
  }
}
