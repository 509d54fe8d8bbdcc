import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { exportState, importState } from '../../../src/core/recovery/portable.ts';
import type { WindowOutcome } from '../../../src/core/window-types.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { batchOf } from '../../support/core/batches.ts';
import {
  createWindow,
  deadOffsets,
  lease,
  offsetsIn,
  RULES,
  settle,
  sharingFormat,
  WINDOW,
} from '../../support/core/windows.ts';
import { assertParameters, SEED, TIME_BUDGET_MS } from './budget.ts';

const count = fc.integer({ min: 1, max: 6 });
const holder = fc.constantFrom('a', 'b');
const step = fc.oneof(
  fc.record({ append: count }),
  fc.record({ holder, maxRecords: count, isExact: fc.boolean() }),
  fc.record({
    outcomes: fc.array(fc.constantFrom<WindowOutcome>('accept', 'release', 'reject', 'interrupt'), {
      minLength: 1,
    }),
    /** It strikes between the settlement's entry and that of its dead letters. */
    trouble: fc.constantFrom('none', 'failed-write', 'crash', 'checkpoint'),
    seed: fc.nat(),
  }),
  fc.constantFrom('expire', 'crash', 'checkpoint', 'export'),
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** The state of a leased record is its holder's name. */
interface Entry {
  state: string;
  deliveries: number;
}

const isHeld = ({ state }: Entry): boolean => state.length === 1;

function endLease(entry: Entry, outcome: WindowOutcome): void {
  if (outcome === 'interrupt') entry.deliveries--;
  const isDead = outcome === 'reject' || entry.deliveries >= RULES.deliveryLimit;
  entry.state = outcome === 'accept' ? 'done' : isDead ? 'dead' : 'ready';
}

class Run {
  readonly model: Entry[] = [];
  clock = new ManualClock();
  journal!: MemoryJournal;
  broker!: OpenBroker;

  async open(image?: MemoryImage): Promise<void> {
    this.clock = new ManualClock(this.clock.now());
    this.journal = new MemoryJournal({ extentBytes: 4096, peekBytesMax: 300, ...(image && { image }) });
    this.broker = await openBroker({ clock: this.clock, log: silentLog, journal: this.journal });
    if (image === undefined) await createWindow(this.broker);
    this.broker.registerTranslator('commas', sharingFormat());
    for (const entry of this.model.filter(isHeld)) endLease(entry, 'interrupt');
  }

  async run(step: Step): Promise<void> {
    const { broker, model, clock } = this;
    if (step === 'expire') {
      clock.advance(RULES.leaseMs);
      for (const entry of model.filter(isHeld)) endLease(entry, 'release');
      await broker.flush();
    } else if (step === 'checkpoint') await broker.checkpoint();
    else if (step === 'crash') await this.open(this.journal.crash());
    else if (step === 'export') {
      const from = { clock, log: silentLog, journal: new MemoryJournal({ image: this.journal.crash() }) };
      const journal = new MemoryJournal({ extentBytes: 4096 });
      await importState({ ...from, journal }, exportState(from));
      await this.open(journal.image());
    } else if ('append' in step) {
      await broker.batches.append(batchOf(Array(step.append).fill('r').join(), WINDOW));
      model.push(...Array.from({ length: step.append }, () => ({ state: 'ready', deliveries: 0 })));
    } else if ('outcomes' in step) await this.#settle(step);
    else await this.#lease(step);
    await this.#compare();
  }

  async #lease(step: Extract<Step, { holder: string }>): Promise<void> {
    const next = this.model.findIndex(({ state }) => state === 'ready');
    const start = this.model.findIndex((entry) => entry.state === 'ready' || isHeld(entry));
    const ranges = await lease(this.broker.batches, step.holder, step);
    if (next >= 0 && next < start + RULES.sizeMax) expect(ranges[0]?.first).toBe(next);
    if (step.isExact) expect(ranges.flatMap(offsetsIn).length).toBeLessThanOrEqual(step.maxRecords);
    for (const { deliveries, ...range } of ranges)
      for (const offset of offsetsIn(range)) {
        expect(this.model[offset]).toEqual({ state: 'ready', deliveries: deliveries - 1 });
        this.model[offset] = { state: step.holder, deliveries };
      }
  }

  async #settle({ outcomes, trouble, seed }: Extract<Step, { seed: number }>): Promise<void> {
    const { model, journal, broker } = this;
    const held = model.filter(isHeld);
    const first = model.indexOf(held[seed % held.length]!);
    const name = model[first]?.state;
    if (name === undefined) return;
    const own = outcomes.filter((_, i) =>
      offsetsIn({ first, end: first + i + 1 }).every((at) => model[at]?.state === name),
    );
    expect(await settle(broker.batches, 'stranger', first, ...own)).toBe('not-held');
    await broker.flush();
    journal.faults.holdCommits = true;
    const answer = settle(broker.batches, name, first, ...own);
    own.forEach((outcome, i) => endLease(model[first + i]!, outcome));
    await nextTurn();
    journal.commit(1);
    if (trouble === 'crash') return this.open(journal.crash(seed));
    const checkpoint = trouble === 'checkpoint' ? broker.checkpoint() : undefined;
    await nextTurn();
    if (trouble === 'failed-write')
      journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
    journal.faults.holdCommits = false;
    journal.commit();
    journal.faults.failNextGroup = undefined;
    expect(await answer).toBeUndefined();
    await checkpoint;
  }

  async #compare(): Promise<void> {
    const { model, broker } = this;
    const describe = async () => (await broker.batches.describeWindow({ ...WINDOW, withRuns: true }))!;
    while ((await describe()).runs.some(({ state }) => state === 'rejected' || state === 'delivery-limit')) {
      this.clock.advance(500);
      await nextTurn();
    }
    const { start, runs, lag } = await describe();
    const states = model.map((_, offset) => {
      const run = runs.find(({ end }) => offset < end);
      return offset < start ? 'done' : (run?.lease?.holder ?? run?.state ?? 'ready');
    });
    expect(states).toEqual(model.map(({ state }) => state.replace('dead', 'done')));
    expect(lag).toBe(states.filter((state) => state !== 'done').length);
    expect(await deadOffsets(broker)).toEqual(
      model.flatMap(({ state }, offset) => (state === 'dead' ? offset : [])),
    );
  }
}

it(
  `keeps a window, and stores each dead letter once, through failed writes, crashes and exports (seed ${SEED})`,
  { timeout: TIME_BUDGET_MS * 2 },
  async () => {
    const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), async (steps) => {
      const run = new Run();
      await run.open();
      for (const one of [...steps, 'crash' as const]) await run.run(one);
    });
    await fc.assert(property, assertParameters);
  },
);

it('needs memory for its window and not for its lag, and frees it with the window or the log', async () => {
  const run = new Run();
  await run.open();
  const { broker } = run;
  await broker.batches.append(batchOf('r', { ...WINDOW, count: 1e9 }));
  await broker.batches.setWindow({ ...WINDOW, start: null });
  const before = broker.memoryBytes;
  for (const remove of [
    () => broker.batches.setWindow({ ...WINDOW, start: null }),
    () => broker.change([{ do: 'delete-log', channel: WINDOW.channel }]),
  ]) {
    await broker.batches.setWindow({ ...WINDOW, start: 0 });
    expect(await lease(broker.batches, 'a', { isExact: false })).toMatchObject([
      { end: 5_000 + RULES.sizeMax },
    ]);
    expect(broker.memoryBytes - before).toBeLessThan(2_000);
    await remove();
    expect(broker.memoryBytes).toBeLessThanOrEqual(before);
  }
});

it('refuses a window beyond the limit, until another is removed', async () => {
  const run = new Run();
  await run.open();
  const set = (window: string, start: number | null) =>
    run.broker.batches.setWindow({ ...WINDOW, window, start });
  await Promise.all(Array.from({ length: 49_999 }, (_, i) => set(String(i), 0)));
  await expect(set('more', 0)).rejects.toMatchObject({ kind: 'limit' });
  await set('0', null);
  await set('more', 0);
});
