import type { CountedConsumer } from '../../progress-types.ts';
import type { ConsumeRequest, ConsumerProfile, ReceiveRequest } from '../../queue-types.ts';
import type { NamedConsumer } from '../../waiting-types.ts';

/** Most pollers, most paused consumers, and most consumers that have left with leases, that a queue remembers. */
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

type Counts = { -readonly [Key in keyof CountedConsumer]: CountedConsumer[Key] };

/** The consumers that may be registered more than once. They keep their numbers and their counts. */
const holders = new WeakMap<ConsumerProfile, { readonly of: Receivers; readonly counts: Counts }>();

/** What a queue remembers about those who take its messages, for `Broker.inspect` and its samples. It lives in memory only. */
export class Receivers {
  lastPoller: Poller | undefined;
  /** The consumer that was cancelled last. */
  lastLeft: (Holder & { readonly at: number }) | undefined;
  #pollers: Map<string, Poller> | undefined;
  #paused: readonly PausedConsumer[] = [];
  #count = 0;
  readonly #counts = new Map<number, Counts>();
  /** The consumers that are no longer registered and may still settle leases, oldest first. */
  #departed: Set<number> | undefined;

  /** Undefined for a receiver that the queue has forgotten, or that got its leases from an earlier leader. */
  countsOf(holder: number): Counts | undefined {
    return this.#counts.get(holder);
  }

  allCounts(): Iterable<CountedConsumer> {
    return this.#counts.values();
  }

  #add({ consumer, connection }: NamedConsumer): Counts {
    const counts = {
      holder: ++this.#count,
      consumer,
      connection,
      delivered: 0,
      acknowledged: 0,
      returned: 0,
      taken: 0,
      highestAcknowledged: 0,
    };
    this.#counts.set(counts.holder, counts);
    return counts;
  }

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
      if (pollers.size >= REMEMBERED_MAX) {
        const [oldestKey, oldest] = pollers.entries().next().value as [string, Poller];
        pollers.delete(oldestKey);
        this.#counts.delete(oldest.holder);
      }
      poller = {
        holder: this.#add({ consumer, connection }).holder,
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
  joined(request: ConsumeRequest): number {
    const { profile } = request;
    const known = profile && holders.get(profile);
    if (known?.of !== this) {
      const counts = this.#add(request);
      if (profile !== undefined) holders.set(profile, { of: this, counts });
      return counts.holder;
    }
    const { holder } = known.counts;
    if (this.#paused.length > 0) this.#paused = this.#paused.filter((one) => one.profile !== profile);
    this.#departed?.delete(holder);
    this.#counts.set(holder, known.counts);
    return holder;
  }

  left({ consumer, connection, profile }: ConsumeRequest, holder: number, at: number): void {
    this.lastLeft = { holder, consumer, connection, at };
    this.#retire(holder);
    if (profile?.pause?.() === undefined) return;
    this.#paused = [...this.paused().slice(1 - REMEMBERED_MAX), { holder, consumer, connection, profile }];
  }

  /** Keeps the counts of a consumer that has left only if it may still hold leases. */
  #retire(holder: number): void {
    const { delivered = 0, acknowledged = 0 } = this.#counts.get(holder) ?? {};
    if (delivered === acknowledged) {
      this.#counts.delete(holder);
      return;
    }
    const departed = (this.#departed ??= new Set()).add(holder);
    if (departed.size <= REMEMBERED_MAX) return;
    const oldest = departed.values().next().value as number;
    departed.delete(oldest);
    this.#counts.delete(oldest);
  }
}
