import type { KindDescription } from '../../connectors/kit/resources/resource-kinds.ts';
import type { Resource, ResourceRouting } from '../../connectors/kit/resources/resources.ts';
import { FAULT_OPERATIONS, type FaultInput } from '../../core/ports/faults.ts';
import type { ProtocolView } from '../../core/ports/observer.ts';

/** What faults act on, each with the reason why a channel can lack it. */
export const FAULT_TARGETS = {
  send: 'clients make no send calls on it',
  receive: 'clients make no receive calls on it',
  ack: 'clients make no ack calls on it',
  'answered send': 'its senders wait for no answer',
  'answered receive': 'its messages are pushed to consumers',
  'queued message': 'it queues no messages',
  'new message': 'it gets only dead letters',
} as const;

type NeededTarget = keyof typeof FAULT_TARGETS;
/** `only the broker` marks a topic or a router to which no client sends. */
export type FaultTarget = NeededTarget | 'only the broker';

const SENDS: readonly NeededTarget[] = ['send', 'answered send'];
const MESSAGES: readonly NeededTarget[] = ['queued message', 'new message'];

export const ALL_TARGETS = Object.keys(FAULT_TARGETS) as readonly FaultTarget[];
export const TOPIC_TARGETS: readonly FaultTarget[] = [...SENDS, ...MESSAGES];
export const LIVE_EVENT_TARGETS: readonly FaultTarget[] = ['send', 'receive'];

/** A fault can apply where all the targets of one of these lists exist. */
export function targetsNeededBy({ kind, operation }: FaultInput): readonly (readonly NeededTarget[])[] {
  if (kind === 'delay' || kind === 'reorder') return [MESSAGES];
  if (kind === 'duplicate' || kind === 'rebalance') return [['queued message']];
  return (operation === undefined ? FAULT_OPERATIONS : [operation]).map((one) => {
    if (one === 'send' && kind === 'slow') return SENDS;
    const needsAnswer = one === 'receive' && (kind === 'slow' || kind === 'lose-response');
    return needsAnswer ? [one, 'answered receive'] : [one];
  });
}

export function faultTargetsAt(
  { role, usesLog, channel }: Resource,
  { endpoints = [] }: ResourceRouting,
  { description, view }: { readonly description: KindDescription; readonly view: ProtocolView },
): readonly FaultTarget[] {
  const { edge, sources = ['clients'], onlyPushes, isPolled } = description;
  if (edge !== undefined || role === 'reader') return [];
  const sends = sources.includes('clients') ? SENDS : [];
  if (usesLog && !view.hasTopics) {
    if (view.readers !== undefined) return ALL_TARGETS;
    if (sources.length === 0) return ['only the broker'];
    // The readers of other logs settle nothing with the broker.
    return isPolled === true ? [...sends, 'receive', 'answered receive'] : [...sends, 'receive'];
  }
  if (role !== 'queue')
    return [
      ...(sends.length > 0 ? sends : (['only the broker'] as const)),
      ...(sources.length === 0 ? [] : MESSAGES),
    ];
  const isReadByBroker =
    view.transitOf?.(channel) !== undefined || endpoints.some(({ relation }) => relation === 'push');
  const polls: readonly FaultTarget[] = onlyPushes === true ? [] : ['answered receive'];
  const reads: readonly FaultTarget[] = isReadByBroker ? [] : ['receive', 'ack', ...polls];
  return [...sends, ...reads, ...(sources.length === 0 ? (['queued message'] as const) : MESSAGES)];
}
