import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BODY_BYTES } from '../client/body.ts';
import type { BenchOptions } from '../harness/options.ts';
import { workFolder } from '../harness/paths.ts';
import type { Measurement } from '../harness/report.ts';
import { comparePerfTest, type Scenario } from '../real/perftest.ts';
import { threeHosts } from '../server/cluster.ts';
import { rabbitmqCluster } from '../server/rabbitmq.ts';

const QUEUES = 6;
/** More than any commit holds. PerfTest's own bodies are zeros, which Polymq would compress to nothing. */
const BODY_FILES = Array.from({ length: 4096 }, (_, at) => String(at));

const SCENARIO: Scenario = {
  title: 'Three hosts, PerfTest, six queues',
  flags: [
    ['--queue-pattern', 'perftest-%d', '--queue-pattern-from', '1', '--queue-pattern-to', String(QUEUES)],
    ['--producers', String(QUEUES), '--consumers', String(QUEUES)],
    ['--quorum-queue', '--leader-locator', 'balanced', '--confirm', '1000', '--qos', '1000'],
    ['--body', BODY_FILES.join()],
  ].flat(),
  queues: Array.from({ length: QUEUES }, (_, at) => `perftest-${at + 1}`),
  figures: [
    ['rate', 2.5],
    ['p99', 1],
    ['memory', 1.7],
  ],
};

/** Both clusters get the same command, and PerfTest chooses the node of each connection. */
export async function measureClusterPerfTest(id: string, options: BenchOptions): Promise<Measurement> {
  const cwd = workFolder('bodies');
  try {
    for (const file of BODY_FILES) writeFileSync(join(cwd, file), randomBytes(BODY_BYTES));
    return await comparePerfTest(id, { ...SCENARIO, cwd }, [threeHosts, rabbitmqCluster], options);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
