import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { channelName } from '../../core/channel-name.ts';
import { Catalog } from '../catalog/catalog.ts';
import { BRIEF_WAIT_MS } from '../held-calls.ts';
import { AdmissionGate } from './admission-gate.ts';

const channels = (names: string[]) => names.map((name) => ({ channel: channelName(name) }));

/** The controller's gate, with a deletion hold on these names. */
function gateHolding(...names: string[]) {
  const held = new Set(names);
  const clock = new ManualClock();
  const access = {
    isCurrent: true,
    isController: true,
    catalog: new Catalog(silentLog),
    caughtUp: () => Promise.resolve(),
  };
  const heldNames = {
    get isEmpty() {
      return held.size === 0;
    },
    ended: (name: string) => (held.has(name) ? Promise.resolve() : undefined),
  };
  const gate = new AdmissionGate({
    waitMs: BRIEF_WAIT_MS,
    partition: 0,
    access,
    heldNames,
    reconciler: undefined,
    clock,
  });
  const outcomes: string[] = [];
  return {
    clock,
    send(id: string, queues: string[], logs: string[] = []): void {
      gate
        .pass({ kind: 'queue', of: channels(queues), events: channels(logs) }, async () => outcomes.push(id))
        .catch(() => outcomes.push(`${id} rejected`));
    },
    async endHold(): Promise<string[]> {
      await nextTurn();
      held.clear();
      gate.onHoldEnded();
      return outcomes;
    },
  };
}

describe('the admission gate under a deletion hold', () => {
  it("keeps the order of a log's events when one is in a held batch", async () => {
    const gate = gateHolding('held');
    gate.send('first', ['held'], ['log']);
    gate.send('second', [], ['log']);
    gate.send('unrelated', [], ['other']);
    expect(await gate.endHold()).toEqual(['unrelated', 'first', 'second']);
  });

  it('rejects the calls behind one that times out, so that none overtakes its retry', async () => {
    const gate = gateHolding('held');
    gate.send('first', ['held']);
    gate.clock.advance(BRIEF_WAIT_MS - 1);
    gate.send('second', ['held', 'free']);
    gate.send('third', ['free']);
    gate.clock.advance(1);
    gate.send('retry', ['held']);
    expect(await gate.endHold()).toEqual(['first rejected', 'second rejected', 'third rejected', 'retry']);
    expect(gate.clock.pending).toBe(0);
  });
});
