import type { BenchOptions } from '../harness/options.ts';
import { reasonOf, type Measurement } from '../harness/report.ts';
import { measureDrainedMemory, measurePerfTest, measureUnpinned } from './amqp.ts';
import { compareDeepQueues, measureDeepQueue } from './deep-queue.ts';
import { measureLongLog } from '../logs/long-logs.ts';

export interface RealMeasure {
  readonly id: string;
  /** Left out of `--quick`. */
  readonly slow?: true;
  readonly run: (id: string, options: BenchOptions) => Promise<Measurement>;
}

/** Measurements with PerfTest, and of large stores. */
export const REAL_MEASURES: readonly RealMeasure[] = [
  { id: 'real-perftest', run: measurePerfTest },
  { id: 'real-unpinned', slow: true, run: measureUnpinned },
  { id: 'real-drained', slow: true, run: measureDrainedMemory },
  { id: 'deep-queue', slow: true, run: measureDeepQueue },
  { id: 'deep-rabbitmq', slow: true, run: compareDeepQueues },
  { id: 'long-kafka', slow: true, run: (id, options) => measureLongLog(id, 'kafka', options) },
  { id: 'long-events', slow: true, run: (id, options) => measureLongLog(id, 'events', options) },
];

/** A failure becomes a row without a figure, so that the other measurements still run. */
export async function measureReal({ id, run }: RealMeasure, options: BenchOptions): Promise<Measurement> {
  try {
    return await run(id, options);
  } catch (error) {
    const note = `FAILED: ${reasonOf(error)}`;
    return {
      rows: [{ id, measure: id, unit: '', ours: undefined, against: '', other: undefined, note }],
      details: note,
    };
  }
}
