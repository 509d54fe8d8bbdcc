import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import { decompress } from './decompress.ts';

it('loads the zstd library for the first zstd batch, without waiting', () => {
  const require = createRequire(import.meta.url);
  const isLoaded = (): boolean => require.resolve('@bokuweb/zstd-wasm') in require.cache;
  expect(isLoaded()).toBe(false);
  // A frame with one raw block.
  const frame = Buffer.concat([Buffer.from('28b52ffd0000290000', 'hex'), Buffer.from('Hello')]);
  expect(decompress('zstd', frame, 100, 'keep').toString()).toBe('Hello');
  expect(isLoaded()).toBe(true);
});
