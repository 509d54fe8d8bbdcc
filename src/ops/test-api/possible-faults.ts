import type {
  Resource,
  ResourceCollection,
  ResourceRouting,
} from '../../connectors/kit/resources/resources.js';
import type { FaultOperation } from '../../core/ports/faults.js';
import type { ProtocolView } from '../../core/ports/observer.js';

/** What a fault acts on: a client's call, or a queued message. */
export type FaultTarget = FaultOperation | 'message';

export const TOPIC_TARGETS: readonly FaultTarget[] = ['send', 'message'];
export const ALL_TARGETS: readonly FaultTarget[] = [...TOPIC_TARGETS, 'receive', 'ack'];
/** Of logs and live events, whose readers settle nothing with the broker. */
export const STREAM_TARGETS: readonly FaultTarget[] = ['send', 'receive'];

export function faultTargetsAt(
  { role, usesLog, channel }: Resource,
  { endpoints = [] }: ResourceRouting,
  {
    collection,
    view,
    isSentTo,
  }: { readonly collection: ResourceCollection; readonly view: ProtocolView; readonly isSentTo: boolean },
): readonly FaultTarget[] {
  if (collection.description.edge !== undefined || role === 'reader') return [];
  if (usesLog && !view.hasTopics) return view.readers === undefined ? STREAM_TARGETS : ALL_TARGETS;
  if (role !== 'queue') return TOPIC_TARGETS;
  const isReadByBroker =
    view.transitOf?.(channel) !== undefined || endpoints.some(({ relation }) => relation === 'push');
  return (isReadByBroker ? TOPIC_TARGETS : ALL_TARGETS).filter((one) => one !== 'send' || isSentTo);
}
