import { describe, expect, it } from 'vitest';
import { Slice } from '../../../base/slices.ts';
import { nextTurn } from '../../../base/turn.ts';
import { ProduceGate } from './produce-gate.ts';
import { quietTurns } from '../../../../test/support/harness/turns.ts';

function rig() {
  const gate = new ProduceGate(new Slice());
  const started: string[] = [];
  const registry: { lag?: Promise<void> | undefined } = {};
  const send = (name: string, stored?: Promise<void>): Promise<string> =>
    gate.pass(
      () => registry.lag,
      async () => {
        started.push(name);
        if (stored !== undefined) gate.holdFor(stored);
        return name;
      },
    );
  return { started, registry, send };
}

describe('the gate for Produce requests', () => {
  it('starts requests in their own tick while nothing holds them', () => {
    const { started, send } = rig();
    void send('a');
    void send('b');
    expect(started).toEqual(['a', 'b']);
  });

  it('lets no request overtake those that wait for the registry, and then opens again', async () => {
    const { started, registry, send } = rig();
    const caughtUp = Promise.withResolvers<undefined>();
    registry.lag = caughtUp.promise;
    const held = [send('a'), send('b')];
    await nextTurn();
    expect(started).toEqual([]);
    registry.lag = undefined;
    caughtUp.resolve(undefined);
    expect(await Promise.all([...held, send('c')])).toEqual(['a', 'b', 'c']);
    void send('d');
    expect(started).toEqual(['a', 'b', 'c', 'd']);
  });

  it('holds requests for a first batch that has itself been held', async () => {
    const { started, send } = rig();
    const [first, second] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    const all = [send('a', first.promise), send('b', second.promise), send('c')];
    first.resolve(undefined);
    await all[1];
    await quietTurns(3);
    expect(started).toEqual(['a', 'b']);
    second.resolve(undefined);
    await Promise.all(all);
    expect(started).toEqual(['a', 'b', 'c']);
  });

  it('starts nothing more once a first batch has failed', async () => {
    const { started, send } = rig();
    await send('a', Promise.reject(new Error('not stored')));
    await expect(send('b')).rejects.toThrow('not stored');
    await expect(send('c')).rejects.toThrow('not stored');
    expect(started).toEqual(['a']);
  });
});
