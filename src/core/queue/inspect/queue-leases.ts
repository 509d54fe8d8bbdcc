import type { CoreContext } from '../../core-context.ts';
import type { ConsumerProfile } from '../../queue-types.ts';
import type { InspectedReceiver, NamedConsumer, Wait } from '../../waiting-types.ts';
import type { Holder } from '../state/receivers.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';

/** An inspection looks at this many messages in each state. */
export const EXAMINED_MAX = 200_000;
/** Most consumers and pollers that are listed. */
const RECEIVERS_MAX = 100;
/** A client counts as polling for this long after its receive began. It is longer than any long poll of SQS. */
export const POLLING_MS = 30_000;

/** Who holds the leases of one queue at this moment. It must not be used after an `await`. */
export class QueueLeases {
  readonly slots: readonly number[];
  readonly #core: CoreContext;
  readonly #queue: GroupedQueue;
  readonly #holders = new Map<number, Holder>();
  readonly #profiles = new Map<number, ConsumerProfile | undefined>();
  /** By holder: how many leases it has, and the slot of its first message. */
  readonly #held = new Map<number, { count: number; first: number }>();

  constructor(core: CoreContext, queue: GroupedQueue) {
    this.#core = core;
    this.#queue = queue;
    this.slots = queue.inFlight.sample(EXAMINED_MAX);
    const { table } = core.queues;
    for (const slot of this.slots) {
      const held = this.#held.get(table.holder(slot));
      if (held === undefined) this.#held.set(table.holder(slot), { count: 1, first: slot });
      else {
        held.count++;
        if (table.sequence(slot) < table.sequence(held.first)) held.first = slot;
      }
    }
    const { receivers, consumers } = queue;
    const left = receivers?.lastLeft === undefined ? [] : [receivers.lastLeft];
    for (const one of [...left, ...(receivers?.pollers() ?? []), ...(receivers?.paused() ?? [])])
      this.#holders.set(one.holder, one);
    for (const { holder, request } of consumers) {
      this.#holders.set(holder, { holder, ...namesOf(request) });
      this.#profiles.set(holder, request.profile);
    }
  }

  countOf(holder: number): number {
    return this.#held.get(holder)?.count ?? 0;
  }

  /** When the holder got the first of its messages, if that is known. */
  heldSince(holder: number): number | undefined {
    const first = this.#held.get(holder)?.first;
    return first === undefined ? undefined : this.waitOf(first).since;
  }

  /** Describes a message in flight. Without tracing, only the time of its first delivery is known. */
  waitOf(slot: number): Wait {
    const { table, tracked, deadlines } = this.#core.queues;
    const held = this.#profiles.get(table.holder(slot))?.heldFor?.(table.sequence(slot));
    if (held !== undefined) return { code: 'paused', consumer: held.consumer, detail: held.reason };
    const { lock } = this.#core.queues.queueOf(slot);
    const entry = tracked.at(slot);
    const lease = entry?.delivery === table.count(slot) ? entry : undefined;
    const afterMs = table.count(slot) === 1 ? (table.chunk(slot).firstReceived[table.index(slot)] ?? 0) : 0;
    return {
      code: 'in-flight',
      ...namesOf(lease ?? lock?.holder ?? this.#holders.get(table.holder(slot))),
      since: lease?.deliveredAt ?? (afterMs > 0 ? table.enqueuedAt(slot) + afterMs : undefined),
      isRedelivered: table.count(slot) > 1,
      until: lock?.endsAt ?? deadlines.of(slot),
    };
  }

  /** The consumers, and then the clients that are polling or hold messages. */
  receivers(now: number): readonly InspectedReceiver[] {
    const { consumers, receivers, waiters, active } = this.#queue;
    const waiting = new Set(waiters.values().map(({ holder }) => holder));
    const registered = consumers.slice(0, RECEIVERS_MAX).map((state): InspectedReceiver => {
      const { request, holder } = state;
      const isStandby = request.single === true && active !== state;
      return {
        kind: 'consumer',
        ...namesOf(request),
        prefetch: prefetchOf(request.profile?.prefetch ?? request.credit),
        unacknowledged: this.#unacknowledgedOf(holder, request.profile),
        paused: isStandby ? 'another consumer is the single active one' : request.profile?.pause?.()?.reason,
      };
    });
    const paused = (receivers?.paused() ?? []).map((one): InspectedReceiver => ({
      kind: 'consumer',
      ...namesOf(one),
      prefetch: prefetchOf(one.profile.prefetch),
      unacknowledged: this.#unacknowledgedOf(one.holder, one.profile),
      paused: one.profile.pause?.()?.reason,
    }));
    const pollers = (receivers?.pollers() ?? [])
      .filter(
        (one) => now - one.lastPollAt < POLLING_MS || waiting.has(one.holder) || this.#held.has(one.holder),
      )
      .map((one): InspectedReceiver => ({
        kind: 'poller',
        ...namesOf(one),
        unacknowledged: this.countOf(one.holder),
        lastPollAt: one.lastPollAt,
      }));
    return [...registered, ...paused, ...pollers].slice(0, RECEIVERS_MAX);
  }

  /** A consumer has not got the leases that are on their way to it, and keeps the deliveries whose leases an operator has taken. */
  #unacknowledgedOf(holder: number, profile: ConsumerProfile | undefined): number {
    return Math.max(this.countOf(holder), profile?.unacknowledged?.() ?? 0);
  }
}

export function namesOf(receiver: NamedConsumer | undefined): NamedConsumer {
  return { consumer: receiver?.consumer, connection: receiver?.connection };
}

function prefetchOf(limit: number): number {
  return Number.isFinite(limit) ? limit : 0;
}
