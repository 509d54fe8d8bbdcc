import { setTimeout as sleep } from 'node:timers/promises';
import { ClientProcess } from '../harness/client-process.ts';
import { residentMiB } from '../harness/cpu.ts';
import type { BenchOptions } from '../harness/options.ts';
import { withoutPinning } from '../harness/process.ts';
import type { Measurement, Row } from '../harness/report.ts';
import { polymq } from '../server/polymq.ts';
import { rabbitmq } from '../server/rabbitmq.ts';
import { comparePerfTest, deleteQueues, perfTestProcess, runPerfTest, type Scenario } from './perftest.ts';

const EQUAL_RATE = 5000;
const BACKLOG_MESSAGES = 300_000;
const REST_SECONDS = 60;
const DRAINED_MIB_MAX = 150;

const QUEUE = 'perftest';
const NAMED_QUEUE = ['--queue', QUEUE, '--auto-delete', 'false'];
const DURABLE = ['--flag', 'persistent', '--confirm', '1000', '--qos', '1000'];

/** A RabbitMQ that `--quick` has shared with earlier measurements would show their memory. */
const SERVERS = [polymq, { ...rabbitmq, isSlowToStart: false }] as const;
const FULL_SPEED: Scenario['figures'] = [['rate', 3], ['p50', 0.5], ['p99', 0.5], ['memory']];

const MAIN_SCENARIO: Scenario = {
  title: 'PerfTest durable',
  flags: [...DURABLE, ...NAMED_QUEUE],
  queues: [QUEUE],
  figures: FULL_SPEED,
};

const OTHER_SCENARIOS: readonly Scenario[] = [
  {
    title: `PerfTest at ${EQUAL_RATE.toLocaleString('en-US')} msg/s`,
    flags: ['--rate', String(EQUAL_RATE)],
    rate: EQUAL_RATE,
    figures: [['memory', 1]],
  },
  // Transient messages, no confirms, an acknowledgement for each message, and no prefetch limit.
  { title: 'PerfTest defaults', flags: [], figures: FULL_SPEED },
  // PerfTest's own default size.
  { title: 'PerfTest defaults, 12 bytes', flags: ['--size', '12'], figures: FULL_SPEED },
  { title: 'PerfTest auto-ack', flags: ['--autoack'], figures: FULL_SPEED },
];

/** Compares Polymq with RabbitMQ under PerfTest. Each scenario has new servers, because earlier loads would raise their memory. */
export async function measurePerfTest(id: string, options: BenchOptions): Promise<Measurement> {
  const all: Measurement[] = [];
  for (const scenario of [MAIN_SCENARIO, ...(options.headline || options.quick ? [] : OTHER_SCENARIOS)])
    all.push(await comparePerfTest(id, scenario, SERVERS, options));
  return { rows: all.flatMap(({ rows }) => rows), details: all.map(({ details }) => details) };
}

/** RabbitMQ can use several cores, and Polymq cannot. */
export function measureUnpinned(id: string, options: BenchOptions): Promise<Measurement> {
  const scenario: Scenario = {
    ...MAIN_SCENARIO,
    title: 'PerfTest durable on all cores',
    figures: [['rate']],
  };
  return withoutPinning(() => comparePerfTest(id, scenario, SERVERS, options));
}

/** Polymq's memory a minute after PerfTest has built and drained a transient and then a persistent backlog. */
export async function measureDrainedMemory(id: string) {
  const jvm = perfTestProcess();
  const server = await polymq.start();
  const client = new ClientProcess(jvm);
  try {
    let peakMiB = 0;
    for (const kind of [[], DURABLE]) {
      // PerfTest ends only when it has sent, or received, this many messages.
      const fill = ['--consumers', '0', '--pmessages', String(BACKLOG_MESSAGES)];
      const drain = ['--producers', '0', '--cmessages', String(BACKLOG_MESSAGES)];
      for (const step of [fill, drain])
        peakMiB = Math.max(
          peakMiB,
          (await runPerfTest(client, server, [...kind, ...NAMED_QUEUE, ...step])).peakMiB,
        );
      // The next run declares the queue with another durability.
      if (kind !== DURABLE) await deleteQueues(server, [QUEUE]);
    }
    const mebibytesBySecond: number[] = [];
    while (mebibytesBySecond.length < REST_SECONDS) {
      await sleep(1000);
      mebibytesBySecond.push(residentMiB(server.pid));
    }
    const ours = mebibytesBySecond.at(-1);
    if (ours === 0) throw new Error('Polymq exited after the backlog was drained');
    const row: Row = {
      id,
      measure: 'Memory a minute after a backlog is drained',
      unit: 'MiB',
      ours,
      against: '',
      other: undefined,
      target: { kind: 'at-most', value: DRAINED_MIB_MAX },
      note: `${peakMiB.toFixed(0)} MiB at the peak, with ${BACKLOG_MESSAGES} messages waiting`,
    };
    return { rows: [row], details: { peakMiB, mebibytesBySecond } };
  } finally {
    await client.stop();
    await server.stop();
  }
}
