import { describe, expect, it } from 'vitest';
import type { ChannelName } from './channel-name.ts';
import { counts, LEASE_END_CAUSES, type Nack } from './lease-ends.ts';
import {
  windowRequestWithCauses,
  windowRequestWithFlags,
  withCause,
  withFlags,
} from './released-lease-ends.ts';

const NACKS = LEASE_END_CAUSES.flatMap((cause) =>
  (['every-return', 'only-failures'] as const).map((counting): Nack => ({
    kind: 'nack',
    to: 'tail',
    cause,
    counting,
  })),
);

describe('a node of 0.7.0, which reads only the flags', () => {
  it.each(NACKS)('uses up a last delivery only if $cause does, counting $counting', (nack) => {
    const flagged = { ...withFlags(nack), cause: 'of a later release' };
    const { settlement } = withCause({ tokens: [], settlement: flagged });
    expect(counts(settlement, true)).toBe(counts(nack, true));
    expect(flagged.uncounted === true).toBe(!counts(nack, true));
  });

  const window = { channel: 'log' as ChannelName, window: 'w', holder: 'ann' };
  const rest = { upTo: 7, end: { cause: 'disconnected' } } as const;
  const unsent = [{ fetch: 7, end: { cause: 'unsent' } }] as const;

  it.each([
    [{ fetches: [], rest }, 'release'],
    [{ fetches: unsent, rest }, 'interrupt'],
    [{ fetches: [], rest: { upTo: 7, end: { cause: 'interrupted' } } }, 'interrupt'],
    [{ fetches: unsent, rest: undefined }, []],
  ] as const)('reads the release %j of a window as %j', (settlements, released) => {
    const sent = windowRequestWithFlags({ ...window, settlements });
    expect(sent.settlements).toEqual(released);
    expect(windowRequestWithCauses(sent)).toEqual({ ...window, settlements });
  });
});
