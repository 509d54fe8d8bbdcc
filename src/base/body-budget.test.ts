import { describe, expect, it } from 'vitest';
import { ManualClock } from './clock.ts';
import { BodyBudget, BUDGET_LIMITS, type BodyClaim } from './body-budget.ts';

const MIB = 1024 * 1024;
const { slowMs, stalledMs, sweepMs } = BUDGET_LIMITS;

function rig(limitBytes = 16 * MIB) {
  const clock = new ManualClock();
  const budget = new BodyBudget(limitBytes, clock);
  const events: string[] = [];
  const sender = (name: string, isPaused = false): BodyClaim =>
    budget.claim({ isPaused, evict: () => events.push(`evict ${name}`) });
  const waiter = (name: string): BodyClaim =>
    budget.claim({
      isPaused: true,
      evict: () => events.push(`evict ${name}`),
      resume: () => events.push(`resume ${name}`),
    });
  return { clock, budget, events, sender, waiter };
}

describe('the budget for request bodies', () => {
  it('refuses the body that does not fit and frees what it held', () => {
    const { budget, sender } = rig();
    const [a, b] = [sender('a'), sender('b')];
    expect([a.hold(8 * MIB), b.hold(4 * MIB), b.hold(7 * MIB)]).toEqual([true, true, false]);
    expect(budget.heldBytes).toBe(a.bytes);
    a.release();
    a.release();
    expect(budget.heldBytes).toBe(0);
  });

  it('lets one body exceed the limit, and still has room for small ones', () => {
    const { sender } = rig();
    expect(sender('huge').hold(100 * MIB)).toBe(true);
    expect(sender('large').hold(2 * MIB)).toBe(false);
    expect(sender('small').hold(MIB)).toBe(true);
  });

  it('fills up with very many tiny bodies, and soon drops them for a new one', () => {
    const { clock, events, sender } = rig();
    let accepted = 0;
    while (sender('tiny').hold(1)) accepted++;
    expect(accepted).toBe(Math.floor((16 * MIB) / (BUDGET_LIMITS.overheadBytes + 1)));
    clock.advance(BUDGET_LIMITS.floodSlowMs);
    expect(sender('new').hold(100_000)).toBe(true);
    expect(events).toHaveLength(accepted);
  });

  it('drops a trickling body when another needs its room, but not one that makes progress', () => {
    const { clock, events, sender } = rig();
    const [trickle, steady] = [sender('trickle'), sender('steady')];
    for (let second = 0; second <= slowMs / 1000; second++) {
      trickle.hold(10 * MIB + second * 10_000);
      steady.hold(2 * MIB + second * 100_000);
      clock.advance(1000);
    }
    expect(events).toEqual([]);
    expect(sender('new').hold(5 * MIB)).toBe(true);
    expect(events).toEqual(['evict trickle']);
  });

  it('drops a stalled body in time unless the broker itself paused it, and then keeps no timer', () => {
    const { clock, budget, events, sender } = rig();
    const paused = sender('paused', true);
    sender('stalled').hold(100);
    paused.hold(100);
    clock.advance(3 * stalledMs);
    expect(events).toEqual(['evict stalled']);
    paused.release();
    clock.advance(sweepMs);
    expect([budget.heldBytes, clock.pending]).toEqual([0, 0]);
  });

  it('resumes waiting senders when there is room, and lets one finish when all would wait', () => {
    const { clock, events, waiter } = rig();
    const [a, b] = [waiter('a'), waiter('b')];
    expect([a.holdOrWait(7 * MIB), b.holdOrWait(8 * MIB), a.holdOrWait(50 * MIB)]).toEqual([
      true,
      false,
      true,
    ]);
    clock.advance(2 * stalledMs);
    expect(events).toEqual([]);
    a.release();
    expect(events).toEqual(['resume b']);
  });
});
