import * as fc from 'fast-check';
import { it } from 'vitest';
import { assertParameters, inTime, SEED, TIME_BUDGET_MS } from './budget.ts';
import { PromisesRun, type PromiseStep } from './promises-run.ts';

const KINDS: Readonly<Record<PromiseStep['do'], number>> = {
  send: 14,
  append: 5,
  cold: 1,
  extend: 1,
  restart: 2,
  remake: 1,
  ackFormer: 2,
  consume: 4,
  grant: 3,
  cancel: 2,
  receive: 3,
  ack: 5,
  ackForGood: 3,
  nack: 5,
  reject: 3,
  move: 2,
  purge: 1,
  rewind: 2,
  tick: 2,
  hold: 5,
  commit: 3,
  release: 2,
  fail: 3,
  checkpoint: 2,
  crash: 2,
};

const steps = fc.array(
  fc.record({
    do: fc.oneof(
      ...Object.entries(KINDS).map(([kind, weight]) => ({
        weight,
        arbitrary: fc.constant(kind as PromiseStep['do']),
      })),
    ),
    pick: fc.nat(1000),
    count: fc.integer({ min: 1, max: 4 }),
    flag: fc.boolean(),
  }),
  { minLength: 1, maxLength: 50, size: 'max' },
);

async function check(all: readonly PromiseStep[]): Promise<void> {
  const run = new PromisesRun();
  await inTime(run.start(), 'the start');
  for (const step of all) await inTime(run.run(step), step);
  await inTime(run.finish(), 'the end');
}

it(
  `messages dispatched early keep every delivery guarantee (seed ${SEED})`,
  { timeout: TIME_BUDGET_MS * 2 },
  async () => {
    await fc.assert(fc.property(steps, check), assertParameters);
  },
);
