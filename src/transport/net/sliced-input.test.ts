import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { SlicedInput } from './sliced-input.ts';
import { inputOf } from './connection-input.ts';

it('input that has to wait keeps its order, pauses the socket, and is handled before the end', async () => {
  shortenSlices(1);
  const seen: unknown[] = [];
  const owner = inputOf(new PassThrough());
  owner.readThrough({ pause: () => seen.push('paused'), resume: () => seen.push('resumed') });
  const input: SlicedInput = new SlicedInput(owner, (chunk) => {
    if (input.slice.mustQueue()) return 0;
    seen.push(chunk.toString('latin1', 0, 1));
    return 20_000;
  });
  input.push(Buffer.alloc(40_000, 'a'));
  input.push(Buffer.alloc(40_000, 'b'));
  await new Promise<void>((resolve) => input.end(resolve));
  expect(seen).toEqual(['paused', 'a', 'resumed', 'a', 'b', 'b']);
});
