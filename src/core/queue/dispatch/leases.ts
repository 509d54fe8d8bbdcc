import { afterJump, storedLeaseEnd } from '../../../base/clock.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { CoreContext } from '../../core-context.ts';
import type { GrantContent } from '../fault-hooks.ts';
import { MessageOut } from './delivery.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { Delivery } from '../../queue-types.ts';
import { reportDelivered } from '../reports/deliveries.ts';
import { isReporting, placeOf } from '../reports/reporting.ts';
import { forwardingNodeOf } from '../../ports/forwarding-nodes.ts';
import { setHolder } from '../settle/lease-expiry.ts';

/** Turns picked messages into deliveries. */
export class Leases {
  readonly #core: CoreContext;
  readonly #effects: Effects;

  constructor(core: CoreContext, effects: Effects) {
    this.#core = core;
    this.#effects = effects;
  }

  /** Leases picked messages, or removes them for `auto`. Skips those whose queue was deleted meanwhile. */
  grant(groupedQueue: GroupedQueue, slots: readonly number[], content: GrantContent): Delivery[] {
    const { faults } = this.#core;
    if (faults === undefined) return this.#grant(groupedQueue, slots, content);
    return faults.dispatch(groupedQueue, slots, content, this.#grant.bind(this, groupedQueue));
  }

  #grant(groupedQueue: GroupedQueue, slots: readonly number[], content: GrantContent): MessageOut[] {
    const store = this.#core.queues;
    const { table } = store;
    const now = this.#core.clock.now();
    const { request } = content;
    const { dispatchMode } = request;
    const auto = dispatchMode.kind === 'auto';
    // Messages of a locked group go out on their own, and their leases end with the lock.
    const lock = groupedQueue.locks && store.byId.get(table.queue(slots[0] ?? 0))?.lock;
    const leaseEndsAt =
      dispatchMode.kind === 'lease' && dispatchMode.leaseMs > 0 && lock === undefined
        ? afterJump(this.#core.clock) + dispatchMode.leaseMs
        : 0;
    const out: MessageOut[] = [];
    const sequences: number[] = [];
    const source = {
      payload: NO_BYTES,
      translators: this.#core.translators,
      leaseEndsAt: auto ? undefined : (lock?.endsAt ?? leaseEndsAt),
    };
    const place = isReporting(this.#core) ? placeOf(this.#core, groupedQueue.base) : undefined;
    const reported = place && { place, at: now, receiver: request };
    const forwardingNode =
      leaseEndsAt > 0 || lock !== undefined ? forwardingNodeOf(request.connection) : undefined;
    let queue: Queue | undefined;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i] as number;
      const id = table.queue(slot);
      if (queue?.id !== id) queue = store.byId.get(id);
      if (queue === undefined) {
        store.discardPicked(slot);
        continue;
      }
      source.payload = this.#core.memory.connections.detach(content.bodies[i] as Uint8Array);
      store.lease(queue, slot, now, leaseEndsAt);
      if (!auto) table.setHolder(slot, content.holder);
      if (forwardingNode !== undefined) setHolder(groupedQueue, slot, forwardingNode);
      if (request.isAckedOnArrival === true && queue.isOrdered)
        (groupedQueue.acksOnTheirWay ??= new NumberMap()).set(slot, true);
      const delivery = new MessageOut(queue, slot, table, source);
      out.push(delivery);
      if (reported !== undefined) reportDelivered(this.#core, delivery, slot, reported);
      sequences.push(table.sequence(slot));
      if (!auto) continue;
      if (store.early.size > 0) store.early.at(slot)?.acknowledge();
      store.remove(queue, slot);
    }
    const counts = groupedQueue.receivers?.countsOf(content.holder);
    groupedQueue.delivered += out.length;
    if (counts !== undefined) {
      counts.delivered += out.length;
      counts.taken = 0;
    }
    if (auto) {
      if (counts !== undefined) counts.acknowledged += out.length;
      groupedQueue.acknowledged += out.length;
      this.#effects.remove(groupedQueue, sequences);
    } else {
      this.#effects.deliver(groupedQueue, now, storedLeaseEnd(this.#core.clock, leaseEndsAt), sequences);
    }
    return out;
  }
}

const NO_BYTES: Uint8Array = new Uint8Array(0);
