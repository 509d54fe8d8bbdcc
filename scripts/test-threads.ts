// `npm run test:threads [--short] [filters]`: runs the tests with real clients on brokers whose sockets are in I/O threads.
import { report } from './counts.ts';
import { buildForTests, runVitest } from './vitest.ts';

/** What `--short` runs: every protocol with a real client, input before a close with and without TLS, and what counts as delivered. */
const SHORT = [
  'connector-rules/drivers',
  'connector-rules/handled',
  'cluster-faults/lease-ends/write-buffer',
].map((name) => `test/${name}.test.ts`);
const ALL = [
  'test/clients',
  'test/connector-rules',
  'test/process/lifecycle',
  'test/system/isolation',
  ...SHORT,
];

const args = process.argv.slice(2);
const filters = args.filter((arg) => arg !== '--short');
const files = args.includes('--short') ? SHORT : ALL;
buildForTests();
report([
  await runVitest(filters.length > 0 ? filters : ['--project=!extended:*', ...files], {
    env: { POLYMQ_TEST_IO_THREADS: '2' },
  }),
]);
