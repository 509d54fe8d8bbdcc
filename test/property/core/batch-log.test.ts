import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { BatchKind, StoredBatch } from '../../../src/core/batch-types.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { exportState, importState } from '../../../src/core/recovery/portable.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import {
  BATCH_LOG as channel,
  batchOf,
  COMMAS,
  committedRecords,
  createBatchLog,
  readAll,
} from '../../support/core/batches.ts';
import { assertParameters, SEED, TIME_BUDGET_MS } from './budget.ts';
import { indexVariants } from '../../support/core/tiny-pages.ts';
import type { CoreLimits } from '../../../src/core/core-context.ts';

const producer = fc.integer({ min: 0, max: 2 });
const write = fc.oneof(
  fc.record({
    kind: fc.constantFrom('records', 'transactional', 'commit', 'abort'),
    producer,
    count: fc.integer({ min: 1, max: 3 }),
  }),
  fc.constant({ kind: 'message' as const, producer: 0, count: 1 }),
);
const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom('write', 'write', 'write', 'fail', 'write-and-checkpoint'),
      writes: fc.array(write, { minLength: 1, maxLength: 5 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constantFrom('compact', 'compact-and-checkpoint'),
      every: fc.integer({ min: 1, max: 3 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('trim'), share: fc.double({ min: 0, max: 1, noNaN: true }) }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constantFrom('crash', 'checkpoint', 'export') }) },
);
type Write = typeof write extends fc.Arbitrary<infer T> ? T : never;
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** What the log must hold. A record's text has padding, so that a few of them fill an extent. */
class Model {
  records: { offset: number; text: string; openBy?: number | undefined }[] = [];
  open = new Map<number, number>();
  sequences = [0, 0, 0];
  start = 0;
  end = 0;

  get stable(): number {
    return Math.max(this.start, Math.min(this.end, ...this.open.values()));
  }

  copy(): Model {
    return Object.assign(new Model(), structuredClone(Object.fromEntries(Object.entries(this))));
  }

  write(broker: OpenBroker, { kind: wanted, producer: id, count }: Write): Promise<unknown> {
    const offset = this.end;
    if (wanted === 'commit' || wanted === 'abort') {
      this.end++;
      this.open.delete(id);
      this.records = this.records.flatMap((one) =>
        one.openBy !== id ? one : wanted === 'commit' ? { ...one, openBy: undefined } : [],
      );
      return broker.batches.append(batchOf('', { kind: wanted, producerId: id }));
    }
    const kind: BatchKind | 'message' = wanted === 'records' && this.open.has(id) ? 'transactional' : wanted;
    const texts = Array.from({ length: count }, (_, i) => `r${offset + i}`.padEnd(150, '.'));
    const openBy = kind === 'transactional' ? id : undefined;
    this.records.push(...texts.map((text, i) => ({ offset: offset + i, text, openBy })));
    this.end += count;
    if (kind === 'message') return broker.append([{ channel, body: Buffer.from(texts.join()) }]);
    if (openBy !== undefined && !this.open.has(id)) this.open.set(id, offset);
    const firstSequence = this.sequences[id]!;
    this.sequences[id] = firstSequence + count;
    return broker.batches
      .append(batchOf(texts.join(), { kind, producerId: id, firstSequence, maxTime: (offset * 7) % 23 }))
      .then((outcome) => expect(outcome).toMatchObject({ outcome: 'stored', offset }));
  }
}

const lastOffsetOf = ({ offset, count }: StoredBatch): number => offset + count - 1;

class Run {
  readonly parts = { clock: new ManualClock(), log: silentLog };
  model = new Model();
  journal!: MemoryJournal;
  broker!: OpenBroker;
  readonly #limits: Partial<CoreLimits>;

  constructor(limits: Partial<CoreLimits>) {
    this.#limits = limits;
  }

  async open(image?: MemoryImage): Promise<void> {
    this.journal = new MemoryJournal({ extentBytes: 4096, peekBytesMax: 1000, ...(image && { image }) });
    this.broker = await openBroker({ ...this.parts, journal: this.journal, limits: this.#limits });
    this.broker.registerTranslator('commas', COMMAS);
  }

  async run(step: Step): Promise<void> {
    const { broker, model } = this;
    if ('writes' in step) await this.#write(step.do, step.writes);
    else if ('every' in step)
      await Promise.all([this.#compact(step.every), step.do === 'compact' || broker.checkpoint()]);
    else if ('share' in step) {
      model.start = Math.max(model.start, Math.floor(model.end * step.share));
      await broker.batches.trim({ channel, before: model.start });
    } else if (step.do === 'checkpoint') await broker.checkpoint();
    else if (step.do === 'crash') await this.open(this.journal.crash());
    else {
      const [from, to] = [
        new MemoryJournal({ image: this.journal.crash() }),
        new MemoryJournal({ extentBytes: 4096 }),
      ];
      await importState({ ...this.parts, journal: to }, exportState({ ...this.parts, journal: from }));
      await this.open(to.image());
    }
    await this.#compare();
  }

  async #write(how: string, writes: readonly Write[]): Promise<void> {
    const model = how === 'fail' ? this.model.copy() : this.model;
    if (how === 'fail') {
      await this.broker.flush();
      this.journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
    }
    const pending = writes.map((one) => model.write(this.broker, one));
    if (how === 'fail')
      for (const { status } of await Promise.allSettled(pending)) expect(status).toBe('rejected');
    else await Promise.all([...pending, how === 'write' || this.broker.checkpoint()]);
  }

  /** Removes every record whose offset is a multiple of `every`. */
  async #compact(every: number): Promise<void> {
    const { model, broker } = this;
    const { logId, batches } = await readAll(broker, model.start, true);
    const edited = batches
      .filter(({ kind }) => kind !== 'commit' && kind !== 'abort')
      .map((batch) => {
        const texts = Buffer.from(batch.body).toString().split(',');
        return { batch, texts: texts.map((text, i) => ((batch.offset + i) % every === 0 ? '' : text)) };
      });
    const isEmpty = ({ texts }: { texts: string[] }): boolean => texts.join('') === '';
    const markers = every === 1 ? batches.filter(({ kind }) => kind === 'abort') : [];
    await broker.batches.rewrite({
      channel,
      logId,
      remove: [...edited.filter(isEmpty).map(({ batch }) => batch), ...markers].map(lastOffsetOf),
      replace: edited
        .filter((one) => !isEmpty(one) && one.batch.message === undefined)
        .map(({ batch, texts }) => ({ ...batch, body: Buffer.from(texts.join()) })),
    });
    model.records = model.records.filter(({ offset }) => offset >= model.stable || offset % every !== 0);
  }

  async #compare(): Promise<void> {
    const { start, stable, end, records } = this.model;
    expect((await this.broker.batches.describe({ channel })).offsets).toEqual({ start, stable, end });
    const visible = records.filter(({ offset }) => offset >= start && offset < stable);
    expect(await committedRecords(this.broker)).toEqual(
      visible.map(({ offset, text }) => `${offset}:${text}`),
    );
    expect(this.broker.stats().liveBytes).toBe(this.broker.logStats(channel)?.bytes);
    const { batches } = await readAll(this.broker, start);
    const from = { channel, offset: start };
    const { bytes } = await this.broker.batches.measure({ ...from, committedOnly: false });
    expect(bytes).toBe(this.broker.logStats(channel)?.bytes);
    for (const time of [end % 23, 'latest'] as const) {
      const wanted = time === 'latest' ? Math.max(...batches.map(({ maxTime }) => maxTime)) : time;
      const batch = batches.find(({ maxTime }) => maxTime >= wanted);
      expect(await this.broker.batches.findTime({ ...from, time })).toBe(batch && lastOffsetOf(batch));
    }
  }
}

describe(`batch logs against their model (seed ${SEED})`, () => {
  it.each(indexVariants())(
    'keeps offsets, producers and transactions through failed writes, rewrites, crashes and exports, with the index %s',
    { timeout: TIME_BUDGET_MS * 2 },
    async (_name, limits) => {
      const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
        const run = new Run(limits);
        await run.open();
        await createBatchLog(run.broker);
        for (const one of [...steps, { do: 'crash' } as const]) await run.run(one);
      });
      await fc.assert(property, assertParameters);
    },
  );
});
