import { BrokerError } from '../../core/errors.js';
import type { LogEvent, LogSubscription } from '../../core/log/types.js';
import type { Consumer, ConsumeRequest } from '../../core/queue/types.js';

/** Calls `begin` with what can be consumed from, as soon as there is such. Rejects with what `begin` throws, or when it was never called. */
export type Reach<Source> = (begin: (source: Source) => void) => Promise<void>;

type Consumable = { consume(request: ConsumeRequest): Consumer };

/** A consumer whose queue is not at hand yet. Credit that it is granted meanwhile counts; refusals come by `onCancel`. */
export class LateConsumer implements Consumer {
  readonly #request: ConsumeRequest;
  readonly #reach: Reach<Consumable>;
  readonly #goesOn: (reason: BrokerError) => boolean;
  #credit: number;
  #creditBytes: number | undefined;
  #inner: Consumer | undefined;
  #isCancelled = false;

  /** `goesOn`: whether the queue is looked for again, with the credit that is left, after this ended the consuming or the search. */
  constructor(request: ConsumeRequest, reach: Reach<Consumable>, goesOn: (reason: BrokerError) => boolean) {
    this.#request = request;
    this.#reach = reach;
    this.#goesOn = goesOn;
    this.#credit = request.credit;
    this.#creditBytes = request.creditBytes;
    this.#attach();
  }

  get active(): boolean {
    return this.#inner?.active ?? this.#request.single !== true;
  }

  grant(messages: number, bytes?: number): void {
    this.#credit += messages;
    if (this.#creditBytes !== undefined) this.#creditBytes += bytes ?? 0;
    this.#inner?.grant(messages, bytes);
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#inner?.cancel();
  }

  #attach(): void {
    this.#reach((source) => {
      if (!this.#isCancelled) this.#begin(source);
    }).catch((error: unknown) => this.#ended(BrokerError.from(error)));
  }

  #begin(source: Consumable): void {
    this.#inner = source.consume({
      ...this.#request,
      credit: this.#credit,
      ...(this.#creditBytes !== undefined && { creditBytes: this.#creditBytes }),
      onDeliveries: (deliveries) => {
        this.#credit -= deliveries.length;
        if (this.#creditBytes !== undefined)
          for (const { message } of deliveries) this.#creditBytes -= message.body.length;
        this.#request.onDeliveries(deliveries);
      },
      onCancel: (reason) => this.#ended(reason),
    });
  }

  #ended(reason: BrokerError): void {
    this.#inner = undefined;
    if (this.#isCancelled) return;
    if (this.#goesOn(reason)) {
      // Not in the turn of whoever is ending it: that one would be found again.
      queueMicrotask(() => this.#attach());
      return;
    }
    this.#isCancelled = true;
    this.#request.onCancel(reason);
  }
}

/** A subscription whose log is not at hand yet. `next` tells when it never is. */
export class LateSubscription implements LogSubscription {
  readonly #opened: Promise<void>;
  #inner: LogSubscription | undefined;
  #isClosed = false;

  constructor(reach: Reach<() => LogSubscription>) {
    this.#opened = reach((subscribe) => {
      if (!this.#isClosed) this.#inner = subscribe();
    });
    // Heard by `next`, if anybody asks.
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
