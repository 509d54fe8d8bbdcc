// `npm run build`: the broker with `tsc`, the dashboard with Vite, both into dist/.
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

/** @param {string[]} command a script of an installed package, with its arguments */
function run(command) {
  return (
    spawnSync(process.execPath, command, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }).status === 0
  );
}

/** Whether everything was built; what is wrong has been printed. */
export function build() {
  return (
    // Types are for `npm run check`: they would double the time of a first start.
    run(['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json', '--noCheck']) &&
    run(['node_modules/vite/bin/vite.js', 'build', 'web'])
  );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) process.exitCode = build() ? 0 : 1;
