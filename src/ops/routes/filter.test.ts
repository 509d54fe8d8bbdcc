import { expect, it } from 'vitest';
import { compileFilter } from './filter.ts';

it.each([
  ['eu', true],
  ['ZXU=', true],
  ['us', false],
])('compares a binary attribute with %s as text and in Base64', (region, passes) => {
  const attributes = [{ name: 'region', value: btoa('eu'), type: 'binary' } as const];
  const filter = compileFilter({ attributes: { region } }, undefined);
  const mismatch = filter.attributes({ body: null, key: undefined, attributes, properties: {} });
  expect(mismatch === undefined).toBe(passes);
});
