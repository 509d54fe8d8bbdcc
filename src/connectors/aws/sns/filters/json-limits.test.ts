import { expect, it } from 'vitest';
import { AttributeError } from '../attribute-error.ts';
import { checkFilterPolicy } from './filter-policy-check.ts';
import { compileFilter } from './filter-policy.ts';
import { FilterValues } from './filter-values.ts';
import { readTopicPolicy } from '../topics/topic-policy.ts';

const deep = `${'['.repeat(15_000)}${']'.repeat(15_000)}`;

it.each([
  ['a deeply nested operand', `{"a":[{"numeric":[${deep}]}]}`],
  ['a very long list of values', `{"a":[${'1,'.repeat(130_000)}1]}`],
  [
    'thousands of keys in an alternative',
    `{"$or":[{"a":[1]},{${Array.from({ length: 2000 }, (_, i) => `"k${i}":[1]`).join()}}]}`,
  ],
])('refuses a filter policy with %s', (_, text) => {
  expect(() => checkFilterPolicy(text, 'body')).toThrow(AttributeError);
});

it('refuses a deeply nested topic policy', () => {
  expect(() => readTopicPolicy(`{"Statement":${deep}}`)).toThrow('nested deeper than 256');
});

it('refuses a message whose values exceed the step limit of the filters', () => {
  const rules = Array.from({ length: 150 }, (_, i) => ({ cidr: `10.${i}.0.0/16` }));
  const filter = compileFilter(JSON.stringify({ ip: rules }), 'body');
  const passes = (ip: readonly string[]): boolean =>
    new FilterValues([]).passes(filter, JSON.stringify({ ip }));
  expect(passes(['192.0.2.1', '10.149.0.1'])).toBe(true);
  expect(() => passes(Array<string>(1000).fill('192.0.2.1'))).toThrow(/more than \d+ steps/);
});

const long = 'a'.repeat(1_000);

it.each([
  ['prefix', `${long}b`],
  ['suffix', `b${long}`],
  ['equals-ignore-case', `${long}b`],
  ['wildcard', '*ab*'],
  ['anything-but', { wildcard: `*${long}*` }],
])('counts the characters that %s compares as steps', (operator, operand) => {
  const filter = compileFilter(JSON.stringify({ k: Array(150).fill({ [operator]: operand }) }), 'body');
  const text = JSON.stringify({ k: Array(250).fill(`${long}a`) });
  const values = new FilterValues([]);
  expect(() => {
    for (let subscription = 0; subscription < 5; subscription++) values.passes(filter, text);
  }).toThrow(/more than \d+ steps/);
});
