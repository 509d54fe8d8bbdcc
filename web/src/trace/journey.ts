import type { TraceEvent } from '../api/types.ts';
import { duration } from '../lib/format.ts';

/** A message at one resource. */
export interface Lane {
  readonly resource: string;
  readonly messageId: string;
  /** Which of several messages with one id this is. */
  readonly instance: number | undefined;
  /** How many resources the message passed before this one. */
  readonly depth: number;
  readonly events: TraceEvent[];
  readonly copies: Lane[];
}

/** Groups a journey's events by resource. Each lane is followed by the lanes that got a copy from it. */
export function lanesOf(events: readonly TraceEvent[]): readonly Lane[] {
  const roots: Lane[] = [];
  const lanes = new Map<string, Lane>();
  for (const event of events) {
    const { resource, messageId, instance, source = '', parentId = messageId } = event;
    const key = `${instance ?? ''} ${resource} ${messageId}`;
    let lane = lanes.get(key);
    if (lane === undefined) {
      const parent = lanes.get(`${instance ?? ''} ${source} ${parentId}`);
      lane = { resource, messageId, instance, depth: parent ? parent.depth + 1 : 0, events: [], copies: [] };
      (parent?.copies ?? roots).push(lane);
      lanes.set(key, lane);
    }
    lane.events.push(event);
  }
  const ordered: Lane[] = [];
  const waiting = roots.reverse();
  for (let lane = waiting.pop(); lane; lane = waiting.pop()) {
    ordered.push(lane);
    waiting.push(...lane.copies.toReversed());
  }
  return ordered;
}

export function detailsOf({
  event,
  client,
  consumer,
  target,
  attempt,
  status,
  delayMs,
  heldMs,
  reason,
  suggestion,
}: TraceEvent): string {
  const details = [
    client && `by ${client}`,
    // A subscription's endpoint and its target say the same.
    consumer && !(event === 'filtered' && target) && `${event === 'delivered' ? 'to' : 'by'} ${consumer}`,
    target && `${event === 'filtered' ? 'for' : 'to'} ${target}`,
    attempt !== undefined && `${event === 'dead-lettered' ? 'delivery count' : 'attempt'} ${attempt}`,
    status !== undefined && `status ${status}`,
    delayMs !== undefined && delayMs > 0 && `delayed by ${duration(delayMs)}`,
    heldMs !== undefined && `held for ${duration(heldMs)}`,
    reason,
    suggestion && `did you mean ${suggestion}?`,
  ];
  return details.filter(Boolean).join(' · ');
}

export function toneOf({ event }: TraceEvent): string {
  if (event === 'acked') return 'good';
  if (['dead-lettered', 'dropped', 'expired', 'fault', 'refused'].includes(event)) return 'error';
  return ['nacked', 'lease-expired', 'filtered', 'purged'].includes(event) ? 'warning' : 'info';
}
