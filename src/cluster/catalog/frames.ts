import type { Change } from '../../core/registry/types.js';
import type { Fact } from './catalog.js';

/** Bus services: the stream that a catalog follower reads, and the call that makes a change. */
export const CATALOG_SERVICE = 'catalog';
export const CHANGE_SERVICE = 'catalog.change';

/** The first byte of a chunk. Each `ask` is answered by one `grant`, each `lastFacts` by one `applied`, in order. */
export const Frame = {
  /** From the leader: a JSON array of updates, with more to follow. */
  facts: 1,
  /** From the leader: the last array of a batch. The first batch is the whole catalog. */
  lastFacts: 2,
  /** From the leader: a catalog lease in ms (JSON), counted from the follower's `ask`. */
  grant: 3,
  ask: 4,
  applied: 5,
} as const;

/** A chunk ends once its updates reach this many characters. */
const CHUNK_CHARS = 256 * 1024;

export function frame(kind: (typeof Frame)[keyof typeof Frame], json = ''): Uint8Array {
  return Buffer.from(String.fromCharCode(kind) + json);
}

export function factFrames(facts: Iterable<Fact>): readonly Uint8Array[] {
  const frames: Uint8Array[] = [];
  let texts: string[] = [];
  let chars = 0;
  for (const fact of facts) {
    if (chars >= CHUNK_CHARS) {
      frames.push(frame(Frame.facts, `[${texts.join()}]`));
      [texts, chars] = [[], 0];
    }
    const text = JSON.stringify(fact);
    texts.push(text);
    chars += text.length;
  }
  return [...frames, frame(Frame.lastFacts, `[${texts.join()}]`)];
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
  if (change.do !== 'update-queue') return change;
  const entries = Object.entries(change.settings).map(([key, value]) => [key, value === from ? to : value]);
  return { ...change, settings: Object.fromEntries(entries) as typeof change.settings };
}
