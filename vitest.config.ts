import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const shared = {
  pool: 'forks',
  environment: 'node',
  restoreMocks: true,
  unstubEnvs: true,
  // Google's clients would look for the metadata server of their cloud: tests talk to this machine only.
  env: { METADATA_SERVER_DETECTION: 'none' },
} as const;

// eslint-disable-next-line no-restricted-syntax -- like the tests, it asks what this run is to do
const asked = process.env;
const withPythonSdk = asked['POLYMQ_PYTHON_SDK'] !== undefined;
const withGoogleClients = asked['POLYMQ_GOOGLE_CLIENTS'] !== undefined;
const withTerraform = asked['POLYMQ_TERRAFORM_PROVIDER'] !== undefined;
const withTerraformMirror = asked['POLYMQ_TERRAFORM_MIRROR'] !== undefined;
const withOtherSdks = asked['POLYMQ_EXAMPLES'] === 'all';

/** Tests that replace a module, or look at V8 and its heap: each needs a process of its own. */
const ALONE = [
  'src/base/hash/crc32.test.ts',
  'src/cluster/nats/subjects/session.test.ts',
  'src/core/partition/backlog.test.ts',
  'test/interop/aws/fuzz.test.ts',
];

/** Take SDKs that the machine's package manager does not bring along: by hand, see CONTRIBUTING.md. */
const BY_HAND = [
  ...(withOtherSdks ? [] : ['test/interop/aws/other-sdks.test.ts']),
  ...(withPythonSdk ? [] : ['test/interop/native/python-sdk.test.ts']),
  ...(withGoogleClients ? [] : ['test/interop/gcp/google-clients.test.ts']),
  ...(withTerraformMirror ? [] : ['test/interop/aws/terraform.test.ts']),
  ...(withTerraform ? [] : ['test/interop/gcp/terraform.test.ts']),
];

/** Small files that take long, the longest first. */
const LONG = [
  'simulation/seeds-first-half',
  'simulation/seeds-second-half',
  'simulation/partitioned/seeds',
  'fault/kill',
  'interop/amqp/rabbitmq',
  'system/through-another-node',
  'system/node-life',
  'fault/cluster/cluster',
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
const real = { ...shared, testTimeout: 120_000, hookTimeout: 60_000, sequence: { groupOrder: 1 } };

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
        // Also most of what runs on every supported Node (`npm run test:nodes`).
        test: {
          ...quick,
          name: 'unit',
          include: ['{src,web}/**/*.test.ts', 'test/{contract,property,wire,repository}/**/*.test.ts'],
          exclude: ALONE,
          isolate: false,
        },
      },
      {
        test: {
          ...quick,
          name: 'simulation',
          include: ['test/simulation/**/*.test.ts'],
          // They make much that is soon forgotten.
          execArgv: ['--min-semi-space-size=64', '--max-semi-space-size=64'],
        },
      },
      {
        test: {
          ...real,
          name: 'clients',
          include: ['test/{interop,cross}/**/*.test.ts'],
          exclude: [...ALONE, ...BY_HAND],
          // They wait a third of their time, and start few processes. In a cluster each has three nodes.
          maxWorkers: asked['POLYMQ_TEST_CLUSTER'] === undefined ? 3 : 2,
          sequence: { groupOrder: 2 },
          isolate: false,
        },
      },
      {
        test: {
          ...real,
          name: 'system',
          include: ['test/{fault,system}/**/*.test.ts', 'bench/**/*.test.ts', ...ALONE],
        },
      },
    ],
  },
});
