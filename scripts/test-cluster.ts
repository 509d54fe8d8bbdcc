// `npm run test:cluster [--short|--sample] [--balanced] [--partitions=N] [filters]`: runs the client tests against three nodes on three NATS servers.
// Every connection goes to the node that leads no partition, or with `--balanced` through a load balancer
// (test/support/cluster/test-cluster.ts). `--short` and `--sample` run a selection in both ways. Other arguments go to vitest.
import { natsMissing, startNats } from '../test/support/cluster/nats-server.ts';
import type { TestCluster } from '../test/support/cluster/test-cluster.ts';
import { SAMPLE_BALANCED_RUN, SAMPLE_RUN, SHORT_BALANCED_RUN, SHORT_RUN } from './cluster-selection.ts';
import { report, skipSuite, type Counts } from './counts.ts';
import { buildForTests, runVitest } from './vitest.ts';

const CLIENT_PROJECTS = ['--project=*:clients'];

if (natsMissing !== undefined) skipSuite(natsMissing);

const args = process.argv.slice(2);
const partitions = args.find((arg) => arg.startsWith('--partitions='))?.split('=')[1];
const given = args.filter((arg) => !/^--(short$|sample$|balanced$|partitions=)/.test(arg));

buildForTests();
const nats = await startNats({ servers: 3 });

function run(balanced: boolean, vitestArgs: readonly string[]): Promise<Counts> {
  const cluster: TestCluster = {
    url: nats.url,
    balanced,
    partitions: partitions === undefined ? undefined : Number(partitions),
  };
  return runVitest(vitestArgs, { env: { POLYMQ_TEST_CLUSTER: JSON.stringify(cluster) } });
}

const selection = args.includes('--sample') ? SAMPLE_RUN : SHORT_RUN;
const balancedSelection = args.includes('--sample') ? SAMPLE_BALANCED_RUN : SHORT_BALANCED_RUN;
try {
  if (args.includes('--short') || args.includes('--sample'))
    report([await run(false, [...selection, ...given]), await run(true, [...balancedSelection, ...given])]);
  else report([await run(args.includes('--balanced'), [...CLIENT_PROJECTS, ...given])]);
} finally {
  await nats.stop();
}
