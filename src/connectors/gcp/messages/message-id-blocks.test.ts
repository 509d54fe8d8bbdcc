import { expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { SeededIds } from '../../../base/ids.ts';
import { BrokerError } from '../../../core/errors.ts';
import { versionConflict } from '../../../core/registry/conflicts.ts';
import type { Change, RegistryEntry, RegistryView } from '../../../core/registry/types.ts';
import { MessageIdBlocks } from './message-id-blocks.ts';
import { MessageIds } from './message-ids.ts';

/** A registry with one entry, whose changes are asynchronous. */
class Store {
  isDown = false;
  #entry: RegistryEntry | undefined;
  readonly registry = { get: () => this.#entry } as unknown as RegistryView;

  async change([change]: readonly Change[]): Promise<readonly number[]> {
    await Promise.resolve();
    if (this.isDown || change?.do !== 'put') throw new BrokerError('unavailable', 'no controller');
    const version = this.#entry?.version ?? 0;
    if (change.expected !== version) throw versionConflict(change, version, change.expected ?? 0);
    this.#entry = { ...change, version: version + 1 };
    return [version + 1];
  }
}

it('nodes that mint in the same millisecond get distinct, rising ids above those of a single node', async () => {
  const clock = new ManualClock();
  const before = new MessageIds(clock, new SeededIds(1)).next();
  const store = new Store();
  const minted = await Promise.all(
    Array.from({ length: 12 }, async () => {
      const ids = new MessageIdBlocks(store, clock, 10);
      const own: string[] = [];
      for (let i = 0; i < 35; i++) {
        await ids.ready(1);
        own.push(ids.next());
      }
      return own;
    }),
  );
  expect(new Set(minted.flat()).size).toBe(12 * 35);
  expect(minted.flat().filter((id) => !/^\d{17}$/.test(id) || id <= before)).toEqual([]);
  for (const own of minted) expect([...own].sort()).toEqual(own);
});

it('without the controller, a node uses up its block and has no ids until the controller returns', async () => {
  const store = new Store();
  const ids = new MessageIdBlocks(store, new ManualClock(), 4);
  await ids.ready(1);
  store.isDown = true;
  for (let i = 0; i < 4; i++) ids.next();
  expect(() => ids.next()).toThrow('has not reserved message IDs');
  await expect(ids.ready(1)).rejects.toMatchObject({ kind: 'unavailable' });
  store.isDown = false;
  await ids.ready(1);
  expect(ids.next()).toMatch(/^\d{17}$/);
});
