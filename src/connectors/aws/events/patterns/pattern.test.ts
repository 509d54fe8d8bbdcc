import { describe, expect, it } from 'vitest';
import { StepBudget, StepLimitError } from '../../../../base/step-budget.ts';
import { jsonAt, compactJson } from '../../shared/json-path.ts';
import { awsRefusalOf } from './aws-refusals.ts';
import { compilePattern } from './compile-pattern.ts';
import { EventFields } from './event-fields.ts';
import { PatternIndex } from './pattern-index.ts';
import { checkPattern, explain, matches } from './pattern.ts';

const fieldsOf = (event: object, steps = 1e6) =>
  new EventFields(event, JSON.stringify(event), new StepBudget(steps));

function compiled(pattern: object) {
  checkPattern(JSON.stringify(pattern));
  return compilePattern(JSON.stringify(pattern));
}

const PEOPLE = {
  people: [
    {
      name: 'Ann',
      pets: [
        { kind: 'cat', age: 1 },
        { kind: 'dog', age: 2 },
      ],
    },
    { name: 'Bo', city: 'Oslo' },
  ],
};

/** A pattern, an event that it matches, and one that it does not. */
const CASES: readonly (readonly [pattern: object, matched: object, missed: object])[] = [
  [{ a: ['x', 1] }, { a: [0, [1]] }, { a: '1' }],
  [{ a: [null] }, { a: null }, { a: [] }],
  [{ 'a.b': { c: [true] } }, { a: { 'b.c': true } }, { a: { b: { c: 'true' } } }],
  [{ a: [{ prefix: 'ab' }] }, { a: 'abc' }, { a: 'Abc' }],
  [{ a: [{ suffix: { 'equals-ignore-case': '.PNG' } }] }, { a: 'x.png' }, { a: 'x.jpg' }],
  [{ a: [{ wildcard: 'x\\**\\\\' }] }, { a: 'x*yz\\' }, { a: 'xyz\\' }],
  [{ a: [{ 'anything-but': ['x', 'y'] }] }, { a: null }, {}],
  [{ a: [{ 'anything-but': { wildcard: ['*/lib/*'] } }] }, { a: 7 }, { a: 'x/lib/y' }],
  [{ a: [{ numeric: ['>', 0, '<=', 5] }] }, { a: 5 }, { a: '5' }],
  [{ a: [{ 'equals-ignore-case': 'Maß' }] }, { a: 'MAß' }, { a: 'MASS' }],
  [
    {
      $or: [
        { a: [1], b: [2] },
        { a: [1], c: [3] },
      ],
    },
    { a: 1, c: 3 },
    { a: 1, c: 2 },
  ],
  [{ a: [{ 'anything-but': { wildcard: 'x*' } }, { prefix: 'xy' }] }, { a: 'xyz' }, { a: 'xz' }],
  [{ a: [{ cidr: '10.0.0.0/24' }] }, { a: '10.0.0.9' }, { a: '10.0.1.9' }],
  [{ a: [{ exists: true }] }, { a: '' }, { a: { b: 1 } }],
  [{ a: [{ exists: true }] }, { a: null }, { a: [] }],
  [{ a: [{ exists: false }] }, {}, { a: null }],
  [Object.fromEntries([['constructor', [{ exists: false }]]]), {}, { constructor: 1 }],
  [
    { k: [1], $or: [{ a: [1] }, { b: [2] }] },
    { k: 1, b: 2 },
    { k: 1, b: 1 },
  ],
  [{ people: { name: ['Bo'], city: ['Oslo'] } }, PEOPLE, { people: [{ name: 'Bo' }, { city: 'Oslo' }] }],
];

describe('an event pattern', () => {
  it.each(CASES)('%j matches %j, but not %j', (pattern, matched, missed) => {
    expect(matches(compiled(pattern), fieldsOf(matched))).toBe(true);
    expect(matches(compiled(pattern), fieldsOf(missed))).toBe(false);
  });

  it.each([
    [{ people: { name: ['Ann'], pets: { kind: ['dog'], age: [2] } } }, true],
    [{ people: { pets: { kind: ['dog'], age: [1] } } }, false],
    [{ people: { name: ['Bo'], pets: { kind: ['dog'] } } }, false],
    [{ people: { name: ['Ann'], $or: [{ city: ['Oslo'] }, { pets: { age: [1] } }] } }, true],
    [{ people: { name: ['Ann'], $or: [{ city: ['Oslo'] }, { pets: { age: [3] } }] } }, false],
  ])('%j takes one element of each array: %s', (pattern, result) => {
    expect(matches(compiled(pattern), fieldsOf(PEOPLE))).toBe(result);
  });

  it.each([
    [{ a: { b: [1] } }, { a: { b: 2 } }, 'a.b = 1 did not match: the event has a.b = 2'],
    [{ a: [{ prefix: 'x' }] }, {}, 'a [{"prefix":"x"}] did not match: the event has no property a'],
    [
      { people: { name: ['Ann'], city: ['Oslo'] } },
      PEOPLE,
      'people.name and people.city matched only in different elements of an array',
    ],
  ])('%j names the field that %j misses', (pattern, event, reason) => {
    expect(explain(compiled(pattern), fieldsOf(event))).toBe(reason);
  });

  it.each([
    ['', 'failed to parse JSON'],
    ['[]', 'not an object'],
    ['{"a":1}', '"a" must be an object or an array'],
    ['{"a":[]}', 'Empty arrays'],
    ['{"a":{}}', 'Empty objects'],
    ['{"a":[{"wildcard":"a**"}]}', 'Consecutive wildcard characters at pos 2'],
    ['{"a":[{"wildcard":"a\\\\b"}]}', 'Invalid escape'],
    ['{"a":[{"wildcard":"*a*b*c*d*e*"}]}', 'too complex'],
    ['{"a":[{"anything-but":null}]}', 'single string/number'],
    [`{"a":["${'x'.repeat(4096)}"]}`, 'more than 4096 characters'],
  ])('is refused, case %#', (text, reason) => {
    expect(() => checkPattern(text)).toThrow(reason);
  });

  it('ends a search through arrays that would take exponential time', () => {
    const many = Array.from({ length: 50 }, () => ({ v: 1 }));
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const pattern = { ...Object.fromEntries(names.map((name) => [name, { v: [1] }])), z: { x: [1], y: [1] } };
    const event = { ...Object.fromEntries(names.map((name) => [name, [...many]])), z: [{ x: 1 }, { y: 1 }] };
    expect(() => matches(compiled(pattern), fieldsOf(event))).toThrow(StepLimitError);
  });
});

/** A pattern, an event and the answer of Event Ruler 2.0.1. They are text, so that they keep long numbers and repeated keys. */
const RULER_ANSWERS: readonly (readonly [pattern: string, event: string, isMatch: boolean])[] = [
  ['{"a":[{"numeric":[">",0.000248]}]}', '{"a":0.000249}', true],
  ['{"a":[{"numeric":[">",0]}]}', '{"a":1e-9}', true],
  ['{"a":[0.1234567]}', '{"a":0.1234568}', false],
  ['{"a":[300]}', '{"a":3.000000000000000000e2}', true],
  ['{"a":[1234567890123456789]}', '{"a":1234567890123456789}', true],
  ['{"a":[1234567890123456789]}', '{"a":1234567890123456788}', false],
  ['{"a":[1234567890123456789]}', '{"a":"1234567890123456789"}', false],
  ['{"a":[{"numeric":[">",0]}]}', '{"a":1234567890123456789}', false],
  ['{"a":[{"prefix":""}]}', '{"a":1234567890123456789}', false],
  ['{"a":[{"anything-but":9007199254740992}]}', '{"a":9007199254740993}', true],
  ['{"a":{"b":[1],"c":[{"exists":false}]}}', '{"a":[{"b":1},{"b":2,"c":1}]}', true],
  ['{"a":{"b":[2],"c":[{"exists":false}]}}', '{"a":[{"b":1},{"b":2,"c":1}]}', false],
  ['{"a":{"c":[1],"b":[{"exists":false}]}}', '{"a":[{"c":1},{"c":2,"b":1}]}', false],
  ['{"a":[1],"$or":[{"a":[2]},{"b":[1]}]}', '{"a":2}', true],
  ['{"a":[1],"$or":[{"a":[2]},{"b":[1]}]}', '{"a":2,"b":1}', true],
  ['{"$or":[{"a":[2]},{"b":[1]}],"a":[1]}', '{"a":1}', true],
  ['{"a.b":[1],"a":{"b":[2]}}', '{"a":{"b":2}}', true],
  ['{"a":{"b":[1]},"a":{"c":[1]}}', '{"a":{"c":1}}', false],
  ['{"$or":[{"a":[1]},{"b":[1]}],"$or":[{"c":[1]},{"d":[1]}]}', '{"c":1}', false],
  ['{"a":[{"exactly":"x"}]}', '{"a":"x"}', true],
  ['{"a":["2001:db8::1"]}', '{"a":"2001:DB8:0:0:0:0:0:1"}', true],
  ['{"a":[{"cidr":"::/8"}]}', '{"a":"10.0.0.1"}', false],
];

describe("compared with AWS's Event Ruler", () => {
  const fieldsOfText = (text: string) =>
    new EventFields(JSON.parse(text) as object, text, new StepBudget(1e6));

  it.each(RULER_ANSWERS)('%s and %s give %s', (text, event, isMatch) => {
    checkPattern(text);
    const pattern = compilePattern(text);
    expect(awsRefusalOf(text)).toBeUndefined();
    expect(matches(pattern, fieldsOfText(event))).toBe(isMatch);
    if (isMatch) expect(new PatternIndex([pattern]).candidates(fieldsOfText(event))).toEqual([0]);
  });

  it.each([
    ['{"a":[1234567890123456789]}', '{"a":1234567890123456788}', 'a = 1234567890123456789'],
    ['{"a":[1],"a":[2]}', '{"a":1234567890123456788}', 'a = 2'],
  ])('explains why %s misses %s', (pattern, event, wanted) => {
    expect(explain(compilePattern(pattern), fieldsOfText(event))).toBe(
      `${wanted} did not match: the event has a = 1234567890123456788`,
    );
  });

  it('still ignores an invalid member whose key is repeated, because a stored pattern may have one', () => {
    expect(matches(compilePattern('{"a":5,"a":[{"cidr":"x"}],"a":[1]}'), fieldsOf({ a: 1 }))).toBe(true);
  });

  const choice = (name: string) => `"${name}":{"$or":[${Array(11).fill('{"a":[1]}').join()}]}`;

  it.each([
    ['{}', 'Empty objects'],
    ['{"$or":[{},{"a":[1]}]}', 'Empty objects'],
    ['{"$or":["x"]}', 'at least 2 Objects'],
    ['{"$or":[{"a":{"prefix":["x"]}},{"b":[1]}]}', 'reserved fieldName'],
    ['{"a":[{"cidr":"10.0.0.1/32"}]}', 'must be < 32'],
    ['{"a":[{"cidr":"::1/128"}]}', 'must be < 128'],
    ['{"a":[{"anything-but":["x",5]}]}', 'mixed type'],
    ['{"a":[{"numeric":[">",1234567890123456789]}]}', 'Cannot compare number'],
    [`{${['x', 'y', 'z'].map(choice).join()}}`, 'over 1000'],
  ])('knows that AWS refuses case %#', (text, reason) => {
    checkPattern(text);
    expect(awsRefusalOf(text)).toContain(reason);
  });
});

describe('the index of patterns', () => {
  it('never excludes a pattern that matches', () => {
    const patterns = CASES.map(([pattern]) => compiled(pattern));
    const index = new PatternIndex(patterns);
    for (const event of CASES.flatMap(([, ...events]) => events)) {
      const matching = [...patterns.keys()].filter((i) => matches(patterns[i]!, fieldsOf(event)));
      expect(index.candidates(fieldsOf(event))).toEqual(expect.arrayContaining(matching));
    }
  });

  it.each([(i: number) => `t${i}`, (i: number) => ({ prefix: `t${i}/` })])(
    'finds one of 1,000 in a few steps',
    (ruleOf) => {
      const patterns = Array.from({ length: 1000 }, (_, i) =>
        compiled({ source: ['shop'], tenant: [ruleOf(i)] }),
      );
      const event = fieldsOf({ source: 'shop', tenant: ['t77', 't77/x'] }, 50);
      expect(new PatternIndex(patterns).candidates(event)).toEqual([77]);
    },
  );
});

describe('a JSON path', () => {
  const json = compactJson(
    '{ "a b": { "n": 12345678901234567890, "s": "x, \\" ]" },\n "l": [ {"k": 1.0}, {"k": []} ], "\\u0065": {} }',
  );

  it.each([
    ['$.a b.n', '12345678901234567890'],
    ["$['a b'].s", '"x, \\" ]"'],
    ['$.l[0].k', '1.0'],
    ['$.l[*].k', '[1.0,[]]'],
    ['$.e', '{}'],
    ['$.e.x', undefined],
    ['$.l[2]', undefined],
    ['$', json],
  ])('%s gives the text of its value', (path, text) => {
    expect(jsonAt(json, path, () => undefined)).toBe(text);
  });
});
