import { expect, it } from 'vitest';
import { BodyBudget } from '../body-budget.ts';
import { ManualClock } from '../clock.ts';
import { FAN_OUT_LIMITS, FanOutMemory, type Release } from './fan-out-memory.ts';

/** Fan-outs get 100 bytes. */
function open() {
  const clock = new ManualClock();
  const budget = new BodyBudget(100 / FAN_OUT_LIMITS.part, clock);
  const memory = new FanOutMemory(budget, clock);
  const reserve = (partBytes: number, planBytes = 0, key?: string) =>
    memory.reserve({ partBytes, planBytes, key });
  return { clock, budget, memory, reserve };
}

it('gives the memory to fan-outs in turn, and charges the running and the waiting ones', async () => {
  const { budget, reserve } = open();
  const first = reserve(500) as Release;
  const second = reserve(50, 10);
  const third = reserve(50, 10);
  expect(budget.heldBytes).toBe(520);
  first();
  expect(budget.heldBytes).toBe(70);
  (await second)!();
  (await third)!();
  expect(budget.heldBytes).toBe(0);
});

it('runs fan-outs with the same key one at a time, without holding up the others', async () => {
  const { budget, reserve } = open();
  const first = reserve(1, 0, 'a') as Release;
  const second = reserve(10, 0, 'a');
  expect(await reserve(20, 0, 'b')).toBeTypeOf('function');
  expect(budget.heldBytes).toBe(21);
  first();
  expect(await second).toBeTypeOf('function');
});

it('refuses a fan-out when too much waits, when it has waited too long, and at a stop', async () => {
  const { clock, budget, memory, reserve } = open();
  void reserve(100);
  const waiting = reserve(1, 100);
  expect(reserve(1, 1)).toBeUndefined();
  clock.advance(FAN_OUT_LIMITS.waitMs);
  expect(await waiting).toBeUndefined();
  const last = reserve(1, 1);
  memory.stop();
  expect([await last, budget.heldBytes]).toEqual([undefined, 100]);
});
