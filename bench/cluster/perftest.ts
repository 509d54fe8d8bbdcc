import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BODY_BYTES } from '../client/body.js';
import type { BenchOptions } from '../harness/options.js';
import { workFolder } from '../harness/paths.js';
import type { Row } from '../harness/report.js';
import { wanted } from '../harness/wires.js';
import { microsPerMessage, usageNote } from '../real/notes.js';
import {
  figuresOf,
  perfTestClassPath,
  runPerfTest,
  type PerfTestFigures,
  type Nodes,
} from '../real/perftest.js';
import { rabbitmq, withRabbitmqCluster } from '../server/rabbitmq.js';
import { withCluster } from './nodes.js';

const NODES = 3;
const QUEUES = 6;
/** The JVM and three nodes compile their code on the cores that also run the load. */
const WARM_UP_SECONDS = 25;

/** More than any commit holds. PerfTest's own bodies are zeros, which Polymq would compress to nothing. */
const BODIES = 4096;

const FLAGS = [
  ['--queue-pattern', 'perftest-%d', '--queue-pattern-from', '1', '--queue-pattern-to', String(QUEUES)],
  ['--producers', String(QUEUES), '--consumers', String(QUEUES)],
  ['--quorum-queue', '--leader-locator', 'balanced', '--confirm', '1000', '--qos', '1000'],
].flat();

/** Both clusters get the same command, and PerfTest chooses the node of each connection. */
export async function measureClusterPerfTest(id: string, options: BenchOptions) {
  perfTestClassPath();
  const seconds = WARM_UP_SECONDS + Math.ceil(options.seconds * options.runs);
  const measure = (nodes: Nodes): Promise<PerfTestFigures> => runWithRandomBodies(nodes, seconds);
  const ours = await withCluster({ leaders: NODES }, (cluster) =>
    measure({ ports: cluster.ports('amqp'), pids: [...cluster.nodePids, ...cluster.nats.pids] }),
  );
  const theirs = wanted(rabbitmq, options) ? await withRabbitmqCluster(NODES, measure) : undefined;
  const rowOf = (
    title: string,
    unit: string,
    figure: keyof PerfTestFigures,
    target?: Row['target'],
  ): Row => ({
    id,
    measure: `PerfTest on three nodes, six replicated queues, ${title}`,
    unit,
    ours: ours[figure],
    against: theirs ? rabbitmq.name : '',
    other: theirs?.[figure],
    target: theirs && target,
    note: `polymq with NATS: ${usageNote(ours)}${theirs ? `; rabbitmq: ${usageNote(theirs)}` : ''}`,
  });
  const rows = [
    {
      ...rowOf('rate', 'msg/s', 'perSecond', { kind: 'at-least', value: 2 }),
      cpuMicros: { ours: microsPerMessage(ours), other: theirs && microsPerMessage(theirs) },
    },
    rowOf('p99 latency', 'ms', 'p99Ms', { kind: 'at-most', value: 1 }),
    rowOf('peak memory', 'MiB', 'peakMiB'),
  ];
  return { rows, details: { ours, theirs } };
}

async function runWithRandomBodies(nodes: Nodes, seconds: number): Promise<PerfTestFigures> {
  const folder = workFolder('bodies');
  try {
    const files = Array.from({ length: BODIES }, (_, at) => String(at));
    for (const file of files) writeFileSync(join(folder, file), randomBytes(BODY_BYTES));
    return figuresOf(
      await runPerfTest(nodes, [...FLAGS, '--body', files.join()], seconds, folder),
      WARM_UP_SECONDS,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
