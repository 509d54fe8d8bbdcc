import { expect, it } from 'vitest';
import { TopicTrie } from './topic-trie.ts';
import type { Binding } from '../model/types.ts';

function matches([first, ...pattern]: readonly string[], key: readonly string[]): boolean {
  if (first === undefined) return key.length === 0;
  if (first === '#') return [...key.keys(), key.length].some((taken) => matches(pattern, key.slice(taken)));
  return key.length > 0 && (first === '*' || first === key[0]) && matches(pattern, key.slice(1));
}

function patternsOf(length: number): string[][] {
  return length === 0
    ? [[]]
    : patternsOf(length - 1).flatMap((start) => ['a', 'b', '*', '#'].map((word) => [...start, word]));
}

it.each(['a.a.a.a.a.a.a.a.a', 'a.b.c.c.c.c.c.b.a.b', '#.*.a..c.c.c.b.*', 'c.c.c.c.c.c.c.c.c.'])(
  'the long key %s matches as the definition says',
  (key) => {
    const patterns = [
      ...[1, 2, 3, 4, 5].flatMap(patternsOf),
      ...[8, 9, 10].map((length) => Array<string>(length).fill('*')),
    ];
    const trie = new TopicTrie();
    for (const pattern of patterns) trie.add({ routingKey: pattern.join('.') } as Binding);
    const expected = patterns
      .filter((pattern) => matches(pattern, key.split('.')))
      .map((pattern) => pattern.join('.'));
    expect(Array.from(trie.match(key), ({ routingKey }) => routingKey).sort()).toEqual(expected.sort());
  },
);
