/* What the entries in this folder ask about a script and its views. */
import type { Outcome, View } from '../../suite.ts';
import { differingObservers, mapLines } from '../../views.ts';
import type { Situation } from '../client-channel.ts';
import { SHORT_TTL_MS, stepsOf, type Message, type Step, type Table } from '../steps.ts';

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

/** The messages of the script so far. */
export function messagesOf({ steps }: Seen): Message[] {
  return stepsOf(steps, 'publish').flatMap(({ messages }) => messages);
}

/** Whether no confirm, return or error differs. The answer to a get has the count of its queue. */
export function differsOnlyInQueues({ reference, polymq }: Seen): boolean {
  const withoutCounts = (view: View): View =>
    mapLines(view, (line) => line.replace(/^(basic.get-ok) .*/, '$1'));
  return differingObservers({ reference: withoutCounts(reference), polymq: withoutCounts(polymq) }).every(
    (name) => name === 'situations' || /@[qd]\d$/.test(name),
  );
}

export function expires(seen: Seen, queue: string): boolean {
  return (
    settingsOf(seen, queue, 'message-ttl').some(isShort) ||
    messagesOf(seen).some(({ expiration }) => isShort(expiration))
  );
}

/** Whether the order of its messages can decide which of them a queue or the other of its pair drops. */
export function mayDropByOrder(seen: Seen, queue: string): boolean {
  return pairOf(queue).some((one) => isLimited(seen, one) || expires(seen, one));
}

/**
 * What every entry about order or recipients requires. Each queue has as many messages on both servers, and one that has delivered
 * them all has delivered the same. Where limits drop messages, the order decides which, and `mayDropMore` says if also how many.
 */
export function hasSameMessages(seen: Seen, mayDropMore = false): boolean {
  const { reference, polymq } = seen;
  const isSame = (queue: string): boolean => {
    const isSameVolume = volumeOf(reference, queue) === volumeOf(polymq, queue);
    // The order also decides whether a message with its own time to live is at the head, where it expires.
    const mayWaitBehind =
      Math.abs(surplusOf(seen, queue)) <=
      messagesOf(seen).filter(({ expiration }) => isShort(expiration)).length;
    if (mayDropByOrder(seen, queue))
      return mayWaitBehind || mayDropMore || pairOf(queue).some((one) => has(seen, one, 'max-length-bytes'));
    const isEmptied = readyOf(reference, queue) === 0 || readyOf(polymq, queue) === 0;
    return isSameVolume && (!isEmptied || isOneAhead(seen, queue));
  };
  const mayRefuse = mayDropMore && differingQueues(seen).some((queue) => isLimited(seen, queue));
  return (mayRefuse || differsOnlyInQueues(seen)) && differingQueues(seen).every(isSame);
}

/** Whether one server has delivered from the queue all that the other has. */
export function isOneAhead({ reference, polymq }: Seen, queue: string): boolean {
  const [fewer, more] = [reference, polymq]
    .map((view) => deliveredFrom(view, queue))
    .sort((a, b) => a.length - b.length);
  return fewer!.every((body) => more!.includes(body));
}

/** How many more messages RabbitMQ has in the queue than Polymq. */
export function surplusOf({ reference, polymq }: Seen, queue: string): number {
  return volumeOf(reference, queue) - volumeOf(polymq, queue);
}

export function hasSameVolumes(seen: Seen): boolean {
  return differingQueues(seen).every((queue) => surplusOf(seen, queue) === 0);
}
