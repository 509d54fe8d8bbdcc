import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/*
 * A test's folder decides its project, and the project's prefix is its suite. `npm test` runs `fast:*`, which needs only
 * Node.js. `npm run test:system`, `test:faults` and `test:terraform` run the others.
 */

const shared = {
  pool: 'forks',
  environment: 'node',
  restoreMocks: true,
  unstubEnvs: true,
  // A condition that is waited for may take long on a busy machine.
  expect: { poll: { timeout: 15_000 } },
  // The clouds' SDKs would look for their metadata servers: tests talk to this machine only.
  env: { METADATA_SERVER_DETECTION: 'none', NO_GCE_CHECK: 'true', AWS_EC2_METADATA_DISABLED: 'true' },
} as const;

/** Tests that replace a module, or look at V8 and its heap, in a folder whose other files share a process. */
const ALONE = '{src,test/interop,test/cross}/**/*.alone.test.ts';
const FOREIGN_CLIENTS = 'test/system/clients/**/*.test.ts';
const CLUSTER_FAULTS = 'test/fault/cluster/**/*.test.ts';

/** The long simulations. `npm run test:system` runs them beside the other projects, at a low priority. */
const SEEDS = ['test/simulation/**/seeds*.test.ts'];
/** Simulations allocate much that is soon garbage. */
const LARGE_YOUNG_GENERATION = ['--min-semi-space-size=64', '--max-semi-space-size=64'];

/** Small files that take long, the longest first. */
const LONG = [
  'fault/kill',
  'install/package',
  'install/windows',
  'system/clients/amqp/rabbitmq',
  'system/clients/gcp/google-clients',
  'system/cluster/node-life',
].map((name) => `test/${name}.test.ts`);

/** In a fresh clone vitest begins with the largest files: those would come last, and leave a core idle. */
class LongFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const long = LONG.flatMap((path) => sorted.filter(({ moduleId }) => moduleId.endsWith(path)));
    return [...long, ...sorted.filter((file) => !long.includes(file))];
  }
}

/** First what is quick and deterministic, then what has real clients and real processes. */
const quick = { ...shared, testTimeout: 20_000, hookTimeout: 20_000, sequence: { groupOrder: 0 } };
// Hooks delete installed packages, which takes over a minute on a disk that other tests keep syncing.
const real = { ...shared, testTimeout: 120_000, hookTimeout: 300_000, sequence: { groupOrder: 1 } };

/** These tests wait a third of their time and start few processes. Against a cluster, each has three nodes. */
const clients = {
  ...real,
  // eslint-disable-next-line no-restricted-syntax -- `npm run test:cluster` sets it
  maxWorkers: process.env['POLYMQ_TEST_CLUSTER'] === undefined ? 3 : 2,
  sequence: { groupOrder: 2 },
  isolate: false,
};

export default defineConfig({
  test: {
    // Two cores are the smallest machine the suite is made for; servers under test need a share of them.
    maxWorkers: 2,
    sequence: { sequencer: LongFirst },
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      exclude: ['src/**/gen/**', 'src/**/*.test.ts'],
      // Branches: reads of typed arrays need a fallback that the types ask for and nothing reaches.
      thresholds: { 'src/{base,core}/**/*.ts': { lines: 95, branches: 85 } },
    },
    // Where files are not isolated they share a process, for loading the product and the SDKs takes as long as most of them.
    projects: [
      {
        name: 'fast:unit',
        ...quick,
        include: ['{src,web}/**/*.test.ts', 'test/{contract,property,repository}/**/*.test.ts'],
        exclude: [ALONE],
        isolate: false,
      },
      {
        name: 'fast:process',
        ...real,
        include: ['test/{process,conformance,upgrade,fuzz}/**/*.test.ts', ALONE],
      },
      {
        name: 'fast:clients',
        ...clients,
        include: ['test/{interop,cross}/**/*.test.ts'],
        exclude: [ALONE],
      },
      {
        name: 'system:simulation',
        ...quick,
        include: ['test/simulation/**/*.test.ts'],
        exclude: SEEDS,
        execArgv: LARGE_YOUNG_GENERATION,
      },
      { name: 'system:seeds', ...quick, include: SEEDS, execArgv: LARGE_YOUNG_GENERATION },
      {
        name: 'system:process',
        ...real,
        include: ['test/{fault,install,system}/**/*.test.ts'],
        exclude: [FOREIGN_CLIENTS, CLUSTER_FAULTS],
        // Tests download nothing: `npm run test:setup` has filled npm's cache.
        env: { ...shared.env, npm_config_offline: 'true' },
      },
      { name: 'system:clients', ...clients, include: [FOREIGN_CLIENTS] },
      { name: 'faults:cluster', ...real, include: [CLUSTER_FAULTS] },
      { name: 'terraform:providers', ...real, include: ['test/terraform/**/*.test.ts'] },
    ].map((test) => ({ test })),
  },
});
