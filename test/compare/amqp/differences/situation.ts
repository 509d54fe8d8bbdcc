/* What the entries in this folder ask about a script and its views. */
import type { Outcome } from '../../suite.js';
import { differingObservers } from '../../views.js';
import type { Situation } from '../client-channel.js';
import { SHORT_TTL_MS, stepsOf, type Step, type Table } from '../steps.js';

export type Seen = Outcome<Step>;

/** A queue's arguments and policies without `x-`. Shrinking may leave declarations that were refused, so each value is a list. */
export function settingsOf({ steps }: Seen, queue: string, key: string): Table[string][] {
  const deletion = steps.findLastIndex(
    (step, at) =>
      step.do === 'delete' && step.name === queue && !step.ifEmpty && !step.ifUnused && at < steps.length - 1,
  );
  return [
    ...stepsOf(steps.slice(deletion + 1), 'queue').map(
      ({ name, args }) => name === queue && args?.[`x-${key}`],
    ),
    ...stepsOf(steps, 'policy').map(({ name, definition }) => name === queue && definition?.[key]),
  ].filter((value) => value !== false && value !== undefined);
}

export function has(seen: Seen, queue: string, key: string, value?: Table[string]): boolean {
  return settingsOf(seen, queue, key).some((one) => value === undefined || one === value);
}

export function isQuorum(seen: Seen, queue: string): boolean {
  return has(seen, queue, 'queue-type', 'quorum');
}

/** Whether the clients of either server have noted this of a queue. */
export function hasMet({ reference, polymq }: Seen, queue: string, situation: Situation): boolean {
  return [reference, polymq].some((view) => view['situations']?.includes(`${queue}: ${situation}`));
}

export function queuesOf({ steps }: Seen): string[] {
  return [...new Set(stepsOf(steps, 'queue').map(({ name }) => name))];
}

/** The queues whose counts or deliveries differ. */
export function differingQueues(seen: Seen): string[] {
  return [...new Set(differingObservers(seen).flatMap((name) => /@[qd]\d$/.exec(name) ?? []))];
}

/** A work queue and its dead-letter queue, between which a difference in one shows in the other. */
export function pairOf(queue: string): string[] {
  return [queue.replace('d', 'q'), queue.replace('q', 'd')];
}

export function readyOf(view: Seen['polymq'], queue: string): number {
  return Number.parseInt(view[`queue ${queue}`]?.[0] ?? '0', 10);
}

/** The bodies that a queue has delivered in this step, to any channel. */
export function deliveredFrom(view: Seen['polymq'], queue: string): string[] {
  return Object.entries(view)
    .flatMap(([name, lines]) => (name.endsWith(` from ${queue}`) ? lines : []))
    .map((line) => /"(m\d+)"/.exec(line)![1]!);
}

/** The messages that a queue has ready, or has delivered in this step. */
export function volumeOf(view: Seen['polymq'], queue: string): number {
  return readyOf(view, queue) + deliveredFrom(view, queue).length;
}

/** Whether the only difference is that RabbitMQ has closed the connection as not implemented. */
export function isUnimplemented({ reference, polymq }: Seen): boolean {
  const closes = (view: Seen['polymq']): boolean =>
    Object.entries(view).some(
      ([name, lines]) => name.startsWith('connection') && lines.includes('closed with 540'),
    );
  return closes(reference) && !closes(polymq);
}

export const isLimited = (seen: Seen, queue: string): boolean =>
  has(seen, queue, 'max-length') || has(seen, queue, 'max-length-bytes');

/** Whether every differing queue is one that passes the test, or the other of its pair. */
export function isConfinedTo(seen: Seen, test: (queue: string) => boolean): boolean {
  const queues = differingQueues(seen);
  return queues.length > 0 && queues.every((queue) => pairOf(queue).some(test));
}

export const isShort = (ttl: unknown): boolean => ttl === 0 || ttl === SHORT_TTL_MS;

export function hasSameVolumes(seen: Seen): boolean {
  return differingQueues(seen).every(
    (queue) => volumeOf(seen.reference, queue) === volumeOf(seen.polymq, queue),
  );
}
