import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { rehearseStart } from '../../../src/app/serving/rehearsal.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { NO_DEFINITIONS } from '../../../src/core/recovery/definitions.ts';
import { GOOD, useSurroundings } from '../../support/broker/bad-configurations.ts';

const around = useSurroundings();

// It must be the first to load the protocols' code, because a module can keep what was on the stack at its import.
it('a rehearsal leaves nothing of its scratch broker in memory', { timeout: 120_000 }, async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const rehearse = async (): Promise<WeakRef<object>> => {
    const entry = { kind: 'test.marker', key: 'one', version: 1, value: {} };
    const definitions = { ...NO_DEFINITIONS, records: [entry] };
    const parts = { config: around.configOf(GOOD), clock: new SystemClock(), hasSurvivors: false };
    expect((await rehearseStart({ ...parts, definitions })).refusals).toEqual([]);
    return new WeakRef(entry);
  };
  const entry = await rehearse();
  const isCollected = (): boolean => {
    // `deferred` keeps its latest promise until the next call, which a real start makes at once.
    Promise.withResolvers();
    collect();
    return entry.deref() === undefined;
  };
  await expect.poll(isCollected).toBe(true);
});
