import { expect, it } from 'vitest';
import { channelName } from '../../../core/channel-name.ts';
import { inBatches } from './outgoing.ts';

it.each([
  [5_001, 1],
  [129, 2 ** 20],
])('stores the last of %i copies of %i bytes in a second entry', (count, bytes) => {
  const copy = { channel: channelName('q'), body: Buffer.alloc(bytes) };
  expect(inBatches(Array.from({ length: count }, () => copy)).map(({ length }) => length)).toEqual([
    count - 1,
    1,
  ]);
});
