import type { BenchOptions } from '../harness/options.js';
import type { Row } from '../harness/report.js';
import { measureDrainedMemory, measurePerfTest } from './amqp.js';
import { compareDeepQueues, measureDeepQueue } from './deep-queue.js';
import { AWS_SDK, GOOGLE_CLIENT, measureLibrary, SERVICE_BUS_SDK } from './libraries.js';
import { reasonOf } from './notes.js';
import { measureLongLog } from '../logs/long-logs.js';

export interface RealMeasure {
  readonly id: string;
  /** Left out of `--quick`. */
  readonly slow?: true;
  readonly run: (id: string, options: BenchOptions) => Promise<{ rows: Row[]; details: unknown }>;
}

/** Measurements with the clients that applications use. */
export const REAL_MEASURES: readonly RealMeasure[] = [
  { id: 'real-perftest', run: measurePerfTest },
  { id: 'real-aws-sdk', run: (id, options) => measureLibrary(id, AWS_SDK, options) },
  { id: 'real-pubsub-client', run: (id, options) => measureLibrary(id, GOOGLE_CLIENT, options) },
  {
    id: 'real-service-bus-sdk',
    slow: true,
    run: (id, options) => measureLibrary(id, SERVICE_BUS_SDK, options),
  },
  { id: 'real-drained', slow: true, run: measureDrainedMemory },
  { id: 'deep-queue', slow: true, run: measureDeepQueue },
  { id: 'deep-rabbitmq', slow: true, run: compareDeepQueues },
  { id: 'long-kafka', slow: true, run: (id, options) => measureLongLog(id, 'kafka', options) },
  { id: 'long-events', slow: true, run: (id, options) => measureLongLog(id, 'events', options) },
];

/** A failure becomes a row without a figure, so that the other measurements still run. */
export async function measureReal(
  { id, run }: RealMeasure,
  options: BenchOptions,
): Promise<{ rows: Row[]; details: unknown }> {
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
