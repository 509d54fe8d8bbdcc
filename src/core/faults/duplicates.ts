import { LinkedMap } from '../../base/linked-map.ts';

import type { Grant, GrantContent } from '../queue/fault-hooks.ts';
import { placeOf } from '../queue/reports/reporting.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { Delivery, LeaseToken, Settlement } from '../queue-types.ts';
import type { MessageFaultParts } from './enqueue-faults.ts';
import type { FaultSubject } from './fault-reports.ts';

/** Most extra deliveries to remember for one queue. Settling a forgotten one fails like settling an expired lease. */
const EXTRA_DELIVERIES_MAX = 10_000;

/** An extra delivery remembers a body up to this size, because it may be settled after its message has left the queue. */
const REMEMBERED_BODY_BYTES_MAX = 16 * 1024;

const SETTLED = 'this delivery was an injected duplicate, so settling it changes nothing';

const UNTIL_SETTLED = { kind: 'lease', leaseMs: 0 } as const;

/**
 * Applies `duplicate`. The message is delivered and requeued at once, and settling that extra delivery changes nothing. The queue
 * never holds a second message, so nothing can be lost or dead-lettered twice.
 */
export class Duplicates {
  readonly #parts: MessageFaultParts;
  readonly #extra = new WeakMap<GroupedQueue, LinkedMap<string, FaultSubject>>();

  constructor(parts: MessageFaultParts) {
    this.#parts = parts;
  }

  dispatch(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    content: GrantContent,
    grant: Grant,
  ): Delivery[] {
    const reasons = this.#choose(groupedQueue, slots);
    if (reasons.size === 0) return grant(slots, content);
    const { reports, returns } = this.#parts;
    const { request, bodies } = content;
    const extra = this.#extra.getOrInsertComputed(groupedQueue, () => new LinkedMap<string, FaultSubject>());
    const deliveries = slots.flatMap((slot, i) => {
      const reason = reasons.get(slot);
      const one = { ...content, bodies: bodies.slice(i, i + 1) };
      if (reason === undefined) return grant([slot], one);
      // Lease the extra delivery even if the consumer acknowledges automatically, because the acknowledgement would remove
      // the message.
      const isAutomatic = request.dispatchMode.kind === 'auto';
      const granted = grant(
        [slot],
        isAutomatic ? { ...one, request: { ...request, dispatchMode: UNTIL_SETTLED } } : one,
      );
      const subject = reports.subjectOf(slot);
      for (const delivery of granted)
        extra.set(keyOf(delivery), { ...subject, content: this.#contentOf(groupedQueue, delivery) });
      reports.report(subject, reason);
      if (isAutomatic) reports.report(subject, SETTLED, { event: 'acked', consumer: request.consumer });
      return granted;
    });
    extra.trim(EXTRA_DELIVERIES_MAX);
    // The extra delivery must not use up the last one that the message is allowed.
    for (const slot of reasons.keys()) returns.putBack(groupedQueue, [slot], { cause: 'unconfirmed' });
    return deliveries;
  }

  /** The message of an extra delivery, or undefined if the token is that of another delivery. */
  find(token: LeaseToken): FaultSubject | undefined {
    const queue = this.#parts.core.queues.byName.get(this.#parts.scope.realName(token.channel));
    return queue === undefined ? undefined : this.#extra.get(queue.groupedQueue)?.get(keyOf(token));
  }

  /** Accepts the settlement of an extra delivery. Returns false for any other token. */
  settle(token: LeaseToken, { kind }: Settlement): boolean {
    const subject = this.find(token);
    if (subject === undefined || kind === 'extend') return subject !== undefined;
    this.#parts.reports.report(subject, SETTLED, { event: kind === 'ack' ? 'acked' : 'nacked' });
    return true;
  }

  #contentOf({ base }: GroupedQueue, { message }: Delivery): FaultSubject['content'] {
    const content = placeOf(this.#parts.core, base)?.view.contentOf(message);
    if (content === undefined || content.body.length > REMEMBERED_BODY_BYTES_MAX) return undefined;
    const { body, attributes } = content;
    const properties = content.readProperties?.() ?? {};
    const copy = { body: new Uint8Array(body), attributes, readProperties: () => properties };
    return () => copy;
  }

  /** The slots to deliver again, each with its reason. */
  #choose(groupedQueue: GroupedQueue, slots: readonly number[]): ReadonlyMap<number, string> {
    const { core, scope, marks } = this.#parts;
    const reasons = new Map<number, string>();
    const { name, deleted } = groupedQueue.base;
    const place = placeOf(core, groupedQueue.base);
    if (deleted || scope.guaranteesOf(name).exactlyOnce || place === undefined) return reasons;
    // Do not duplicate in a forwarding queue. The broker would pass the message on only once, so the fault acts on the
    // forwarded copy.
    if (place.view.transitOf?.(place.resource) === 'forwarding') return reasons;
    const repeated = new Set<Queue>();
    for (const slot of slots) {
      const queue = core.queues.queueOf(slot);
      if (queue.isFifoGroup) continue;
      // Pub/Sub keeps the order of a key by redelivering everything that followed the redelivered message.
      if (repeated.has(queue)) {
        reasons.set(
          slot,
          'the message is delivered again, because it follows an injected duplicate with its ordering key',
        );
        continue;
      }
      const rule =
        marks.find(slot)?.isDuplicated === true ? undefined : marks.choose('duplicate', name, slot);
      if (rule === undefined) continue;
      reasons.set(
        slot,
        rule.describe('the message is delivered again, even if this delivery is acknowledged'),
      );
      if (queue.isOrdered) repeated.add(queue);
    }
    for (const slot of reasons.keys()) marks.of(slot).isDuplicated = true;
    return reasons;
  }
}

function keyOf({ sequence, attempt }: LeaseToken): string {
  return `${sequence} ${attempt}`;
}
