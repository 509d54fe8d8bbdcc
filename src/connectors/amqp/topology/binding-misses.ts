import { distance } from 'fastest-levenshtein';
import { fieldToJson } from '../mapping/json-headers.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { conditionsOf, matchMode, meetsCondition } from './headers-match.ts';
import { wordsOf } from './topic-trie.ts';
import type { Binding } from '../model/types.ts';

/** How far a binding is from matching a message. Lower is closer, and the whole part counts the words or headers that are wrong. */
export interface Miss {
  readonly distance: number;
  /** Continues the words "the binding". */
  explain(): string;
}

/** Characters of a header's value that a reason quotes. */
const VALUE_CHARS_MAX = 100;
/** More than any two keys can differ by, so that spelling only decides between bindings with as many wrong words. */
const EDITS_PER_WORD = 1000;

const isWildcard = (word: string): boolean => word === '*' || word === '#';
const counted = (count: number): string => (count === 1 ? '1 word' : `${count} words`);

/** Returns the function that compares the bindings of direct and topic exchanges with one routing key. */
export function keyComparer(key: string): (binding: Binding, type: 'direct' | 'topic') => Miss {
  const words = wordsOf(key);
  const present = new Set(words);
  return ({ routingKey }, type) => {
    const pattern = wordsOf(routingKey);
    const absent = pattern.filter((word) => !isWildcard(word) && !present.has(word));
    const why = (): string => {
      if (routingKey.toLowerCase() === key.toLowerCase()) return 'keys are case-sensitive';
      if (type === 'topic') return whyNotPattern(pattern, words, absent);
      const exact = 'a direct exchange needs the exact key';
      return pattern.some(isWildcard) ? `${exact}, and has no wildcards` : exact;
    };
    return {
      distance: absent.length + distance(filledIn(pattern, words), key) / EDITS_PER_WORD,
      explain: () => `'${routingKey}' did not match the key '${key}': ${why()}`,
    };
  };
}

/** The pattern with the key's words in place of its wildcards. */
function filledIn(pattern: readonly string[], words: readonly string[]): string {
  const filled: string[] = [];
  for (const [i, word] of pattern.entries()) {
    if (word === '#')
      filled.push(...words.slice(filled.length, Math.max(0, words.length - pattern.length + i + 1)));
    else filled.push(word === '*' ? (words[filled.length] ?? word) : word);
  }
  return filled.join('.');
}

function whyNotPattern(
  pattern: readonly string[],
  words: readonly string[],
  absent: readonly string[],
): string {
  const partial = absent.find((word) => /[*#]/.test(word));
  if (partial !== undefined)
    return `'*' and '#' are wildcards only as whole words between dots, not in '${partial}'`;
  const differs = (wanted: string, found: string | undefined): boolean =>
    found !== undefined && wanted !== '*' && wanted !== found;
  const hashAt = pattern.indexOf('#');
  const head = hashAt < 0 ? pattern : pattern.slice(0, hashAt);
  const wrong = head.findIndex((word, i) => differs(word, words[i]));
  const needed = pattern.filter((word) => word !== '#').length;
  const isWrongLength = hashAt < 0 ? words.length !== needed : words.length < needed;
  // With every word present, as for '*.created' and 'order.eu.created', the number of words is the cause.
  if (isWrongLength && (wrong < 0 || (absent.length === 0 && pattern.includes('*')))) {
    const rule = pattern.includes('*') ? "'*' matches exactly one word, so " : '';
    return `${rule}the binding needs ${hashAt < 0 ? '' : 'at least '}${counted(needed)}, and the key has ${words.length}`;
  }
  if (wrong >= 0) return `word ${wrong + 1} is '${words[wrong] ?? ''}', not '${head[wrong] ?? ''}'`;
  if (absent[0] !== undefined) return `the key has no word '${absent[0]}'`;
  const last = pattern.at(-1) ?? '';
  if (last !== '#' && differs(last, words.at(-1)))
    return `the last word is '${words.at(-1) ?? ''}', not '${last}'`;
  return "the key has the binding's words in other positions";
}

export function headersMiss({ arguments: table }: Binding, headers: FieldTable): Miss {
  const failed = conditionsOf(table).filter(([name, wanted]) => !meetsCondition(wanted, headers.get(name)));
  const isAny = matchMode(table).startsWith('any');
  const explain = (): string => {
    const [first] = failed;
    if (first === undefined) return 'did not match: it has x-match any and no headers to compare';
    const [name, wanted] = first;
    const found = headers.get(name);
    const condition = wanted.tag === 'V' ? `the header ${name}` : `${name} = ${shown(wanted)}`;
    const has = found === undefined ? `no header ${name}` : `${name} = ${shown(found)}`;
    const others = failed.length - 1;
    const more =
      others === 0 ? '' : `, and ${others} more of its headers did not match ${isAny ? 'either' : 'too'}`;
    return `on ${condition} did not match: the message has ${has}${more}`;
  };
  // A header with another value is closer than one that is missing.
  const isPresent = failed.some(([name]) => headers.has(name));
  return { distance: (isAny ? 1 : failed.length) + (isPresent ? 0 : 0.5), explain };
}

function shown(field: FieldValue): string {
  return JSON.stringify(fieldToJson(field)).slice(0, VALUE_CHARS_MAX);
}
