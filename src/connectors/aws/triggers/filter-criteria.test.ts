import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { recordFilter, type RecordFilter } from './filter-criteria.ts';
import { triggerEntry } from '../config/triggers-schema.ts';
import type { SqsRecord } from './sqs-event.ts';

function filterOf(pattern: object): RecordFilter {
  const trigger = { queue: 'q', function: 'f', filterCriteria: { filters: [{ pattern }] } };
  return recordFilter(v.parse(triggerEntry, trigger), 'trigger') as RecordFilter;
}

const recordOf = (body: object): SqsRecord => ({ body: JSON.stringify(body) }) as SqsRecord;
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);

describe("a trigger's filter", () => {
  it("has none of SNS's limits on keys and combinations", async () => {
    const keys = upTo(30).map((i) => `k${i}`);
    const each = (value: unknown): object => Object.fromEntries(keys.map((key) => [key, value]));
    const filter = filterOf({ ...each([{ exists: false }]), body: { ...each(upTo(10)), id: upTo(500) } });
    expect(await filter(recordOf({ ...each(9), id: 499 }))).toBe(true);
    expect(await filter(recordOf({ ...each(9), id: 500 }))).toBe(false);
  });

  it.for([
    [{ 'anything-but': { suffix: '.png' } }, 'a.jpg', 'a.png'],
    [{ 'anything-but': { prefix: ['a', 'b'] } }, 'c1', 'b1'],
    [{ 'anything-but': { wildcard: ['a*', '*z'] } }, 'za', 'bz'],
    [{ 'anything-but': { 'equals-ignore-case': ['on', 'off'] } }, 'auto', 'OFF'],
    [{ prefix: { 'equals-ignore-case': 'ab' } }, 'ABc', 'cAB'],
    [{ suffix: { 'equals-ignore-case': '.PNG' } }, 'a.png', 'png'],
    [{ wildcard: '*a*b*c*d*' }, '-a-b-c-d-', 'abdc'],
  ] as const)('has the operator %j', async ([rule, matching, other]) => {
    const filter = filterOf({ body: { k: [rule] } });
    expect(await filter(recordOf({ k: matching }))).toBe(true);
    expect(await filter(recordOf({ k: other }))).toBe(false);
  });

  it.for([
    [{ k: upTo(4097) }, /more than 4096 match values/],
    [{ ['k'.repeat(4000)]: { ['l'.repeat(97)]: [1] } }, /more than 4096 characters/],
    [{ k: [{ prefix: { wildcard: 'a' } }] }, /prefix match pattern must be a string/],
    [{ k: [{ 'anything-but': { prefix: [] } }] }, /Empty arrays/],
  ] as const)('refuses an invalid pattern (%#)', ([pattern, message]) => {
    expect(() => filterOf(pattern)).toThrow(message);
  });

  it("matches as EventBridge's patterns do", async () => {
    const inOneElement = filterOf({ body: { items: { sku: ['a'], count: [2] } } });
    expect(await inOneElement(recordOf({ items: [{ sku: 'a', count: 2 }] }))).toBe(true);
    expect(await inOneElement(recordOf({ items: [{ sku: 'a' }, { count: 2 }] }))).toBe(false);
    expect(await filterOf({ body: { k: [{ numeric: ['>', 0] }] } })(recordOf({ k: 1e-9 }))).toBe(true);
    const longId = { body: '{"id":9007199254740993}' } as SqsRecord;
    expect(await filterOf({ body: { id: [9007199254740992] } })(longId)).toBe(false);
  });

  it('lets other work run between costly messages', async () => {
    const filter = filterOf({ body: { k: upTo(1000).map((i) => ({ prefix: `p${i}` })) } });
    let hasRun = false;
    setImmediate(() => (hasRun = true));
    for (let i = 0; i < 10; i++) expect(await filter(recordOf({ k: upTo(200) }))).toBe(false);
    expect(hasRun).toBe(true);
  });
});
