import { gzipSync } from 'node:zlib';
import { fromJson, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, StructSchema } from '@bufbuild/protobuf/wkt';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { BodyBudget } from '../../base/body-budget.ts';
import { inflate } from './inflate.ts';
import { closingQuote, jsonLimitProblem } from '../../base/json-limits.ts';
import { requireFewFields } from './protobuf-limits.ts';

describe('limits on JSON', () => {
  const problem = (text: string): string | undefined =>
    jsonLimitProblem(text.padEnd(3000), { valuesMax: 500, containersMax: 200 });
  const list = (item: string, count: number): string => `[${Array(count).fill(item).join()}]`;

  it('accept what is exactly at a limit and name the one that is exceeded', () => {
    expect(problem(list('1', 500))).toBeUndefined();
    expect(problem(list('1', 501))).toContain('more than 500 values');
    expect(problem(list('{}', 199))).toBeUndefined();
    expect(problem(list('{}', 200))).toContain('more than 200 objects and arrays');
    expect(problem('['.repeat(100))).toBeUndefined();
    expect(problem('['.repeat(101))).toContain('nested too deeply');
  });

  it('count the items of each array on their own', () => {
    const limits = { valuesMax: 5000, containersMax: 10, itemsMax: 1000 };
    expect(jsonLimitProblem(list(list('1', 1000), 2), limits)).toBeUndefined();
    expect(jsonLimitProblem(list(list('1', 1001), 2), limits)).toContain('1000 items in one array');
  });

  it('do not look into strings, whatever is escaped in them', () => {
    expect(problem(JSON.stringify(['\\', `"${'[{,'.repeat(1000)}`]))).toBeUndefined();
    expect(problem(`["\\\\",${'['.repeat(100)}`)).toContain('nested too deeply');
  });
});

describe('the end of a JSON string', () => {
  it('is found behind every mix of quotes and backslashes', () => {
    for (let mix = 0; mix < 3 ** 6; mix++) {
      const literal = JSON.stringify(
        Array.from(mix.toString(3), (digit) => 'a"\\'.charAt(Number(digit))).join(''),
      );
      expect(closingQuote(`${literal},"x"`, 0)).toBe(literal.length - 1);
    }
  });

  it('is found behind millions of backslashes', () => {
    const literal = JSON.stringify(`${'\\'.repeat(10_000_000)}"`);
    expect(closingQuote(literal, 0)).toBe(literal.length - 1);
  });
});

describe('the limit on protobuf fields', () => {
  it('counts the fields inside map entries', () => {
    const bytes = toBinary(StructSchema, fromJson(StructSchema, { a: 'x', b: 'y' }));
    expect(() => requireFewFields(StructSchema, bytes, 8)).not.toThrow();
    expect(() => requireFewFields(StructSchema, bytes, 7)).toThrow('more than 7 fields');
  });

  it('counts the items of a packed list', () => {
    const publicDependencies = Buffer.from([0x52, 20, ...Array<number>(20).fill(1)]);
    expect(() => requireFewFields(FileDescriptorProtoSchema, publicDependencies, 10)).toThrow('more than 10');
  });

  it('refuses a wire type that would hide fields from the count', () => {
    const messageAsFixed64 = Buffer.from([0x21, 7, 0, 0, 0, 0, 0, 0, 0]);
    expect(() => requireFewFields(FileDescriptorProtoSchema, messageAsFixed64, 5)).toThrow('wire type');
  });
});

describe('inflating', () => {
  const plain = Buffer.alloc(4_000_000, 'ab');
  const compressed = gzipSync(plain);
  const bodies = new BodyBudget(2_000_000, new ManualClock());
  const options = { bytesMax: plain.length, bodies, isAbandoned: () => false };

  it('returns a small result at once and a large one later', async () => {
    expect(inflate(gzipSync('hello'), options)).toEqual(Buffer.from('hello'));
    const later = inflate(compressed, options);
    expect(later).toBeInstanceOf(Promise);
    expect(plain.equals(await later)).toBe(true);
  });

  it('stops at the size limit, at damage and at the budget, and frees its claim', async () => {
    await expect(inflate(compressed, { ...options, bytesMax: plain.length - 1 })).rejects.toThrow(
      'too-large',
    );
    await expect(inflate(compressed.subarray(0, -20), options)).rejects.toThrow('invalid');
    const other = bodies.claim({ isPaused: false, evict: () => undefined });
    other.hold(1_500_000);
    await expect(inflate(compressed, options)).rejects.toThrow('over-budget');
    expect(bodies.heldBytes).toBe(other.bytes);
  });
});
