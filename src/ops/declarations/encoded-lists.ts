// How declarations travel to the controller's leader: as many short JSON texts, so that reading them holds no turn and keeps every digit.
import { keepingNumbers, stringifyExactJson } from '../../base/exact-json.ts';
import { jsonLimitProblem, type JsonLimits } from '../../base/json-limits.ts';
import { tryParseJson } from '../../base/json.ts';
import type { DeclaredLists } from '../../connectors/kit/declared/declared-kinds.ts';
import { invalidArgument } from '../../core/errors.ts';

const ENTRIES_PER_TEXT = 50;
/** One entry may be a whole file of RabbitMQ definitions. */
const TEXT_LIMITS: JsonLimits = { valuesMax: 1_000_000, containersMax: 300_000, itemsMax: 100_000 };

/** By the key of a setting: JSON arrays, which together are its list. */
export type EncodedLists = Readonly<Record<string, readonly string[]>>;

export function encodeLists(lists: DeclaredLists): EncodedLists {
  const textsOf = (entries: readonly unknown[]): readonly string[] =>
    Array.from({ length: Math.ceil(entries.length / ENTRIES_PER_TEXT) }, (_, i) =>
      stringifyExactJson(entries.slice(i * ENTRIES_PER_TEXT, (i + 1) * ENTRIES_PER_TEXT)),
    );
  return Object.fromEntries(Object.entries(lists).map(([key, entries = []]) => [key, textsOf(entries)]));
}

/** The unchecked entries of one list, text by text. Throws `invalid-argument`. */
export function* decodeEntries(key: string, texts: readonly string[]): Iterable<readonly unknown[]> {
  for (const text of texts) {
    const problem = jsonLimitProblem(text, TEXT_LIMITS);
    if (problem !== undefined) throw invalidArgument(`${key}: ${problem}`);
    const entries = keepingNumbers(tryParseJson(text), text);
    if (!Array.isArray(entries)) throw invalidArgument(`Each text of ${key} must be a JSON array.`);
    yield entries;
  }
}
