import { expect, it } from 'vitest';
import { BodyBudget } from '../../base/body-budget.ts';
import { ManualClock } from '../../base/clock.ts';
import { BatchMemory } from './batch-memory.ts';

it('counts the growth of all batches together, and admits no new batch until it is released', () => {
  const budget = new BodyBudget(4e6, new ManualClock());
  const memory = new BatchMemory(budget);
  const first = memory.trackGrowth();
  const second = memory.trackGrowth();
  expect([first.add(6e5), second.add(3e5), second.add(3e5)]).toEqual([true, true, false]);
  expect(budget.heldBytes).toBe(1.2e6);
  expect(memory.tryReserve(1)).toBeUndefined();
  first.release();
  second.release();
  expect(budget.heldBytes).toBe(0);
});
