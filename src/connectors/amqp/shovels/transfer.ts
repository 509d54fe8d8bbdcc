import { describeError } from '../../../core/errors.ts';
import type { Clock, Timer } from '../../../base/clock.ts';
import { CYCLE } from './cycles.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import type { ShovelPlan } from './plan.ts';
import { routeOf, type ShovelSession, type ShovelMessage } from './session.ts';

export interface TransferOptions extends Pick<ShovelPlan, 'ackMode' | 'prefetch'> {
  readonly clock: Clock;
  readonly rewrite: (message: ShovelMessage) => ShovelMessage;
  readonly leadsBack: (taken: ShovelMessage) => boolean;
  /** Runs before refused messages are published again. It must not reject. */
  readonly beforeRetry: (destination: ShovelSession) => Promise<void>;
  /** Called after a message was confirmed or refused. */
  readonly onOutcome: (isConfirmed: boolean) => void;
}

interface Item {
  readonly message: ShovelMessage;
  /** Undefined once the source has the acknowledgement. */
  acknowledge: (() => void) | undefined;
  /** The session whose answer it waits for. */
  sentTo: ShovelSession | undefined;
  /** Why it was last refused. */
  refusal: string | undefined;
  /** A session failed while it was unconfirmed. */
  isSuspect: boolean;
}

/**
 * The messages that a shovel has taken and the destination has not confirmed. A message that fails is published again from here instead of
 * being requeued, because each requeue would count towards the delivery limit at which its source drops it.
 */
export class Transfer {
  readonly #options: TransferOptions;
  /** In the order of the source. */
  readonly #items = new Set<Item>();
  /** The exchanges and keys with a refused message. Later messages for them wait behind it. */
  readonly #heldRoutes = new Set<string>();
  #destination: ShovelSession | undefined;
  #isFlushDue = false;
  /** A message that the source will deliver again. It is kept to find out when the destination takes messages. */
  #probe: Item | undefined;
  #onReady: (() => void) | undefined;
  #retry: Timer | undefined;
  #retryMs: number = SHOVEL_LIMITS.retryMsMin;
  /** The failures of the destination since it last confirmed all that it was sent. */
  #failures = 0;

  constructor(options: TransferOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#items.size;
  }

  /** Whether a message waits for the destination's answer, or is about to be sent. */
  get isBusy(): boolean {
    return (
      this.#destination !== undefined &&
      [...this.#items].some(({ sentTo }) => sentTo !== undefined || this.#isFlushDue)
    );
  }

  /** Why messages are held back, if any are. */
  get problem(): string | undefined {
    for (const { refusal } of this.#items) if (refusal !== undefined) return refusal;
    return undefined;
  }

  /** Returns a test of whether it still has one of the messages that it has now. */
  watchPresent(): () => boolean {
    const present = [...this.#items];
    return () => present.some((item) => this.#items.has(item));
  }

  add(message: ShovelMessage, acknowledge: () => void): void {
    const item = { message, acknowledge, sentTo: undefined, refusal: undefined, isSuspect: false };
    this.#items.add(item);
    if (this.#options.ackMode === 'no-ack') this.#acknowledgeEarly(item);
    this.#flushSoon();
  }

  /** Forgets the messages that the source will deliver again, because its session has ended. One that was stuck stays as the probe. */
  forgetUnacknowledged(): void {
    const returned = [...this.#items].filter(({ acknowledge }) => acknowledge !== undefined);
    const probe =
      returned.find(({ refusal, isSuspect }) => refusal !== undefined || isSuspect) ??
      returned.find(({ sentTo }) => sentTo !== undefined);
    for (const item of returned) if (item !== probe) this.#items.delete(item);
    if (probe === undefined) return;
    probe.acknowledge = undefined;
    this.#probe = probe;
  }

  /** Resolves when the destination is connected and has confirmed the probe. Only the latest call resolves. */
  whenReady(): Promise<void> {
    return new Promise((resolve) => {
      this.#onReady = resolve;
      this.#checkReady();
    });
  }

  /** Empties it, and returns the messages of which it had the only copy. */
  takeAcknowledged(): readonly ShovelMessage[] {
    const items = [...this.#items].filter((item) => item.acknowledge === undefined && item !== this.#probe);
    this.#items.clear();
    return items.map(({ message }) => message);
  }

  #checkReady(): void {
    if (this.#destination !== undefined && this.#probe === undefined) this.#onReady?.();
  }

  attach(destination: ShovelSession): void {
    this.#destination = destination;
    this.#checkReady();
    this.#flushSoon();
  }

  /**
   * A message can close the channel, such as one for a missing exchange, and those before it then get no confirm although they are stored.
   * After two failures in a row, messages are therefore sent one at a time, so that they are not repeated for ever.
   */
  detach(): void {
    this.#destination = undefined;
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#heldRoutes.clear();
    const unconfirmed = [...this.#items].filter(({ sentTo }) => sentTo !== undefined);
    if (unconfirmed.length > 0) this.#failures++;
    for (const item of unconfirmed) {
      item.sentTo = undefined;
      item.isSuspect = this.#failures > 1;
    }
  }

  /** One flush for each turn of the event loop, so that a shovel between two local queues leaves time for other work. */
  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      if (this.#destination !== undefined) this.#flush(this.#destination);
    });
  }

  #flush(destination: ShovelSession): void {
    for (const item of this.#items) {
      if (item.sentTo === undefined) this.#send(item, destination);
      if (item.isSuspect && item.sentTo !== undefined) return;
    }
  }

  #send(item: Item, destination: ShovelSession): void {
    let { message } = item;
    let isCircling: boolean;
    try {
      isCircling = this.#options.leadsBack(message);
      message = this.#options.rewrite(message);
    } catch (caught) {
      item.refusal = `A message is held, because its properties cannot be read: ${describeError(caught)}`;
      return;
    }
    if (this.#heldRoutes.size > 0 && this.#heldRoutes.has(routeOf(message))) return;
    if (isCircling) {
      this.#onRefused(item, message, CYCLE);
      return;
    }
    item.sentTo = destination;
    destination.publish(message, (refusal) => {
      if (item.sentTo !== destination || !this.#items.has(item)) return;
      item.sentTo = undefined;
      if (item.isSuspect) this.#flushSoon();
      item.isSuspect = false;
      if (refusal === undefined) this.#onConfirmed(item);
      else this.#onRefused(item, message, refusal);
    });
    if (this.#options.ackMode !== 'on-confirm' && item.refusal === undefined) this.#acknowledgeEarly(item);
  }

  /** The source's prefetch no longer limits a message that is acknowledged, so only that many are acknowledged before their confirm. */
  #acknowledgeEarly(item: Item): void {
    if (this.#items.size > this.#options.prefetch) return;
    item.acknowledge?.();
    item.acknowledge = undefined;
  }

  #onConfirmed(item: Item): void {
    this.#items.delete(item);
    if (this.#items.size === 0) this.#failures = 0;
    if (item.refusal !== undefined) this.#retryMs = SHOVEL_LIMITS.retryMsMin;
    item.acknowledge?.();
    if (item !== this.#probe) this.#options.onOutcome(true);
    else {
      this.#probe = undefined;
      this.#checkReady();
    }
  }

  #onRefused(item: Item, message: ShovelMessage, refusal: string): void {
    const { clock, beforeRetry } = this.#options;
    const destination = this.#destination;
    item.refusal = `A message for ${routeOf(message)} is held: ${refusal}`;
    this.#heldRoutes.add(routeOf(message));
    this.#options.onOutcome(false);
    if (this.#retry !== undefined || destination === undefined) return;
    this.#retry = clock.after(this.#retryMs, () => {
      void beforeRetry(destination).then(() => {
        if (this.#destination !== destination) return;
        this.#retry = undefined;
        this.#heldRoutes.clear();
        this.#flush(destination);
      });
    });
    this.#retryMs = Math.min(this.#retryMs * 2, SHOVEL_LIMITS.retryMsMax);
  }
}
