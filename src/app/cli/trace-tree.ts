import * as v from 'valibot';
import { fieldsOf, responses } from './response-fields.js';
import { oneLine } from './table.js';

export const traceEvent = v.looseObject({
  ...fieldsOf(responses.MessageEvent, 'event', 'at', 'resource', 'messageId', 'parentId', 'source', 'target'),
  ...fieldsOf(responses.MessageEvent, 'reason', 'client', 'consumer', 'attempt', 'delayMs', 'heldMs'),
  ...fieldsOf(responses.MessageEvent, 'suggestion'),
});

export type TraceEvent = v.InferOutput<typeof traceEvent>;

/** A message at one resource. */
interface Copy {
  readonly resource: string;
  readonly messageId: string;
  /** Its events and the copies that were made of it, in the order in which they happened. */
  readonly items: (TraceEvent | Copy)[];
}

/** A message that is passed on more often than this is drawn as a new tree. */
const DEPTH_MAX = 32;

/** Draws a journey: each resource with its events, and below it the resources that got a copy. */
export function journeyTree(events: readonly TraceEvent[]): string {
  const start = events[0]?.at ?? 0;
  const draw = ({ resource, messageId, items }: Copy, indent: string): string[] => [
    oneLine(`${resource}  (message ${messageId})`, Infinity),
    ...items.flatMap((item, index) => {
      const isLast = index === items.length - 1;
      const [head, ...rest] = isCopy(item)
        ? draw(item, indent + (isLast ? '   ' : '│  '))
        : [`${item.event}  +${duration(item.at - start)}  ${detailsOf(item)}`.trimEnd()];
      return [`${indent}${isLast ? '└─' : '├─'} ${head ?? ''}`, ...rest];
    }),
  ];
  return [new Date(start).toISOString(), ...rootsOf(events).flatMap((root) => draw(root, '')), ''].join('\n');
}

/** One event in a list of several messages' events. */
export function eventLine(event: TraceEvent): string {
  const names = oneLine(`${event.resource}  ${event.messageId}`, Infinity);
  const line = `${new Date(event.at).toISOString()}  ${event.event.padEnd(13)}  ${names}  ${detailsOf(event)}`;
  return `${line.trimEnd()}\n`;
}

function isCopy(item: TraceEvent | Copy): item is Copy {
  return Array.isArray(item.items);
}

function rootsOf(events: readonly TraceEvent[]): Copy[] {
  const roots: Copy[] = [];
  const copies = new Map<string, { readonly copy: Copy; readonly depth: number }>();
  for (const event of events) {
    const { resource, messageId, source, parentId = messageId } = event;
    const key = `${resource} ${messageId}`;
    if (!copies.has(key)) {
      const copy = { resource, messageId, items: [] };
      const parent = copies.get(`${source ?? ''} ${parentId}`);
      const isRoot = parent === undefined || parent.depth === DEPTH_MAX;
      (isRoot ? roots : parent.copy.items).push(copy);
      copies.set(key, { copy, depth: isRoot ? 0 : parent.depth + 1 });
    }
    copies.get(key)?.copy.items.push(event);
  }
  return roots;
}

function detailsOf({
  event,
  client,
  consumer,
  target,
  attempt,
  delayMs,
  heldMs,
  reason,
  suggestion,
}: TraceEvent): string {
  const isDelivery = event === 'delivered';
  const details = [
    client && `by ${client}`,
    // A subscription to a queue is known by that queue.
    target === undefined && consumer && `${isDelivery ? 'to' : 'by'} ${consumer}`,
    target && `${event === 'dead-lettered' || event === 'moved' ? 'to' : 'for'} ${target}`,
    attempt !== undefined && (event === 'dead-lettered' ? `delivery count ${attempt}` : `attempt ${attempt}`),
    delayMs !== undefined && delayMs > 0 && `delayed by ${duration(delayMs)}`,
    heldMs !== undefined && `held for ${duration(heldMs)}`,
    reason,
    suggestion && `did you mean ${suggestion}?`,
  ];
  return oneLine(details.filter(Boolean).join(', '), Infinity);
}

function duration(ms: number): string {
  if (Math.abs(ms) < 1000) return `${ms} ms`;
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${(ms / 60_000).toFixed(1)} min`;
}
