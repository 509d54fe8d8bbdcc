import { normalizePath } from 'vite';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { memoryFolder } from './scripts/memory-folder.ts';
import { HEAVY, SLOW_CLIENTS, SLOW_UNITS } from './scripts/suite-files.ts';
import { LARGE_YOUNG_GENERATION, LATE_OPTIMIZATION } from './test/support/harness/optimizer.ts';
import { scaledTimeout } from './test/support/harness/switches.ts';

/*
 * A test's folder decides its project, apart from the files in scripts/suite-files.ts, and the project's prefix is its suite.
 * `npm test` runs `fast:*`, which needs only Node.js. test/running.md has the commands of the others.
 */

// eslint-disable-next-line no-restricted-syntax -- the test commands set these
const { POLYMQ_TEST_CLUSTER, POLYMQ_TEST_STALLS, TMPDIR = memoryFolder() } = process.env;

const shared = {
  pool: 'forks',
  execArgv: LATE_OPTIMIZATION,
  environment: 'node',
  restoreMocks: true,
  unstubEnvs: true,
  setupFiles: [
    'compile-cache',
    'internal-errors',
    'kafkajs-warning',
    ...(POLYMQ_TEST_STALLS === '1' ? ['stalls'] : []),
  ].map((name) => `test/support/harness/${name}.setup.ts`),
  // A condition that is waited for may take long on a busy machine.
  expect: { poll: { timeout: 15_000 } },
  env: {
    // The clouds' SDKs would look for their metadata servers: tests talk to this machine only.
    METADATA_SERVER_DETECTION: 'none',
    NO_GCE_CHECK: 'true',
    AWS_EC2_METADATA_DISABLED: 'true',
    // Tests download nothing: `npm run test:setup` has filled npm's cache.
    npm_config_offline: 'true',
    // If it names a file, each Node.js process parses all root certificates, which takes longer than the rest of its start.
    NODE_EXTRA_CA_CERTS: '',
  },
} as const;

/** Node loads the product's source itself. Vitest would transform every module, and turn each use of an import into a call. */
const SOURCE = new RegExp(`${RegExp.escape(normalizePath(import.meta.dirname))}/src/.*(?<!\\.test)\\.ts$`);
const LOADED_BY_NODE = { server: { deps: { external: [SOURCE] } } };

/** Tests that depend on the state of V8 or its heap, in a folder whose other files share a process. */
const ALONE = '{src,test}/**/*.alone.test.ts';
/** Tests that replace a module of the product, which vitest can do only if it loads the sources itself. */
const MOCKED = 'test/**/*.mocked.test.ts';
/** Every protocol with a real client, and through a SIGKILL. */
const CORE_RULES = 'test/connector-rules/{drivers,durable}.test.ts';
const OTHER_LANGUAGES = 'test/system/other-languages/**/*.test.ts';
/** These add the example connector to the product, so they can share a process only with each other. */
const WITH_EXAMPLE = [
  'connector-rules/**/*',
  'process/connectors/{moved-messages,route-costs,route-ends,routed-messages,routes}',
  'system/{browser,cluster}/conformance',
  'system/cluster/{eventbridge,moving-routes,repeated-definitions,route-ends,without-controller,workers}',
].map((name) => `test/${name}.test.ts`);
/** These start servers or programs, and change nothing in their own process. */
const SERVERS = [
  'test/deploy/files/*.test.ts',
  'test/system/{browser,cluster,examples,nats,shells,store}/*.test.ts',
  'test/process/{cli,store}/*.test.ts',
];
const TUTORIAL = 'test/manual/tutorial.test.ts';
const HOST_FAULTS = 'test/cluster-faults/hosts/**/*.test.ts';

/** Small files that take long, the longest first. */
const LONG = [
  'system/other-languages/amqp/migration/safeguards',
  'explorer/explorer',
  'system/kits/kits',
  'rights/rights',
  'crash/ledgers/ledgers',
  'compare/kafka/reference',
  'compare/amqp/reference',
  'explorer/variations/variations',
  'compare/mqtt/mqtt',
  'crash/kill',
  'system/isolation',
  'process/leftovers/leftovers',
  'system/cluster/node-life',
  'system/cluster/released-store',
  'fuzz/parsers',
  'deploy/install/package',
  'deploy/files/image-build',
  'system/other-languages/amqp/migration/migration',
  'system/other-languages/amqp/clients',
  'system/other-languages/kafka/clients',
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

/** These tests wait a third of their time, so a third worker keeps two cores busy. Against a cluster, each has three nodes. */
const waiting = {
  ...real,
  maxWorkers: POLYMQ_TEST_CLUSTER === undefined ? 3 : 2,
  sequence: { groupOrder: 2 },
};

/** Temporary folders in memory spare these the waits for the disk. The journal's tests and the searches for lost messages keep them. */
const inMemory = { ...waiting, env: { ...shared.env, ...(TMPDIR !== undefined && { TMPDIR }) } };

const clients = { ...inMemory, isolate: false };

/** For projects with tests that measure the heap or the event loop. */
const asReleased = { execArgv: [] };

/** Each file runs a whole cluster under load. */
const hosts = { ...real, maxWorkers: 1, sequence: { groupOrder: 3 } };

export default defineConfig({
  test: {
    // Two cores are the smallest machine the suite is made for; servers under test need a share of them.
    maxWorkers: 2,
    sequence: { sequencer: LongFirst },
    // A shared server would remember that Node loads the source, also for the projects whose tests replace its modules.
    sharedViteServer: false,
    // What a test prints, such as its seed, is shown only if it fails.
    silent: 'passed-only',
    // Where files are not isolated they share a process, for loading the product and the SDKs takes as long as most of them.
    projects: [
      {
        name: 'fast:unit',
        ...quick,
        include: ['{src,web}/**/*.test.ts', 'test/{interfaces,repository,support}/**/*.test.ts'],
        exclude: [ALONE, ...SLOW_UNITS],
        isolate: false,
      },
      { name: 'fast:conformance', ...real, include: [CORE_RULES], isolate: false },
      { name: 'fast:upgrade', ...real, include: ['test/upgrade/**/*.test.ts'], isolate: false },
      {
        name: 'fast:clients',
        ...clients,
        include: ['test/clients/**/*.test.ts'],
        exclude: [ALONE, MOCKED, ...SLOW_CLIENTS],
      },
      // They run before the tests that start many processes, which would use up the real time that a transform is allowed.
      { name: 'system:unit', ...real, sequence: quick.sequence, include: SLOW_UNITS, isolate: false },
      {
        name: 'system:conformance',
        ...inMemory,
        include: WITH_EXAMPLE,
        exclude: [CORE_RULES, ...HEAVY],
        isolate: false,
      },
      { name: 'system:explorer', ...waiting, include: ['test/explorer/**/*.test.ts'], exclude: HEAVY },
      { name: 'system:compare', ...waiting, include: ['test/compare/**/*.test.ts'], exclude: HEAVY },
      {
        name: 'system:disk',
        ...waiting,
        include: ['test/crash/**/*.test.ts', TUTORIAL],
        exclude: [ALONE, MOCKED, ...HEAVY],
        isolate: false,
      },
      { name: 'system:rights', ...inMemory, include: ['test/rights/**/*.test.ts'] },
      { name: 'system:mocked', ...inMemory, include: [MOCKED], exclude: HEAVY },
      {
        name: 'system:process',
        ...inMemory,
        ...asReleased,
        include: ['test/{deploy/install,fuzz,process,system}/**/*.test.ts', ALONE],
        exclude: [OTHER_LANGUAGES, MOCKED, ...WITH_EXAMPLE, ...SERVERS, ...HEAVY],
      },
      {
        name: 'system:servers',
        ...inMemory,
        include: SERVERS,
        exclude: [MOCKED, ...WITH_EXAMPLE, ...HEAVY],
        isolate: false,
      },
      {
        name: 'system:clients',
        ...clients,
        include: [OTHER_LANGUAGES, ...SLOW_CLIENTS],
        exclude: [ALONE, ...HEAVY],
      },
      {
        name: 'simulation:cluster',
        ...quick,
        // Their time is virtual, and CI gives them only the CPU time that other steps leave. These limits merely end a hang.
        testTimeout: scaledTimeout(900_000),
        hookTimeout: 900_000,
        include: ['test/simulation/**/*.test.ts'],
        execArgv: LARGE_YOUNG_GENERATION,
        isolate: false,
      },
      { name: 'extended:mocked', ...real, include: HEAVY.filter((files) => files.includes('.mocked.')) },
      {
        name: 'extended:process',
        ...real,
        ...asReleased,
        include: HEAVY,
        exclude: [OTHER_LANGUAGES, MOCKED, HOST_FAULTS],
      },
      {
        name: 'extended:clients',
        ...clients,
        include: HEAVY.filter((files) => files.includes('/other-languages/')),
      },
      {
        name: 'extended:hosts',
        ...hosts,
        include: HEAVY.filter((files) => files.includes('/cluster-faults/')),
      },
      { name: 'manual:pages', ...real, include: ['test/manual/pages.test.ts'] },
      { name: 'manual:previous', ...real, include: ['test/manual/previous-release.test.ts'] },
      { name: 'faults:failover', ...hosts, include: ['test/cluster-faults/{failover,lease-ends}/*.test.ts'] },
      // They take their number of rounds from the scale, so `test:extended -- seeds` runs them.
      { name: 'seeds:hosts', ...hosts, include: [HOST_FAULTS], exclude: HEAVY },
      {
        name: 'kubernetes:chart',
        ...hosts,
        testTimeout: 1_200_000,
        hookTimeout: 1_200_000,
        include: ['test/deploy/kubernetes/*.test.ts'],
      },
      { name: 'terraform:providers', ...real, include: ['test/deploy/terraform/**/*.test.ts'] },
    ].map((test) => ({ test: test.name.endsWith(':mocked') ? test : { ...test, ...LOADED_BY_NODE } })),
  },
});
