// `npm run test:extended -- kit-node [filters]`: runs the core of the tests on the Node.js that the Python kit gets.
import { existsSync } from 'node:fs';
import { KIT_NODE } from './node-builds.js';
import { report, skipSuite } from './counts.js';
import { buildForTests, runVitest } from './vitest.js';

/** The unit tests, every protocol with a real client, TLS, and the product as a process. */
const CORE = [
  'src/',
  'test/interfaces/',
  'test/connector-rules/drivers',
  'test/clients/cross-protocol/any-to-any',
  'test/clients/security/tls-listeners',
  'test/process/sockets/',
  'test/process/lifecycle/serve',
  'test/process/package/compile-cache',
];

if (!existsSync(KIT_NODE.path)) skipSuite(`Node.js ${KIT_NODE.version} is not installed`);

const filters = process.argv.slice(2);
buildForTests();
console.log(`Running on Node.js ${KIT_NODE.version}`);
report([await runVitest(filters.length === 0 ? CORE : filters, { node: KIT_NODE.path })]);
