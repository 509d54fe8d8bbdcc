import { describe, expect, it } from 'vitest';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { headersMiss, keyComparer } from './binding-misses.ts';
import type { Binding } from '../model/types.ts';

const binding = (routingKey: string, table: FieldTable = new Map()) =>
  ({ routingKey, arguments: table }) as Binding;
const tableOf = (texts: Record<string, string>): FieldTable =>
  new Map(
    Object.entries(texts).map(([name, text]): [string, FieldValue] => [
      name,
      { tag: 'S', value: Buffer.from(text) },
    ]),
  );

describe('a binding that missed', () => {
  const compare = keyComparer('order.eu.created');

  it.each([
    ['order.*', "'*' matches exactly one word, so the binding needs 2 words, and the key has 3"],
    ['*.created', "'*' matches exactly one word, so the binding needs 2 words, and the key has 3"],
    [
      'order.*.*.*.#',
      "'*' matches exactly one word, so the binding needs at least 4 words, and the key has 3",
    ],
    ['order', 'the binding needs 1 word, and the key has 3'],
    ['order.us.*', "word 2 is 'eu', not 'us'"],
    ['orders.#', "word 1 is 'order', not 'orders'"],
    ['#.paid', "the key has no word 'paid'"],
    ['#.eu', "the last word is 'created', not 'eu'"],
    ['#.created.#.eu.#', "the key has the binding's words in other positions"],
    ['order*', "'*' and '#' are wildcards only as whole words between dots, not in 'order*'"],
    ['Order.EU.created', 'keys are case-sensitive'],
  ])('explains the pattern %s', (pattern, why) => {
    expect(compare(binding(pattern), 'topic').explain()).toBe(
      `'${pattern}' did not match the key 'order.eu.created': ${why}`,
    );
  });

  it('says that a direct exchange has no wildcards', () => {
    expect(compare(binding('order.#'), 'direct').explain()).toMatch(
      /needs the exact key, and has no wildcards$/,
    );
  });

  it('is closer with fewer wrong words, and then with fewer wrong letters', () => {
    const closestFirst = ['order.*', 'ordre.#', 'invoice.*.*', 'invoice.us.paid'];
    const distances = closestFirst.map((pattern) => compare(binding(pattern), 'topic').distance);
    expect(distances).toEqual([...new Set(distances)].sort((a, b) => a - b));
  });

  it('names the first header that did not match', () => {
    const explain = (wanted: Record<string, string>) =>
      headersMiss(binding('', tableOf(wanted)), tableOf({ region: 'us', kind: 'order' })).explain();
    expect(explain({ kind: 'order', region: 'eu' })).toBe(
      'on region = "eu" did not match: the message has region = "us"',
    );
    expect(explain({ 'x-match': 'any', tier: 'gold', region: 'eu' })).toBe(
      'on tier = "gold" did not match: the message has no header tier, and 1 more of its headers did not match either',
    );
  });
});
