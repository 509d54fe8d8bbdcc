import { describe, expect, it, vi } from 'vitest';
import { RegistryStore } from './registry-store.ts';
import type { RegistryEntry } from './types.ts';

const keysOf = (entries: Iterable<RegistryEntry>): string[] => [...entries].map(({ key }) => key);

function storeOf(values: Readonly<Record<string, string>>): RegistryStore {
  const store = new RegistryStore();
  for (const [key, value] of Object.entries(values)) store.put({ kind: 'k', key, value, version: 1 }, 1);
  return store;
}

describe('the registry', () => {
  it('scans from a key and within a prefix', () => {
    const store = storeOf({ c: '', b2: '', a: '', b1: '' });
    expect(keysOf(store.scan('k', 'b2'))).toEqual(['b2', 'c']);
    expect(keysOf(store.scan('k', '', 'b'))).toEqual(['b1', 'b2']);
    expect(keysOf(store.scan('k', 'b15', 'b'))).toEqual(['b2']);
    expect(keysOf(store.scan('other', ''))).toEqual([]);
    expect(store.count('k')).toBe(4);
  });

  it('keeps an index up to date by reading each written entry once', () => {
    const store = storeOf({ c: 'x', a: 'x', b: 'y' });
    const index = { kind: 'k', groupOf: vi.fn(({ value }: RegistryEntry) => String(value)) };
    expect(keysOf(store.scanGroup(index, 'x'))).toEqual(['a', 'c']);
    store.put({ kind: 'k', key: 'b', value: 'x', version: 2 }, 1);
    store.remove('k', 'a');
    expect(keysOf(store.scanGroup(index, 'x'))).toEqual(['b', 'c']);
    expect(keysOf(store.scanGroup(index, 'x', 'c'))).toEqual(['c']);
    expect(keysOf(store.scanGroup(index, 'y'))).toEqual([]);
    expect(index.groupOf).toHaveBeenCalledTimes(4);
  });
});
