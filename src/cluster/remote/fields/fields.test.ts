import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { FIELD_CASES, SAMPLES, TABLES } from '../../../../test/support/cluster/crossing/cases.ts';
import { THIS_BUILD } from '../../../../test/support/cluster/crossing/link.ts';
import { announces, withFeatures } from '../../features.ts';
import { SENT, sentFields, sentSince, sentWith } from './table.ts';

it('every table has samples, with a value for each of its fields', () => {
  const declared = readdirSync(import.meta.dirname)
    .flatMap((file) => [
      ...readFileSync(join(import.meta.dirname, file), 'utf8').matchAll(/^export const (\w+) = \{$/gm),
    ])
    .map(([, name]) => name);
  expect(new Set(Object.keys(TABLES))).toEqual(new Set(declared));
  expect(new Set(SAMPLES.map(([table]) => table))).toEqual(new Set(declared));
  for (const [table, { values }] of SAMPLES)
    expect(Object.keys(values).sort(), table).toEqual(Object.keys(TABLES[table] ?? {}).sort());
});

it('a plain value has a new field only if that is given and needs no feature', () => {
  const isNew = sentSince('0.9.0', 'Nothing');
  const table = { old: SENT, given: isNew, absent: isNew, guarded: sentWith('news', '0.9.0') };
  expect(sentFields(table, { given: 1, guarded: 2 })).toStrictEqual({ old: undefined, given: 1 });
});

it('a node announces every feature that a field needs', () => {
  const member = { id: 'a', about: withFeatures({}) };
  const needed = FIELD_CASES.flatMap(({ field }) => (field.is === 'sent' ? (field.feature ?? []) : []));
  expect(needed.filter((feature) => !announces(member, feature))).toEqual([]);
});

it.each(FIELD_CASES.filter(({ field }) => field.is === 'sent'))(
  '$title reaches the other node',
  async (one) => {
    expect((await one.cross(THIS_BUILD, THIS_BUILD)).got).toEqual(one.value);
    // Otherwise a default could have stood in for it.
    expect((await one.cross(THIS_BUILD, THIS_BUILD, 'without')).got).not.toEqual(one.value);
  },
);

it.each(FIELD_CASES.filter(({ field }) => field.is === 'local'))('$title stays on its node', async (one) => {
  const crossed = one.cross(THIS_BUILD, THIS_BUILD);
  const kind = one.field.is === 'local' ? one.field.refusal : undefined;
  if (kind !== undefined) await expect(crossed).rejects.toMatchObject({ kind });
  else expect((await crossed).bytes).toEqual((await one.cross(THIS_BUILD, THIS_BUILD, 'without')).bytes);
});
