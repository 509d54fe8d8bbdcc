// `npm run test:nodes [--newest] [--short] [filters]`: runs the core of the tests on every supported Node.js line, or on the newest alone.
import { report, skipSuite, type Counts } from './counts.js';
import { hasNodeBinaries, NEWEST_NODE, NODE_VERSIONS, nodeBinary } from './node-binaries.js';
import { buildForTests, runVitest } from './vitest.js';

/** What `--short` runs: the transports and the disk, every protocol with a real client, TLS, and the product as a process. */
const SHORT = [
  'src/app/process/v8-settings',
  'src/transport/',
  'test/interfaces/journal',
  'test/connector-rules/drivers',
  'test/clients/security/tls-listeners',
  'test/process/sockets/',
  'test/process/lifecycle/serve',
  'test/process/package/compile-cache',
];
const CORE = [
  ...SHORT,
  'src/',
  'test/clients/cross-protocol/any-to-any',
  'test/process/package/testing-entry',
  'test/interfaces/',
  'test/property/',
  'test/simulation/seeds-first-half',
];
/** Randomized tests look for errors in the logic, which is the same on every Node.js. */
const FEW_SEEDS = { POLYMQ_TEST_SCALE: '0.1' };

if (!hasNodeBinaries)
  skipSuite(`the Node.js binaries are for linux-x64, and this is ${process.platform}-${process.arch}`);

const args = process.argv.slice(2);
const filters = args.filter((arg) => arg !== '--newest' && arg !== '--short');
const files = args.includes('--short') ? SHORT : CORE;
buildForTests();
const results = new Map<string, Counts>();
for (const version of args.includes('--newest') ? [NEWEST_NODE] : NODE_VERSIONS) {
  const node = nodeBinary(version);
  console.log(`Running on Node.js ${version}`);
  const run =
    filters.length === 0 ? runVitest(files, { node, env: FEW_SEEDS }) : runVitest(filters, { node });
  results.set(version, await run);
}
for (const [version, { failed }] of results)
  console.log(`Node.js ${version}: ${failed === 0 ? 'passed' : 'failed'}`);
report([...results.values()]);
