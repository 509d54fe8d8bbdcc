// `npm run test:cluster`: the suites with clients against a cluster on three NATS servers. Every connection comes to the node that
// leads no partition (`test/support/cluster/test-cluster.ts`), or with `--balanced` through a load balancer. `--partitions=N` sets their number.
// Other arguments go to vitest.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { TestCluster } from '../test/support/cluster/test-cluster.js';
import { natsMissing, startNats } from '../test/support/cluster/nats-server.js';

const root = join(import.meta.dirname, '..');
const DEFAULT_PATHS = ['test/interop', 'test/cross', 'test/system/clients'];

if (natsMissing !== undefined) {
  console.log(`skipped: ${natsMissing}`);
  process.exit(0);
}
const nats = await startNats({ servers: 3 });
const args = process.argv.slice(2);
const partitions = args.find((arg) => arg.startsWith('--partitions='))?.split('=')[1];
const cluster: TestCluster = {
  url: nats.url,
  balanced: args.includes('--balanced'),
  partitions: partitions === undefined ? undefined : Number(partitions),
};
const given = args.filter((arg) => !/^--(balanced$|partitions=)/.test(arg));
// Not synchronously: NATS stands still when nobody reads its log.
const run = spawn(
  process.execPath,
  [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...(given.length > 0 ? given : DEFAULT_PATHS)],
  {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, POLYMQ_TEST_CLUSTER: JSON.stringify(cluster) },
  },
);
const [code] = (await once(run, 'exit')) as [number | null];
await nats.stop();
process.exit(code ?? 1);
