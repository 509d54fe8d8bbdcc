// `npm run test:upgrade [-- --from FOLDER|COMMIT] [--partitions 1,16] [--between-sends-ms 400] [--short]`: upgrades a cluster under load from the
// current release, or from another one, to this checkout. Each number of partitions counts as one test.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { upgrade } from '../test/cluster-faults/hosts/upgrade.ts';
import { clusterMissing } from '../test/support/deployments/cluster.ts';
import { LATE_OPTIMIZATION } from '../test/support/harness/optimizer.ts';
import { buildRelease, RELEASE } from './build-release.ts';
import { report, skipSuite, type Counts } from './counts.ts';
import { buildForTests } from './vitest.ts';

function refuse(message: string): never {
  console.error(message);
  process.exit(1);
}

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: RELEASE },
    partitions: { type: 'string', default: '1,16' },
    short: { type: 'boolean', default: false },
    'between-sends-ms': { type: 'string', default: '1500' },
  },
});
const partitionCounts = values.partitions.split(',').map(Number);
const betweenSendsMs = Number(values['between-sends-ms']);
if (!partitionCounts.every((count) => Number.isInteger(count) && count > 0))
  refuse('--partitions must be a list of positive whole numbers, such as 1,16');
if (!(betweenSendsMs >= 0)) refuse('--between-sends-ms must be a number that is not negative');
if (clusterMissing !== undefined) skipSuite(clusterMissing);

const folder =
  (/^[\da-f]{7,40}$/.test(values.from) && !existsSync(values.from)
    ? buildRelease(values.from)
    : values.from) ??
  skipSuite(
    `the git history lacks the release ${values.from}. Fetch the whole history, or pass --from FOLDER`,
  );
const release = resolve(folder, 'dist/app/main.js');
if (!existsSync(release)) refuse(`${folder} is not a built release: it has no dist/app/main.js`);
buildForTests();
// The nodes inherit these.
process.execArgv.push(...LATE_OPTIMIZATION);

// The servers and nodes are killed by `exit` handlers, which a signal would skip.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const counts: Counts = { passed: 0, failed: 0, skipped: 0 };
for (const partitions of partitionCounts) {
  try {
    await upgrade(release, partitions, betweenSendsMs, values.short);
    counts.passed += 1;
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    counts.failed += 1;
  }
}
report([counts]);
