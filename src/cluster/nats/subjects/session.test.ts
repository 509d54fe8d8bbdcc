import type { LookupAddress } from 'node:dns';
import { expect, it, vi } from 'vitest';
import { lookupFrom } from './session.js';

vi.mock('node:dns', () => ({
  lookup: (_name: string, _options: object, done: (error: null, all: LookupAddress[]) => void) =>
    done(
      null,
      ['192.0.2.1', '192.0.2.2'].map((address) => ({ address, family: 4 })),
    ),
}));

it('each attempt begins with the next address of a name', () => {
  const firsts: unknown[] = [];
  for (const attempt of [0, 1, 2])
    lookupFrom(attempt)('nats', {}, (_, all) => firsts.push((all as LookupAddress[])[0]?.address));
  expect(firsts).toEqual(['192.0.2.1', '192.0.2.2', '192.0.2.1']);
});
