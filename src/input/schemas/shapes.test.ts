import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { readShape } from './read.ts';
import {
  filledList,
  filledText,
  httpUrl,
  oneOf,
  openStructure,
  structure,
  tableOf,
  whole,
} from './shapes.ts';

function problemsOf(shape: v.GenericSchema, value: unknown): readonly string[] {
  const read = readShape(shape, value);
  return 'problems' in read ? read.problems.map(({ path, text }) => `${path.join('.')}: ${text}`) : [];
}

const queue = structure({
  name: filledText,
  kind: v.optional(oneOf(['short', 'long']), 'short'),
  limits: v.optional(tableOf(whole(1, 9)), {}),
});

describe('shapes', () => {
  it('fill in what is left out', () => {
    expect(readShape(queue, { name: 'a' })).toEqual({ value: { name: 'a', kind: 'short', limits: {} } });
  });

  it.each([
    [queue, [], ': must be a structure, not a list'],
    [queue, null, ': must be a structure, not null'],
    [queue, new Date(0), ': must be a structure, not a Date'],
    [queue, {}, 'name: is missing'],
    [queue, { name: '' }, 'name: must not be empty'],
    [queue, { name: 'a', kind: 'wide' }, 'kind: must be one of short, long'],
    [queue, { name: 'a', limits: ['x'] }, 'limits: must be a structure, not a list'],
    [queue, { name: 'a', limits: { most: 10 } }, 'limits.most: must be at most 9, not 10'],
    [queue, { name: 'a', limits: { most: 0 } }, 'limits.most: must be at least 1, not 0'],
    [queue, { name: 'a', limits: { most: -1.5 } }, 'limits.most: must be a whole number, not -1.5'],
    [queue, { name: 'a', limits: { most: 'x' } }, 'limits.most: must be a number, not text'],
    [queue, { name: 'a', constructor: 1 }, ': "constructor" is not among name, kind, limits'],
    [filledList(queue, 1), [], ': must not be empty'],
    [filledList(queue, 1), [{ name: 'a' }, { name: 'b' }], ': must not be longer than 1'],
    [filledList(queue, 1), {}, ': must be a list, not a structure'],
    [v.boolean(), 'yes', ': must be true or false, not text'],
    [v.string(), undefined, ': must be text, not nothing'],
    [
      openStructure({ name: filledText }, v.string()),
      { name: 'a', other: 1 },
      'other: must be text, not a number',
    ],
    [
      openStructure({ name: filledText }, v.string()),
      { name: 'a', constructor: 'b' },
      ': must have no field named __proto__, prototype, constructor',
    ],
    [httpUrl, 'ftp://host', ': must be an http or https URL'],
    [httpUrl, 'http:host', ': must be an http or https URL'],
    [httpUrl, 'http://a b/', ': must be an http or https URL'],
  ])('refuse by place, and say what they want: %#', (shape, value, problem) => {
    expect(problemsOf(shape, value)).toEqual([problem]);
  });

  it('name every problem, and list all unknown names in one of them', () => {
    expect(problemsOf(v.array(queue), [{ nam: 'a', typ: 'b' }, { name: 5 }])).toEqual([
      '0.name: is missing',
      '0: "nam", "typ" are not among name, kind, limits',
      '1.name: must be text, not a number',
    ]);
  });

  it('keep every name of a table', () => {
    const table = JSON.parse('{"constructor":"a","prototype":"b","__proto__":"c"}') as unknown;
    const read = readShape(tableOf(v.string()), table);
    expect('value' in read && Object.entries(read.value)).toEqual([
      ['constructor', 'a'],
      ['prototype', 'b'],
      ['__proto__', 'c'],
    ]);
  });

  it('never quote text, which may be a secret', () => {
    const shape = structure({
      user: v.pipe(v.string(), v.regex(/^a/)),
      key: v.pipe(v.string(), v.minLength(9)),
    });
    const problems = problemsOf(shape, { user: 'hunter2', key: 'hunter2' });
    expect(problems).toHaveLength(2);
    expect(problems.join()).not.toContain('hunter2');
    expect(problemsOf(v.number(), 'hunter2').join()).not.toContain('hunter2');
  });
});
