import { expect, it } from 'vitest';
import { channelName } from '../../../core/channel-name.ts';
import { BUILT_PART, fitInOneEntry, MOVED_PART, partsOf, planOf } from './parts.ts';

const MIB = 2 ** 20;

it.each([
  [10_001, 1, false, MOVED_PART],
  [129, MIB, false, MOVED_PART],
  [129, MIB, true, BUILT_PART],
  [17, MIB, false, BUILT_PART],
])(
  'stores the last of %i copies of %i bytes in a second entry (shared: %s)',
  (count, bytes, isShared, limits) => {
    const first = { channel: channelName('q'), body: new Uint8Array(bytes) };
    const copy = isShared ? { ...first, copyOf: first } : first;
    const messages = Array.from({ length: count }, (_, i) => (i === 0 ? first : copy));
    expect(partsOf(planOf(messages), limits).map(({ from, to }) => to - from)).toEqual([count - 1, 1]);
    expect(fitInOneEntry(messages.slice(0, -1))).toBe(true);
  },
);
