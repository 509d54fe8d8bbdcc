// The parts from which the sentences about an action are made.
import type { Counts } from './holdings.ts';

/** Most resources that one sentence names. */
const NAMED_MAX = 5;

const STATES = [
  ['ready', 'ready'],
  ['delayed', 'delayed'],
  ['inFlight', 'in flight'],
  ['deadLetters', 'dead-lettered'],
] as const;

/** Chooses between the words of a dry run and those of an action that has happened. */
export type Tense = (planned: string, done: string) => string;

export function tenseOf(dryRun: boolean): Tense {
  return (planned, done) => (dryRun ? planned : done);
}

export function countOf(count: number, noun: string): string {
  const plural = noun.endsWith('s') ? `${noun}es` : `${noun}s`;
  return `${count} ${count === 1 ? noun : plural}`;
}

export function joined(parts: readonly string[]): string {
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1) ?? ''}`;
}

export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

/** Such as `10 messages (5 ready, 3 delayed, 2 in flight)` or `25 records and 3 committed offsets`. Empty if all are 0. */
export function describeCounts(counts: Counts): string {
  const states = STATES.filter(([state]) => counts[state] > 0);
  const queued = states.reduce((sum, [state]) => sum + counts[state], 0);
  const byState = states.map(([state, word]) => `${counts[state]} ${word}`).join(', ');
  const isPlain = queued === counts.ready;
  return joined([
    ...(queued > 0 ? [countOf(queued, 'message') + (isPlain ? '' : ` (${byState})`)] : []),
    ...(counts.records > 0 ? [countOf(counts.records, 'record')] : []),
    ...(counts.offsets > 0 ? [countOf(counts.offsets, 'committed offset')] : []),
  ]);
}

/** Such as `SQS queue 'a'` or `7 SQS queues ('a', 'b', 'c', 'd', 'e' and 2 more)`. */
export function nameAll(type: string, names: readonly string[]): string {
  const quoted = names.slice(0, NAMED_MAX).map((name) => `'${name}'`);
  if (names.length === 1) return `${type} ${quoted.join('')}`;
  const more = names.length > NAMED_MAX ? [`${names.length - NAMED_MAX} more`] : [];
  return `${countOf(names.length, type)} (${joined([...quoted, ...more])})`;
}
