import type { MessageEventKind } from '../../../core/ports/observer.ts';
import type { TracedEvent } from '../store.ts';

/** What can become of a message. Of the states of its copies, the first in this list is its outcome. */
export const OUTCOMES = [
  'refused',
  'dead-lettered',
  'dropped',
  'expired',
  'stuck',
  'waiting',
  'delivered',
  'purged',
  'acked',
  'stored',
  'moved',
  'filtered',
  'fault',
  'published',
] as const;

type State = (typeof OUTCOMES)[number];

export interface Outcome {
  readonly state: State;
  readonly isProblem: boolean;
  readonly resource: string;
  readonly reason?: string | undefined;
}

/** Why a copy is still in its queue. */
export interface CopyWait {
  readonly resource: string;
  readonly messageId: string;
  readonly code?: string;
  readonly sentence: string;
  readonly isStuck: boolean;
}

const FAILURES: readonly MessageEventKind[] = ['refused', 'dead-lettered', 'dropped', 'expired'];
const IN_QUEUE: readonly MessageEventKind[] = ['enqueued', 'delivered', 'nacked', 'lease-expired'];
/** `filtered` and `fault` are the outcome only if no copy got further. */
const PROBLEMS: readonly string[] = [...FAILURES, 'stuck', 'filtered', 'fault'];

export function isFailure({ event }: Pick<TracedEvent, 'event'>): boolean {
  return FAILURES.includes(event);
}

/** Whether the message is in a queue after this event. */
export function leavesInQueue({
  event,
  resourceKind = 'queue',
}: Pick<TracedEvent, 'event' | 'resourceKind'>): boolean {
  return resourceKind === 'queue' && IN_QUEUE.includes(event);
}

/** What became of a message, for a caller who sees only the `visible` events of its journey. */
export function outcomeSeenIn(
  visible: readonly TracedEvent[],
  journey: readonly TracedEvent[],
  waiting: readonly CopyWait[],
): Outcome {
  const outcome = outcomeOf(visible, waiting);
  if (outcome.state !== 'filtered' && outcome.state !== 'fault') return outcome;
  // The reader of a topic must not be told that a message went nowhere when it is in a queue that is hidden from them.
  const published = visible.find(({ event }) => event === 'published');
  const hasArrived = (events: readonly TracedEvent[]): boolean =>
    events.some(({ event }) => IN_QUEUE.includes(event));
  return published !== undefined && hasArrived(journey) && !hasArrived(visible)
    ? outcomeAfter(published)
    : outcome;
}

/** What became of a message, from the events of its journey, of which there must be at least one. */
function outcomeOf(events: readonly TracedEvent[], waiting: readonly CopyWait[]): Outcome {
  const lastOfCopies = new Map<string, TracedEvent>();
  for (const event of events)
    if (!isAside(event)) lastOfCopies.set(`${event.resource} ${event.messageId}`, event);
  const ends = [
    ...failuresIn(events),
    ...[...lastOfCopies.values()].filter((event) => !isFailure(event)),
    ...events.filter(isAside),
  ];
  // A reader that began after a message will never get it, which is no reason to call it waiting once another has.
  const open = waiting.filter(({ code, isStuck }) => isStuck || code !== 'skipped');
  const waits = open.map(({ resource, messageId, sentence, isStuck }): Outcome => {
    const isHeld = lastOfCopies.get(`${resource} ${messageId}`)?.event === 'delivered';
    const state = isStuck ? 'stuck' : isHeld ? 'delivered' : 'waiting';
    return { state, isProblem: isStuck, resource, reason: sentence };
  });
  const outcomes = [...waits, ...(ends.length > 0 ? ends : events.slice(-1)).map(outcomeAfter)];
  const rankOf = ({ state }: Outcome): number => OUTCOMES.indexOf(state);
  return outcomes.reduce((worst, other) => (rankOf(other) < rankOf(worst) ? other : worst));
}

/** Whether the event leaves the state of the copy at its own channel as it is. */
export function isAside({ event, target }: Pick<TracedEvent, 'event' | 'target'>): boolean {
  return event === 'fault' || (event === 'filtered' && target !== undefined);
}

/**
 * The failures, newest first. A dead letter that has come back, by a redrive or through a retry queue, is none, and neither is a refused
 * message that was stored later.
 */
function failuresIn(events: readonly TracedEvent[]): readonly TracedEvent[] {
  const firstEnqueues = new Map<string | undefined, number>();
  const lastEnqueues = new Map<string, number>();
  for (const [index, { event, resource, source }] of events.entries()) {
    // A topic's own delivery queues are reported as the topic, and are no way back to it.
    if (event !== 'enqueued' || source === resource) continue;
    firstEnqueues.getOrInsert(resource, index);
    lastEnqueues.set(resource, index);
  }
  const hasComeBack = ({ resource, target }: TracedEvent, index: number): boolean =>
    (lastEnqueues.get(resource) ?? -1) > index || (firstEnqueues.get(target) ?? Infinity) < index;
  const isOver = (event: TracedEvent, index: number): boolean =>
    event.event === 'refused'
      ? (lastEnqueues.get(event.target ?? event.resource) ?? -1) > index
      : event.event === 'dead-lettered' && hasComeBack(event, index);
  return events.filter((event, index) => isFailure(event) && !isOver(event, index)).reverse();
}

function outcomeAfter(last: TracedEvent): Outcome {
  const state = stateAfter(last);
  const isProblem = PROBLEMS.includes(state);
  return { state, isProblem, resource: last.resource, reason: isProblem ? last.reason : undefined };
}

function stateAfter(last: TracedEvent): State {
  const { event } = last;
  if (event === 'enqueued') return leavesInQueue(last) ? 'waiting' : 'stored';
  if (event === 'nacked' || event === 'lease-expired') return leavesInQueue(last) ? 'waiting' : 'delivered';
  return event;
}
