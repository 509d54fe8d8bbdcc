import { oneLine } from '../../base/terminal-text.ts';
import type { Json } from '../api/responses/json.ts';

type TraceEvent = Omit<
  Json<'MessageEvent'>,
  'event' | 'resourceKind' | 'dropReason' | 'status' | 'traceContext'
> & { readonly event: string };
type Waiting = Pick<Json<'Waiting'>, 'resource' | 'messageId' | 'instance' | 'sentence' | 'isStuck'>;

/** A message at one resource. */
interface Copy {
  readonly resource: string;
  readonly messageId: string;
  readonly instance?: number | undefined;
  /** Its events and the copies that were made of it, in the order in which they happened. */
  readonly items: (TraceEvent | Copy)[];
}

/** A message that is passed on more often than this is drawn as a new tree. */
const DEPTH_MAX = 32;

/** Draws a journey: each resource with its events, below it the resources that got a copy, and last why the message waits there. */
export function journeyTree(events: readonly TraceEvent[], waiting: readonly Waiting[]): string {
  const start = events[0]?.at ?? 0;
  const draw = (copy: Copy): string[] => {
    const branches = [
      ...copy.items.map((item) =>
        isCopy(item)
          ? draw(item)
          : [`${item.event}  +${duration(item.at - start)}  ${detailsOf(item)}`.trimEnd()],
      ),
      ...waiting
        .filter((wait) => isSameCopy(wait, copy))
        .map(({ isStuck, sentence }) => [`${isStuck ? 'stuck' : 'waiting'}  ${oneLine(sentence, Infinity)}`]),
    ];
    const number = copy.instance === undefined ? '' : `, number ${copy.instance} with this id`;
    return [
      oneLine(`${copy.resource}  (message ${copy.messageId}${number})`, Infinity),
      ...branches.flatMap((lines, index) => {
        const [first, further] = index === branches.length - 1 ? ['└─ ', '   '] : ['├─ ', '│  '];
        return lines.map((line, at) => (at === 0 ? first : further) + line);
      }),
    ];
  };
  return [new Date(start).toISOString(), ...rootsOf(events).flatMap(draw), ''].join('\n');
}

/** One event in a list of several messages' events. */
export function eventLine(event: TraceEvent): string {
  const names = oneLine(`${event.resource}  ${event.messageId}`, Infinity);
  const line = `${new Date(event.at).toISOString()}  ${event.event.padEnd(13)}  ${names}  ${detailsOf(event)}`;
  return `${line.trimEnd()}\n`;
}

/** The events, of which the last of each waiting copy has the reason as `waiting`. */
export function withWaiting(events: readonly TraceEvent[], waiting: readonly Waiting[]): readonly object[] {
  const byEvent = new Map(waiting.map((wait) => [events.findLast((event) => isSameCopy(wait, event)), wait]));
  return events.map((event) => ({ ...event, waiting: byEvent.get(event) }));
}

function isSameCopy(wait: Waiting, { resource, messageId, instance }: Omit<Copy, 'items'>): boolean {
  return wait.resource === resource && wait.messageId === messageId && wait.instance === instance;
}

function isCopy(item: TraceEvent | Copy): item is Copy {
  return !('event' in item);
}

function rootsOf(events: readonly TraceEvent[]): Copy[] {
  const roots: Copy[] = [];
  const copies = new Map<string, { readonly copy: Copy; readonly depth: number }>();
  for (const event of events) {
    const { resource, messageId, instance, source, parentId = messageId } = event;
    const key = `${instance ?? ''} ${resource} ${messageId}`;
    if (!copies.has(key)) {
      const copy = { resource, messageId, instance, items: [] };
      const parent = copies.get(`${instance ?? ''} ${source ?? ''} ${parentId}`);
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
  connection,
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
    isDelivery && connection && connectionText(connection),
    target && `${event === 'dead-lettered' || event === 'moved' ? 'to' : 'for'} ${target}`,
    attempt !== undefined && (event === 'dead-lettered' ? `delivery count ${attempt}` : `attempt ${attempt}`),
    delayMs !== undefined && delayMs > 0 && `delayed by ${duration(delayMs)}`,
    heldMs !== undefined && `held for ${duration(heldMs)}`,
    reason,
    suggestion && `did you mean ${suggestion}?`,
  ];
  return oneLine(details.filter(Boolean).join(', '), Infinity);
}

function connectionText({ id, name, address, library }: NonNullable<TraceEvent['connection']>): string {
  // A user agent begins with its product and version, and may go on at length.
  const product = /^\S+\/\S+/.exec(library ?? '')?.[0] ?? library;
  return `on connection ${id} (${[name, address, product].filter(Boolean).join(', ')})`;
}

function duration(ms: number): string {
  if (Math.abs(ms) < 1000) return `${ms} ms`;
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${(ms / 60_000).toFixed(1)} min`;
}
