import { describe, expect, it } from 'vitest';
import { silentLog } from '../../base/log.ts';
import { runAtOnce } from '../../base/slices.ts';
import { Catalog, recordFact } from './catalog.ts';
import type { Fact } from './facts.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e'];
const records = (value: number): Fact[] =>
  KEYS.map((key) => recordFact({ kind: 'k', key, value, version: 1 }));

describe('a replacement of the catalog', () => {
  it('changes nothing until it is applied, and is refused after another write', () => {
    const catalog = new Catalog(silentLog, 2);
    runAtOnce(catalog.prepare(records(1)))!();
    const replace = runAtOnce(catalog.prepare(records(2)))!;
    expect([...catalog.facts()]).toEqual(records(1));
    catalog.apply(records(3));
    expect(replace()).toBe(false);
    expect([...catalog.facts()]).toEqual(records(3));
  });

  it('completes a first copy that was interrupted, and notifies the watchers of both parts', () => {
    const catalog = new Catalog(silentLog, 2);
    const heard: string[] = [];
    catalog.registry.watch('k', (key) => heard.push(key));
    const interrupted = catalog.prepare(records(1));
    while (catalog.writes === 0) interrupted.next();
    expect(heard).toEqual([]);
    expect(runAtOnce(catalog.prepare(records(1)))!()).toBe(true);
    expect(runAtOnce(interrupted)).toBeUndefined();
    expect(heard).toEqual(KEYS);
    const direct = new Catalog(silentLog);
    direct.apply(records(1));
    expect(catalog.version.digests()).toEqual(direct.version.digests());
  });
});

it('computes the version that released nodes compute', () => {
  const catalog = new Catalog(silentLog);
  catalog.apply(records(1).slice(0, 1));
  expect(catalog.version.digests()).toMatchInlineSnapshot(`
    {
      "435": "1q440l7n2708a6cikco2piq1solqpcnk9ikk2t9oc0l5irtq6dpq",
    }
  `);
});
