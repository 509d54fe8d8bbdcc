import type { Change } from '../../core/registry/types.ts';
import type { Fact } from './facts.ts';
import { SliceCounter } from './slicing.ts';

/** Bus services: the stream that a catalog follower reads, and the call that makes a change. */
export const CATALOG_SERVICE = 'catalog.resume';
export const CHANGE_SERVICE = 'catalog.change';

/**
 * The first byte of a chunk. The follower begins with `version`, and the leader with `buckets`. Each `ask` is answered by one `answer`,
 * and each `lastFacts` by one `applied`, in order.
 */
export const Frame = {
  /** From the leader: a JSON array of updates, with more to follow. */
  facts: 1,
  /** From the leader: the last array of a batch. The first batch replaces the `buckets`. */
  lastFacts: 2,
  /** From the leader: `Answer.unsure`, or any other number if it has sent all that was committed before the `ask` (JSON). */
  answer: 3,
  ask: 4,
  applied: 5,
  /** From the follower: the `Digests` of its catalog (JSON). */
  version: 6,
  /** From the leader: the buckets that differ (JSON). */
  buckets: 7,
  /** From the follower: the `CatalogLeaseId` of a term-scoped lease (JSON). It may go unanswered. */
  leaseRequest: 8,
  /** From the leader: the serial of the term-scoped lease that it grants (JSON). */
  termScoped: 9,
} as const;

export const Answer = { unsure: 0, caughtUp: -1 } as const;

export function frame(kind: (typeof Frame)[keyof typeof Frame], json = ''): Uint8Array {
  return Buffer.from(String.fromCharCode(kind) + json);
}

/**
 * Encodes a batch as frames, one for each slice. `undefined` stands for a skipped entry, which is not sent but counts
 * towards the slice's work.
 */
export function* factFrames(
  facts: Iterable<Fact | undefined>,
  sliceEntries = Infinity,
): Generator<Uint8Array> {
  const counter = new SliceCounter(sliceEntries);
  const texts: string[] = [];
  for (const fact of facts) {
    const text = fact === undefined ? '' : JSON.stringify(fact);
    if (text !== '') texts.push(text);
    if (counter.endsWith(text.length)) yield frame(Frame.facts, `[${texts.splice(0).join()}]`);
  }
  yield frame(Frame.lastFacts, `[${texts.join()}]`);
}

export function jsonOf(bytes: Uint8Array, from = 0): unknown {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset + from, bytes.byteLength - from).toString());
}

/** `undefined` removes a setting, but JSON would omit it, so it is sent as null. */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  return Buffer.from(JSON.stringify(changes.map((change) => withSettings(change, undefined, null))));
}

export function decodeChanges(bytes: Uint8Array): readonly Change[] {
  return (jsonOf(bytes) as readonly Change[]).map((change) => withSettings(change, null, undefined));
}

function withSettings(change: Change, from: unknown, to: unknown): Change {
  if (change.do !== 'update-queue' && change.do !== 'update-log') return change;
  const entries = Object.entries(change.settings).map(([key, value]) => [key, value === from ? to : value]);
  return { ...change, settings: Object.fromEntries(entries) as object };
}
