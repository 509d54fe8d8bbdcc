// `npm run check [-- NAME...]`: runs every check, or the named ones, two at a time.
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** These tools allocate much that is soon garbage. */
const env = { ...process.env, NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --max-semi-space-size=64` };

/** The longest comes first. */
const CHECKS = {
  // One process, because each would load the types of the whole project.
  // With a large heap from the start, it spends less time on garbage collection.
  lint: 'node --initial-old-space-size=4096 --max-old-space-size=8192 node_modules/eslint/bin/eslint.js .',
  layers:
    'depcruise --config .dependency-cruiser.cjs --output-type err src test bench scripts web && node scripts/check-cycles.js',
  unused: 'knip',
  types: 'tsc && tsc -p web',
  format: 'oxfmt --check',
};

const waiting = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(CHECKS);
if (!waiting.every((name) => Object.hasOwn(CHECKS, name))) {
  console.error(`Usage: npm run check -- [${Object.keys(CHECKS).join('|')}]...`);
  process.exit(2);
}

async function runWaiting() {
  while (waiting.length > 0) {
    const name = waiting.shift();
    const [code] = await once(spawn(CHECKS[name], { shell: true, stdio: 'inherit', env }), 'close');
    if (code === 0) continue;
    console.error(`npm run check -- ${name} failed`);
    process.exitCode = 1;
  }
}

await Promise.all([runWaiting(), runWaiting()]);
