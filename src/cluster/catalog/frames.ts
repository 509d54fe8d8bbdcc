import type { Change } from '../../core/registry/types.js';
import type { Fact } from './catalog.js';

/** Names on the bus: the stream on which a mirror follows, and the call that makes a change. */
export const CATALOG_SERVICE = 'catalog';
export const CHANGE_SERVICE = 'catalog.change';

/** The first byte of a chunk. Each `ask` is answered by one `grant`, each `lastFacts` by one `applied`, in order. */
export const Frame = {
  /** Home: a JSON array of facts; more belong to them. */
  facts: 1,
  /** Home: the same, and now they are complete. The first time they are the whole catalog. */
  lastFacts: 2,
  /** Home: nothing is confirmed that the mirror has not applied, for so many ms (JSON) from when it asked. */
  grant: 3,
  ask: 4,
  applied: 5,
} as const;

/** Characters of facts behind which a chunk ends. */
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

/** A setting that is `undefined` is taken away, and JSON would leave it out: it travels as null. */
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
