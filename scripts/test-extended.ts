// `npm run test:extended [-- PART [filters]]`: runs what is too slow for CI. It needs `npm run test:setup -- --extended`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { RELEASE_BEFORE_FINALIZE } from './build-release.js';
import { root } from './compile.js';
import { parseCounts, report, type Counts } from './counts.js';
import { buildForTests, runVitest } from './vitest.js';

/** How a test takes its size from POLYMQ_TEST_SCALE, itself or through a helper. */
const SCALES = /\b(scaled|sampled|simulationOfSeeds)\(|\/budget\.js'/;

function randomizedFiles(): string[] {
  return ['src', 'test']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => path.endsWith('.test.ts') && SCALES.test(readFileSync(join(root, path), 'utf8')));
}

/** Runs another test command, and takes the counts from its last line. */
async function runScript(script: string, args: readonly string[]): Promise<Counts> {
  const command = ['--import', 'tsx', join(import.meta.dirname, script), ...args];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'inherit'] });
  let lastLine = '';
  child.stdout.pipe(process.stdout);
  createInterface(child.stdout).on('line', (line) => (lastLine = line));
  await once(child, 'close');
  return parseCounts(lastLine) ?? { passed: 0, failed: 1, skipped: 0 };
}

const PARTS: Readonly<Record<string, (args: readonly string[]) => Promise<Counts>>> = {
  programs: (args) => runScript('test.ts', ['extended', ...args]),
  seeds: (args) =>
    runVitest(args.length > 0 ? args : randomizedFiles(), {
      env: { POLYMQ_TEST_SCALE: process.env['POLYMQ_TEST_SCALE'] ?? '1' },
    }),
  manual: (pages) => runVitest(['--project=manual:pages'], { env: { POLYMQ_TEST_PAGES: pages.join(' ') } }),
  examples: (args) => runScript('test-examples.ts', args),
  azure: (args) => runScript('../test/system/clients/service-bus/vendor/run.ts', ['go', ...args]),
  cluster: (args) => runScript('test-cluster.ts', ['--short', ...args]),
  upgrade: (args) => runScript('test-upgrade.ts', args),
  finalize: (args) =>
    runScript('test-upgrade.ts', ['--from', RELEASE_BEFORE_FINALIZE, '--partitions', '4', ...args]),
  'newest-node': (args) => runScript('test-nodes.ts', ['--newest', ...args]),
  arm64: (args) => runScript('test-arm64.ts', args),
};

const [chosen, ...args] = process.argv.slice(2);
const parts = Object.entries(PARTS).filter(([name]) => chosen === undefined || name === chosen);
if (parts.length === 0) {
  console.error(`Usage: npm run test:extended -- [${Object.keys(PARTS).join('|')}] [filters]`);
  process.exit(2);
}
buildForTests();
const results: Counts[] = [];
for (const [name, run] of parts) {
  console.log(`== ${name}`);
  results.push(await run(args));
}
report(results);
