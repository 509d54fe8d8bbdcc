import type { ConsumeRequest, ConsumerProfile, ReceiveRequest } from '../../queue-types.ts';
import type { NamedConsumer } from '../../waiting-types.ts';

/** Most pollers, and most paused consumers, that a queue remembers. */
const REMEMBERED_MAX = 100;

/** A receiver that the queue knows. `holder` marks its leases in the message table. */
export interface Holder extends NamedConsumer {
  readonly holder: number;
}

/** The receives of one connection, or of one client where the connection is not known. */
export interface Poller extends Holder {
  consumer: string | undefined;
  lastPollAt: number;
  inFlightMax: number | undefined;
  hasSelector: boolean;
}

export interface PausedConsumer extends Holder {
  readonly profile: ConsumerProfile;
}

/** The numbers of consumers that may be registered more than once. */
const holders = new WeakMap<ConsumerProfile, { readonly of: Receivers; readonly holder: number }>();

/** What a queue remembers about those who take its messages, for `Broker.inspect`. It lives in memory only. */
export class Receivers {
  lastPoller: Poller | undefined;
  /** The consumer that was cancelled last. */
  lastLeft: (Holder & { readonly at: number }) | undefined;
  #pollers: Map<string, Poller> | undefined;
  #paused: readonly PausedConsumer[] = [];
  #count = 0;

  pollers(): readonly Poller[] {
    return [...(this.#pollers?.values() ?? [])];
  }

  /** The consumers that have left the queue only for a pause. */
  paused(): readonly PausedConsumer[] {
    return (this.#paused = this.#paused.filter(({ profile }) => profile.pause?.() !== undefined));
  }

  /** Notes a receive, and returns the number for its leases. */
  polled(
    {
      consumer,
      connection,
      inFlightMax,
      selector,
    }: NamedConsumer & Pick<ReceiveRequest, 'inFlightMax' | 'selector'>,
    now: number,
  ): number {
    const pollers = (this.#pollers ??= new Map<string, Poller>());
    const key = connection?.id ?? consumer ?? '';
    let poller = pollers.get(key);
    if (poller === undefined) {
      if (pollers.size >= REMEMBERED_MAX) pollers.delete(pollers.keys().next().value as string);
      poller = {
        holder: ++this.#count,
        consumer,
        connection,
        lastPollAt: now,
        inFlightMax,
        hasSelector: false,
      };
      pollers.set(key, poller);
    }
    poller.consumer = consumer;
    poller.lastPollAt = now;
    poller.inFlightMax = inFlightMax;
    poller.hasSelector = selector !== undefined;
    this.lastPoller = poller;
    return poller.holder;
  }

  /** Follows a clock that was set back by `ms`. */
  rewind(ms: number): void {
    for (const poller of this.pollers()) poller.lastPollAt -= ms;
    this.lastLeft &&= { ...this.lastLeft, at: this.lastLeft.at - ms };
  }

  /** Notes a new consumer, and returns the number for its leases. */
  joined({ profile }: ConsumeRequest): number {
    if (profile === undefined) return ++this.#count;
    const known = holders.get(profile);
    if (known?.of !== this) {
      holders.set(profile, { of: this, holder: ++this.#count });
      return this.#count;
    }
    if (this.#paused.length > 0) this.#paused = this.#paused.filter((one) => one.profile !== profile);
    return known.holder;
  }

  left({ consumer, connection, profile }: ConsumeRequest, holder: number, at: number): void {
    this.lastLeft = { holder, consumer, connection, at };
    if (profile?.pause?.() === undefined) return;
    this.#paused = [...this.paused().slice(1 - REMEMBERED_MAX), { holder, consumer, connection, profile }];
  }
}
