import { runInNewContext } from 'node:vm';
import { create } from '@bufbuild/protobuf';
import { afterAll, describe, expect, it } from 'vitest';
import { ManualClock, SystemClock } from '../../../base/clock.ts';
import { MessageTransformSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { TRANSFORM_LIMITS } from './limits.ts';
import { transformSteps, type TransformOutcome } from './message-transformer.ts';
import { Sandbox } from './sandbox.ts';
import { requireTransforms } from './transform-check.ts';

const OPTIONS = { enabled: true, dataBytesMax: 10 * 1024 * 1024 };
const sandbox = new Sandbox(new SystemClock(), OPTIONS);
afterAll(() => sandbox.stop());

const udf = (code: string, functionName = 'f', disabled = false) =>
  create(MessageTransformSchema, {
    disabled,
    transform: { case: 'javascriptUdf', value: { functionName, code } },
  });

async function transform(
  codes: readonly string[],
  data: string | Uint8Array = 'hello',
  attributes: Record<string, string> = { a: '1' },
): Promise<unknown[]> {
  const outcomes = await transformSteps(
    sandbox,
    codes.map((code, i) => udf(code.replaceAll('NAME', `f${i}`), `f${i}`)),
    {
      message: { data: Buffer.from(data), attributes: new Map(Object.entries(attributes)) },
      metadata: { messageId: '7', publishTime: 1_700_000_000_123, orderingKey: 'k' },
    },
  );
  return outcomes.map(shown);
}

function shown(outcome: TransformOutcome): unknown {
  if (outcome.kind !== 'message') return outcome.kind === 'failed' ? outcome.reason : outcome.kind;
  return [String(outcome.message.data), Object.fromEntries(outcome.message.attributes)];
}

const one = async (body: string): Promise<unknown> =>
  (await transform([`function NAME(message, metadata) { ${body} }`]))[0];

it('starts the interpreter although the clock is moved ahead meanwhile', async () => {
  const clock = new ManualClock();
  const own = new Sandbox(clock, OPTIONS);
  const running = own.run({ fn: { name: 'f', code: 'function f(m) { return m; }' }, input: undefined });
  clock.advance(TRANSFORM_LIMITS.startMs);
  await expect(running.finally(() => own.stop())).resolves.not.toHaveProperty('kind', 'failed');
});

describe('a function', () => {
  it('changes data and attributes', async () => {
    expect(await one('message.data += "!"; message.attributes.b = "2"; return message;')).toEqual([
      'hello!',
      { a: '1', b: '2' },
    ]);
    expect(await one('return { data: "x", attributes: {} };')).toEqual(['x', {}]);
    expect(await one('return { data: "x" };')).toEqual(['x', { a: '1' }]);
    expect(await transform(['const NAME = (m) => ({ ...m, data: m.data.toUpperCase() });'])).toEqual([
      ['HELLO', { a: '1' }],
    ]);
  });

  it("receives the message's metadata", async () => {
    expect(await one('return { data: JSON.stringify(metadata), attributes: {} };')).toEqual([
      '{"message_id":"7","publish_time":"2023-11-14T22:13:20Z","ordering_key":"k"}',
      {},
    ]);
  });

  it('filters with null', async () => {
    expect(await one('return null;')).toBe('filtered');
  });

  it('runs in order with the others, until one filters or fails', async () => {
    const add = (text: string) => `function NAME(m) { m.data += '${text}'; return m; }`;
    expect(await transform([add('1'), add('2')])).toEqual([
      ['hello1', { a: '1' }],
      ['hello12', { a: '1' }],
    ]);
    expect(await transform([add('1'), 'function NAME() { return null; }', add('3')])).toEqual([
      ['hello1', { a: '1' }],
      'filtered',
    ]);
    expect(await transform(['function NAME() { throw new Error("no"); }', add('2')])).toEqual([
      "JavaScript UDF 'f0': Error: no",
    ]);
  });

  it('is left out when it is disabled', async () => {
    const outcomes = await transformSteps(sandbox, [udf('function f() { return null; }', 'f', true)], {
      message: { data: Buffer.from('x'), attributes: new Map() },
      metadata: { orderingKey: '' },
    });
    expect(outcomes).toEqual([]);
  });

  it.each([
    ['nothing', 'return undefined;', 'must return a message or null'],
    ['text', 'return "x";', 'must return a message or null'],
    ['a list', 'return [];', 'must return a message or null'],
    ['a promise', 'return Promise.resolve(message);', "'data' is a string"],
    ['no data', 'return {};', "'data' is a string"],
    ['data that is no text', 'return { data: 5 };', "'data' is a string"],
    ['attributes that are no map', 'return { data: "x", attributes: [] };', "'attributes' are a map"],
    [
      'an attribute that is no text',
      'return { data: "x", attributes: { a: 1 } };',
      "the attribute 'a' must be a string",
    ],
    ['too long an attribute', 'return { data: "x", attributes: { a: "x".repeat(2000) } };', 'too long'],
    ['a reserved attribute', 'return { data: "x", attributes: { "goog-x": "" } };', 'begins with "goog"'],
    ['an empty message', 'return { data: "", attributes: {} };', 'an empty message'],
    ['what has no JSON', 'const a = {}; a.attributes = a; return a;', 'circular'],
  ])('fails when it returns %s', async (_, body, reason) => {
    expect(await one(body)).toContain(reason);
  });

  it('fails on data that is not UTF-8', async () => {
    expect(await transform(['function NAME(m) { return m; }'], Uint8Array.of(0xff))).toEqual([
      "JavaScript UDF 'f0': the message data is not valid UTF-8",
    ]);
  });
});

describe('the sandbox', () => {
  it.each([
    'process',
    'require',
    'module',
    'fetch',
    'setTimeout',
    'console',
    'Buffer',
    'WebAssembly',
    'SharedArrayBuffer',
    'globalThis.constructor.constructor("return process")()',
    'eval("1")',
    'new Function("return 1")()',
    'Object.getPrototypeOf(async () => 1).constructor("return 1")()',
    'this.constructor.constructor("return process")()',
    'message.constructor.constructor("return process")()',
  ])('has no %s', async (what) => {
    expect(await one(`return { data: String(${what}) };`)).toMatch(
      /is not defined|Code generation from strings disallowed|undefined/,
    );
  });

  it('leaks no Node.js object through a thrown error', async () => {
    const probe = (thrown: string) =>
      `try { ${thrown} } catch (e) { return { data: e.constructor.constructor("return process")() }; }`;
    expect(await one(probe('null.x'))).toContain('Code generation');
    expect(await one(probe('(function r() { r(); })()'))).toContain('Code generation');
  });

  it('stops an endless loop and continues with the next job', async () => {
    const outcomes = await Promise.all([
      one('for (;;);'),
      one('return message;'),
      one('return { get data() { for (;;); } };'),
      one('throw { toString() { for (;;); } };'),
      one('return message;'),
    ]);
    expect(outcomes).toEqual([
      expect.stringContaining('longer than 500 ms'),
      ['hello', { a: '1' }],
      expect.stringContaining('longer than 500 ms'),
      expect.stringContaining('longer than 500 ms'),
      ['hello', { a: '1' }],
    ]);
  });

  it('stops an endless chain of promises', async () => {
    expect(await one('const spin = () => Promise.resolve().then(spin); spin(); return message;')).toContain(
      'longer than 500 ms',
    );
  });

  it('survives a function that exhausts its memory', async () => {
    const outcomes = await Promise.all([
      one('const all = []; for (;;) all.push(new Array(10000).fill({}));'),
      one('globalThis.kept = new Uint8Array(200 * 1024 * 1024).fill(1); return message;'),
      one('return message;'),
    ]);
    expect(outcomes[0]).toMatch(/too much memory|longer than 500 ms/);
    expect(outcomes[1]).toMatch(/too much memory|longer than 500 ms|allocation failed/);
    expect(outcomes[2]).toEqual(['hello', { a: '1' }]);
  });

  it.each([
    ['a huge string', 'message.data = "x".repeat(2e8); return message;', 'too much memory'],
    [
      'a loop in a built-in function',
      'Array.prototype.indexOf.call({ length: 2 ** 40 }, 1);',
      'longer than 500 ms',
    ],
    ['endless recursion', '(function r() { r(); })();', 'stack overflow'],
    ['deeply nested JSON', 'JSON.parse("[".repeat(1e6));', 'stack overflow'],
    ['too much data', 'return { data: "x".repeat(11 * 2 ** 20) };', 'more than 10485760 bytes'],
    ['huge attributes', 'return { data: "x", attributes: { a: "x".repeat(2 ** 20) } };', 'too long'],
    ['a huge Intl argument', '"x".repeat(1e5).localeCompare("y");', 'at most 65536 characters'],
  ])('fails only the message whose function has %s', async (_, body, reason) => {
    expect(await Promise.all([one(body), one('return message;')])).toEqual([
      expect.stringContaining(reason),
      ['hello', { a: '1' }],
    ]);
  });

  it('does not fail a function because another one holds the memory', async () => {
    const hold = (name: string) =>
      one(`globalThis.${name} = new ArrayBuffer(100 * 2 ** 20); return message;`);
    expect([await hold('first'), await hold('second')]).toEqual([
      ['hello', { a: '1' }],
      ['hello', { a: '1' }],
    ]);
  });

  it('runs functions round-robin', async () => {
    const order: string[] = [];
    const run = async (name: string): Promise<void> => {
      await sandbox.run({ fn: { name, code: `function ${name}() {}` }, input: undefined });
      order.push(name);
    };
    await Promise.all(['a', 'a', 'a', 'a', 'b'].map(run));
    expect(order).toEqual(['a', 'a', 'b', 'a', 'a']);
  });

  it('keeps working after more functions than it caches', async () => {
    for (let i = 0; i < 70; i++) expect(await one(`return { data: '${i}' };`)).toEqual([`${i}`, { a: '1' }]);
  });

  it('passes NUL and astral characters through unchanged', async () => {
    expect(await transform(['const NAME = (m) => m;'], '\ufeffa\0b😀', { k: '\0é' })).toEqual([
      ['\ufeffa\0b😀', { k: '\0é' }],
    ]);
  });

  it.each([
    '(1234567.891).toLocaleString("de-DE")',
    'new Date(0).toLocaleString("en-GB", { timeZone: "Asia/Tokyo" })',
    'new Intl.NumberFormat("en-US", { style: "currency", currency: "EUR" }).format(12n)',
    'Intl.DateTimeFormat("fr", { dateStyle: "long", timeZone: "UTC" }).formatToParts(new Date(0))',
    '["b", "a10", "A2"].sort(new Intl.Collator("en", { numeric: true }).compare)',
    '["b", "C", "a"].sort((x, y) => x.localeCompare(y))',
    '[...new Intl.Segmenter().segment("a👍🏽")].map((one) => one.segment)',
    'new Intl.Locale("ja").maximize().region',
    '[3, 1, 2].toSorted().findLast((n) => n < 3) ?? Object.hasOwn({}, "a")',
    '"é1".normalize("NFD").match(/(?<=^)(?<letter>\\p{L})/u).groups.letter',
    '[Date.parse("Tue, 14 Nov 2023 22:13:20 GMT"), Date.parse("2023-11-14 22:13:20Z"), Date.parse("11/14/2023")]',
    'new (class extends Error { #x = 1; constructor() { super(); Error.captureStackTrace(this); } })() instanceof Error',
    '[(() => 1) instanceof Function, escape("ü"), (function depth(n) { return n && 1 + depth(n - 1); })(5000)]',
  ])('evaluates %s as Node.js does', async (expression) => {
    const expected = runInNewContext(`JSON.stringify(${expression})`) as string;
    expect(await one(`return { data: JSON.stringify(${expression}) };`)).toEqual([expected, { a: '1' }]);
  });

  it('rejects waiting jobs when it stops', async () => {
    const ended = new Sandbox(new SystemClock(), OPTIONS);
    const waiting = ended.run({ fn: { name: 'f', code: 'function f() {}' }, input: undefined });
    await Promise.all([expect(waiting).rejects.toMatchObject({ kind: 'draining' }), ended.stop()]);
    await expect(ended.run({ fn: { name: 'f', code: '' }, input: undefined })).rejects.toMatchObject({
      kind: 'draining',
    });
  });
});

describe('transforms that are about to be stored', () => {
  it('are accepted when they are valid', async () => {
    await requireTransforms(sandbox, [udf('function f(m) { return m; }'), udf('const g = (m) => m;', 'g')]);
    await requireTransforms(sandbox, []);
  });

  it.each([
    ['broken code', [udf('function f( {')]],
    ['no such function', [udf('function g() {}')]],
    ['no function', [udf('const f = 1;')]],
    ['a name that is none', [udf('function f() {}', 'f()')]],
    ['no name', [udf('function f() {}', '')]],
    ['a reserved name', [udf('function f() {}', 'class')]],
    ['code that throws', [udf('throw new Error("x"); function f() {}')]],
    ['code that never ends', [udf('for (;;); function f() {}')]],
    ['import', [udf('function f() { return import /* x */ ("node:fs"); }')]],
    ['import.meta', [udf('function f() { return import . meta; }')]],
    ['too much code', [udf(`function f() {} // ${'x'.repeat(21_000)}`)]],
    ['two of a name', [udf('function f() {}'), udf('function f() {}')]],
    ['too many', Array.from({ length: 6 }, (_, i) => udf(`function f${i}() {}`, `f${i}`))],
    ['none at all', [create(MessageTransformSchema)]],
    ['another kind', [create(MessageTransformSchema, { transform: { case: 'aiInference', value: {} } })]],
  ])('are refused with %s', async (_, transforms) => {
    await expect(requireTransforms(sandbox, transforms)).rejects.toMatchObject({ kind: 'invalid-argument' });
  });
});
