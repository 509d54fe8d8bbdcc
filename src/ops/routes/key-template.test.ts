import { expect, it } from 'vitest';
import { fillKey, replaceKey } from './key-template.ts';

it('leaves a binary or absent key as it is if the template is only a placeholder', () => {
  const binary = Buffer.of(255, 255, 255);
  expect(replaceKey('{key-dots}', binary)).toBe(binary);
  expect(replaceKey('{key}', undefined)).toBeUndefined();
  expect(replaceKey('a-{key}', binary)).toEqual(Buffer.from('a-////'));
});

it('refuses to repeat a very long key', () => {
  const key = Buffer.alloc(100_000, 'k');
  expect(fillKey('{key}', key)).toHaveLength(key.length);
  expect(() => fillKey('{key}{key}', key)).toThrow('at most 65536 bytes');
});
