import type { CoreContext } from '../../core-context.ts';
import type { Wait } from '../../waiting-types.ts';
import { hungry, type ConsumerState } from '../state/consumer-rotation.ts';
import { isFarBehind } from '../state/backlog.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { namesOf, POLLING_MS, type QueueLeases } from './queue-leases.ts';

/** Why the ready messages of a queue, or of a group that is not blocked, are not being delivered. */
export function queueWaitOf(core: CoreContext, member: Queue, leases: QueueLeases): Wait {
  const queue = member.groupedQueue;
  if (queue.settings.pausedAt !== undefined) return { code: 'queue-paused', since: queue.settings.pausedAt };
  if (queue.isRewinding) return { code: 'seeking' };
  if (isFarBehind(core)) return { code: 'store-behind' };
  const fault = core.faults?.refusalOfReceives(queue);
  if (fault !== undefined) return { code: 'fault', detail: fault };
  const consumers = queue.consumers.filter(
    (one) =>
      (one.only ?? member.name) === member.name && (one.request.single !== true || queue.active === one),
  );
  const taking = consumers.filter((one) => hungry(one) || one.recipient.loading);
  const free = taking.find(({ request }) => request.selector === undefined) ?? taking[0];
  if (free !== undefined)
    return { code: 'in-line', ...namesOf(free.request), hasSelector: free.request.selector !== undefined };
  const polling = pollingWaitOf(queue, core.clock.now());
  if (polling?.code === 'in-line') return polling;
  return consumersWaitOf(queue, consumers, leases) ?? absenceOf(queue, polling);
}

/** Undefined if nobody has polled the queue. */
function pollingWaitOf(queue: GroupedQueue, now: number): Wait | undefined {
  const poller = queue.receivers?.lastPoller;
  if (poller === undefined) return undefined;
  const last = { ...namesOf(poller), since: poller.lastPollAt };
  if (queue.waiters.size === 0 && now - poller.lastPollAt >= POLLING_MS)
    return { code: 'not-polled', ...last };
  const count = queue.inFlight.size;
  const isAtLimit = count > 0 && count >= (poller.inFlightMax ?? Infinity);
  return isAtLimit
    ? { code: 'in-flight-limit', count }
    : { code: 'in-line', ...last, hasSelector: poller.hasSelector };
}

/** Describes consumers that all lack credit. Undefined if there are none. */
function consumersWaitOf(
  queue: GroupedQueue,
  consumers: readonly ConsumerState[],
  leases: QueueLeases,
): Wait | undefined {
  const paused = queue.receivers?.paused() ?? [];
  const count = consumers.length + paused.length;
  const full = consumers.find(({ request }) => request.profile?.pause?.() === undefined);
  if (full !== undefined) {
    const { request, holder } = full;
    const limit = request.profile?.prefetch ?? request.credit;
    const prefetch = limit > 0 && leases.countOf(holder) >= limit ? limit : undefined;
    return { code: 'prefetch-limit', ...namesOf(request), count, prefetch, since: leases.heldSince(holder) };
  }
  const first = consumers[0]?.request ?? paused[0];
  if (first === undefined) return undefined;
  const pause = first.profile?.pause?.();
  return { code: 'paused', ...namesOf(first), count, detail: pause?.reason, until: pause?.until };
}

/** Names whoever was there last: a poller or a consumer. */
function absenceOf({ receivers }: GroupedQueue, polling: Wait | undefined): Wait {
  const left = receivers?.lastLeft;
  if (polling !== undefined && (polling.since ?? Infinity) >= (left?.at ?? 0)) return polling;
  return { code: 'no-consumer', ...namesOf(left), since: left?.at };
}
