import { describe, expect, it } from 'vitest';
import { SeededIds } from '../../../base/ids.ts';
import { isLike } from '../../../base/like.ts';
import { StepBudget } from '../../../base/step-budget.ts';
import type { Value } from '../../../transport/amqp10/types/value.ts';
import { NULL, of } from '../../../transport/amqp10/types/value.ts';
import { compileRule, EXPRESSION_CHARS_MAX, VALUES_CHARS_MAX } from './compile.ts';
import { matchRules } from './match.ts';
import type { RuleMessage } from './message.ts';
import { MESSAGE_STEPS_MAX, RULE_STEPS_MAX } from './message.ts';
import type { Rule, RuleFilter, RuleValues, SqlText } from './rule.ts';
import { STRING_CHARS_MAX } from './sql/evaluate.ts';
import { compileLike } from './sql/like.ts';
import { NESTING_MAX } from './sql/parser.ts';

const ids = new SeededIds(1);
const GUID = '6f9619ff-8b86-d011-b42d-00c04fc964ff';
const NOW = Date.UTC(2030, 0, 2);
const PROPERTIES: Record<string, Value> = {
  Color: of.string('red'),
  n: of.int(7),
  big: of.long(2n ** 53n + 1n),
  huge: of.ulong(5),
  ratio: of.double(1.5),
  single: of.float(Math.fround(0.1)),
  price: { type: 'decimal64', value: Buffer.from('31800000000004e2', 'hex') },
  yes: of.boolean(true),
  nothing: NULL,
  id: of.uuid(GUID),
  due: of.timestamp(NOW + 3_600_000),
  wait: of.described('com.microsoft:timespan', of.long(36_000_000_000n)),
  bytes: of.binary(Buffer.from([1, 2])),
  'a.b c': of.string("it's 50%"),
};

const messageOf = (properties = PROPERTIES): RuleMessage => ({
  messageId: 'm1',
  label: 'order',
  enqueuedAt: NOW,
  sizeBytes: 10,
  timeToLiveMs: 3_600_000,
  properties: new Map(Object.entries(properties)),
});
const sql = (expression: string, parameters: RuleValues = []): SqlText => ({
  kind: 'sql',
  expression,
  parameters,
});
const rule = (filter: RuleFilter, action?: string, name = 'r'): Rule => ({
  name,
  filter,
  createdAt: 0,
  ...(action !== undefined && { action: sql(action) }),
});
const run = (one: Rule, message = messageOf()) => matchRules([one], message, { ids, explain: true });
const act = (action: string) => run(rule({ kind: 'true' }, action));

function truth(expression: string): boolean | undefined {
  const { copies, errors } = run(rule(sql(expression)));
  expect(errors).toEqual([]);
  if (copies.length > 0) return true;
  return run(rule(sql(`NOT (${expression})`))).copies.length > 0 ? false : undefined;
}

describe('SQL filters', () => {
  it.each([
    "color = 'red' and USER.COLOR <> 'Red' AND color != 'red '",
    `[a.b c] = 'it''s 50%' AND "a.b c" LIKE '%50!%' ESCAPE '!'`,
    '1 + 2 * 3 = 7 AND (1 + 2) * 3 = 9 AND 10 - 3 - 2 = 5 AND 1 --1 = 2',
    '-n / 2 = -3 AND -n % 4 = -3 AND n / 2.0 = 3.5 AND 1e1 = 10 AND 1 / 0.0 > 1e300',
    'big = 9007199254740993 AND big <> 9007199254740992 AND big - 1 < big',
    'single <> 0.1 AND price > 12 AND price * 2 = 25',
    "color + n = 'red7' AND yes LIKE 'True' AND ratio LIKE '1._'",
    `id = '${GUID.toUpperCase()}' AND newid() <> newid()`,
    'due - sys.EnqueuedTimeUtc = wait AND due - wait < due AND sys.ExpiresAtUtc = due AND sys.TimeToLive = wait',
    "sys.label = 'order' AND sys.To IS NULL AND sys.To <> 'x' AND EXISTS(sys.To) AND NOT EXISTS(label)",
    "nothing IS NULL AND nothing = NULL AND EXISTS(nothing) AND nothing NOT LIKE '%' AND missing IS NULL",
    "n IN (1, 3 + 4) AND color NOT IN ('blue', NULL) AND color IN ('red', 1)",
    "p('co' + 'lor') = 'red' AND property('N') = 7",
    'missing = 1 OR yes = TRUE',
    '1 = 1 OR color > 1',
    '1 = 0 AND 1 = 0 OR 1 = 1',
    '((n) + 1 = 8)',
  ])('accepts %s', (expression) => expect(truth(expression)).toBe(true));

  it.each([
    'missing = 1 AND 1 = 0',
    'NOT n = 7 OR 1 = 0',
    "color LIKE 'R%'",
    "color LIKE 'r.d'",
    'nothing > 1',
    'n IS NULL',
  ])('finds %s false', (expression) => expect(truth(expression)).toBe(false));

  it.each([
    'missing = NULL',
    "missing > 'a'",
    '-missing + 1 = 1',
    'missing NOT IN (1)',
    'n IN (missing, 1)',
    'color LIKE missing',
    'missing = 1 AND 1 = 1',
    'missing = 1 OR 1 = 0',
    "p('sys.Label') = 'order'",
  ])('finds %s unknown', (expression) => expect(truth(expression)).toBeUndefined());

  it.each([
    ["color > 'a'", "Operator '>' cannot be applied to operands of type 'string' and 'string'"],
    ["n = '7'", "Operator '==' cannot be applied to operands of type 'int' and 'string'"],
    ['huge = 5', "'ulong' and 'long'"],
    ['price = 12.5', "'decimal' and 'double'"],
    ["due > '2030-01-01'", "'System.DateTime' and 'string'"],
    ['-color = 1', "operand of type 'string'"],
    ['n % 0 = 1', 'Attempted to divide by zero.'],
    ['9223372036854775807 + 1 > 0', 'overflow'],
    ["id = 'x'", 'Guid should contain 32 digits'],
  ])('reports that %s cannot be evaluated', (expression, description) => {
    expect(run(rule(sql(expression)))).toMatchObject({
      copies: [],
      errors: [{ reason: 'FilterException', description: expect.stringContaining(description) }],
    });
  });

  it('binds typed parameters, ignoring the case of their names', () => {
    const filter = sql('due = @T AND wait = @w AND n = @d AND color LIKE @s AND yes = @b', [
      { name: '@t', type: 'dateTime', value: '2030-01-02T03:00:00+02:00' },
      { name: '@w', type: 'duration', value: 'PT1H' },
      { name: '@d', type: 'double', value: '7' },
      { name: '@s', type: 'string', value: 'r%' },
      { name: '@b', type: 'boolean', value: 'true' },
    ]);
    expect(run(rule(filter)).copies).toHaveLength(1);
  });

  it('matches LIKE as a regular expression does', () => {
    const random = new SeededIds(7);
    const text = (letters: string) =>
      Array.from({ length: random.below(7) }, () => letters[random.below(letters.length)]).join('');
    for (let round = 0; round < 20_000; round++) {
      const [value, pattern] = [text('aab\n'), text('ab%%_\n')];
      const expected = new RegExp(`^${pattern.replaceAll('%', '.*').replaceAll('_', '.')}$`).test(value);
      if (isLike(value, compileLike(pattern, ''), new StepBudget(100)) !== expected)
        expect.fail(JSON.stringify({ value, pattern, expected }));
    }
  });
});

describe('rules that are refused', () => {
  it.each([
    ['a == 1', "line=1, column=3, Token in error= =, Additional details= syntax error, unexpected '='"],
    [
      '(a = 1',
      "line=2, column=0, Token in error= , Additional details= syntax error, unexpected EOF, expecting ')', or AND, or OR",
    ],
    [
      'a = 1 AND\n  b # 2',
      "line=2, column=4, Token in error= #, Additional details= Unrecognized character. '#'",
    ],
    ["a = 'red", 'The string (red) was not terminated properly.'],
    ['a.b = 1', 'The specified scope (a) is not supported.'],
    ['a = 9223372036854775808', 'too large or too small for an Int64'],
    ['lower(a) = 1', 'function name (lower) is unknown'],
    ['newid(1) = a', 'expects 0 argument(s)'],
    ["sys.Subject = 'x'", 'Subject does not exist'],
    ['a = @x', 'A parameter (@x)'],
    ['a LIKE 1', 'must be strings'],
    ...[
      '',
      'TRUE',
      'a',
      'a AND b = 1',
      'a + 1 IS NULL',
      'a IN ()',
      '(a = 1) = TRUE',
      'a = (b = 1)',
      'a = 1 = 1',
      'a = .5',
      'a NOT = 1',
    ].map((expression) => [expression, 'syntax error']),
    [`${'('.repeat(NESTING_MAX + 1)}1=1`, 'nested more than'],
    [`${'-'.repeat(1000)}1=1`, 'nested more than'],
    [' '.repeat(EXPRESSION_CHARS_MAX + 1), 'the limit is 1024'],
  ])('refuses the filter %#', (expression, message) =>
    expect(() => compileRule(rule(sql(expression)))).toThrow(message),
  );

  it.each([
    ['SET a = 1;; SET b = 2', 'expecting SET, or REMOVE, or EOF'],
    ['SET a = 1 = 1', 'syntax error'],
    ['SET sys.Size = 1', 'not a settable property'],
  ])('refuses the action %s', (action, message) =>
    expect(() => compileRule(rule({ kind: 'true' }, action))).toThrow(message),
  );

  it('refuses unused, malformed and oversized values, and an empty correlation filter', () => {
    const compile = (filter: RuleFilter) => () => compileRule(rule(filter));
    expect(compile(sql('1=1', [{ name: '@x', type: 'int', value: '1' }]))).toThrow('was not used');
    expect(compile(sql('a=@x', [{ name: '@x', type: 'int', value: '2147483648' }]))).toThrow(
      'not a valid int',
    );
    expect(compile(sql('a=@x', [{ name: '@x', type: 'dateTime', value: '2030-02-30' }]))).toThrow(
      'not a valid',
    );
    expect(compile({ kind: 'correlation', to: 'x'.repeat(VALUES_CHARS_MAX + 1) })).toThrow(
      'characters together',
    );
    expect(compile({ kind: 'correlation' })).toThrow('At least one');
  });

  it('either refuses or evaluates any sequence of tokens', () => {
    const random = new SeededIds(3);
    const words = [
      ...Object.keys(PROPERTIES),
      ..."( ) ( ) + - * / % = = < , NOT AND IN LIKE NULL 0 1.5 'a' p SET".split(' '),
    ];
    let evaluated = 0;
    for (let round = 0; round < 3000; round++) {
      const part = () =>
        Array.from({ length: 1 + 2 * random.below(2) }, () => words[random.below(words.length)]).join(' ');
      const one =
        round % 2 === 0
          ? rule(sql(`${part()} = ${part()}`))
          : rule({ kind: 'true' }, `SET ${part()} = ${part()}`);
      try {
        compileRule(one);
      } catch (error) {
        expect(error).toMatchObject({ kind: 'invalid-argument' });
        continue;
      }
      const { copies, errors, misses } = run(one);
      evaluated += copies.length + errors.length + misses.length;
    }
    expect(evaluated).toBeGreaterThan(100);
  });
});

describe('SQL actions', () => {
  it.each<[string, string, Value | undefined]>([
    ['SET x = n', 'x', of.int(7)],
    ['SET x = n + 1; SET y = x * 2', 'y', of.long(16)],
    ['SET n = 2.5', 'n', of.int(2)],
    ["SET n = '12'", 'n', of.int(12)],
    ['SET COLOR = 5', 'Color', of.string('5')],
    ["SET yes = 'false'", 'yes', of.boolean(false)],
    ["SET due = '12/31/2030 1:00 PM'", 'due', of.timestamp(Date.UTC(2030, 11, 31, 13))],
    [
      "SET due = '12/31/2030 1:00 PM' SET color = due",
      'Color',
      of.string(expect.stringMatching(/^2030-12-31T13:00:00/) as string),
    ],
    ['SET color = price / 3', 'Color', of.string(expect.stringMatching(/^4\.16{12,14}7$/) as string)],
    ['SET x = missing', 'x', NULL],
    ['SET x = bytes', 'x', PROPERTIES['bytes']],
    ['SET x = wait', 'x', PROPERTIES['wait']],
    [
      'SET price = price * 2',
      'price',
      { type: 'decimal128', value: Buffer.from('30400000000000000000000000000019', 'hex') },
    ],
    ['REMOVE color REMOVE missing;', 'Color', undefined],
    ["SET sys.Label = 'new' SET x = sys.Label + sys.MessageId + RuleName", 'x', of.string('newm1r')],
  ])('runs %s', (action, name, expected) => {
    expect(act(action).copies.map(({ changes }) => changes?.properties.get(name))).toEqual([expected]);
  });

  it('sets system properties in their own types', () => {
    const { copies } = act("SET sys.TimeToLive = '1.02:00:00'; SET sys.To = 5; SET sys.Label = NULL");
    expect(copies[0]?.changes?.system).toEqual({ timeToLiveMs: 26 * 3_600_000, to: '5' });
  });

  it.each([
    ['SET n = 9999999999', 'too large or too small for an Int32'],
    ["SET n = 'text'", 'not in a correct format'],
    ['SET sys.TimeToLive = 5', "Invalid cast from 'System.Int64' to 'System.TimeSpan'."],
    ['REMOVE sys.Label', 'cannot be removed'],
    [`SET s = 'aaaaaaaa' ${'SET s = s + s '.repeat(13)}`, `longer than ${STRING_CHARS_MAX}`],
  ])('reports the failure of %s with the earlier changes', (action, description) => {
    const { copies, errors } = act(`SET before = 1; ${action}`);
    expect(copies).toEqual([]);
    expect(errors).toMatchObject([
      { reason: 'RuleActionException', description: expect.stringContaining(description) },
    ]);
    expect(errors[0]?.changes?.properties.get('before')).toEqual(of.long(1));
  });
});

describe('the rules of a subscription', () => {
  it('give one copy for all rules without an action, and one for each action', () => {
    const message = messageOf({});
    const all: RuleFilter = { kind: 'true' };
    const rules = [
      rule(all, 'SET a = 1', 'a'),
      rule(all),
      rule(sql('1/0 = 1'), undefined, 'bad'),
      rule(all),
      rule(all, 'SET b = a', 'b'),
    ];
    const { copies, errors } = matchRules(rules, message, { ids });
    expect(copies.map(({ changes }) => changes && Object.fromEntries(changes.properties))).toEqual([
      { RuleName: of.string('a'), a: of.long(1) },
      undefined,
      { RuleName: of.string('b'), b: NULL },
    ]);
    expect(errors.map((error) => error.rule)).toEqual(['bad']);
    expect(message.properties.size).toBe(0);
  });

  it('compare all fields of a correlation filter, and numbers by value', () => {
    const properties: RuleValues = [{ name: 'N', type: 'double', value: '7' }];
    expect(
      run(rule({ kind: 'correlation', label: 'order', messageId: 'm1', properties })).copies,
    ).toHaveLength(1);
  });

  it.each<[RuleFilter, string]>([
    [sql("color = 'red' AND n > 100"), 'n > 100 is false, because n is 7'],
    [
      sql("size < 3 OR sys.Label NOT LIKE 'o%'"),
      "size < 3 is unknown, because the message has no property size; sys.Label NOT LIKE 'o%' is false, because sys.Label is 'order'",
    ],
    [{ kind: 'correlation', label: 'Order' }, "label must be 'Order', but label is 'order'"],
    [
      { kind: 'correlation', properties: [{ name: 'n', type: 'string', value: '7' }] },
      "n must be '7', but n is 7",
    ],
    [{ kind: 'false' }, 'its filter accepts no message'],
  ])('explain miss %# only when asked', (filter, reason) => {
    expect(run(rule(filter)).misses).toEqual([{ rule: 'r', reason }]);
    expect(matchRules([rule(filter)], messageOf(), { ids }).misses).toEqual([]);
  });

  it('stop an action that would multiply a large property', () => {
    const action = Array.from({ length: 50 }, (_, i) => `SET c${i} = s`).join(' ');
    const { errors } = run(rule({ kind: 'true' }, action), messageOf({ s: of.string('a'.repeat(30_000)) }));
    expect(errors).toMatchObject([{ description: expect.stringContaining('too many steps') }]);
  });

  it('stop at the step limits of a rule and of a message, and still evaluate cheap rules', () => {
    const message = messageOf({ s: of.string('a'.repeat(30_000)) });
    const slow = [rule(sql(`s LIKE '%${'a'.repeat(500)}b'`))];
    const failed = (rules: Rule[]) => matchRules(rules, message, { ids }).errors.length > 0;
    expect(failed([rule(sql(`s LIKE '${'%a'.repeat(400)}b'`))])).toBe(false);
    for (let round = 0; round < MESSAGE_STEPS_MAX / RULE_STEPS_MAX; round++) expect(failed(slow)).toBe(true);
    expect(failed([rule(sql("s LIKE '%b'"))])).toBe(true);
    expect(failed([rule(sql("s = 'b'"))])).toBe(false);
  });
});
