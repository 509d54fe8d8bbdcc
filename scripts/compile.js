// Builds dist/: the broker's bundle with Rolldown, and the console with Vite.
// Shared by `npm run build`, `npm start` and `prepare`.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..');
export const main = join(root, 'dist/app/main.js');

/** Written last, so a build that was interrupted does not count as complete. */
const dashboard = join(root, 'dist/web/index.html');
const vite = join(root, 'node_modules/vite/bin/vite.js');

/** They build everything but the console, in this order. Each takes the output folder as its argument. */
export const BUILD_SCRIPTS = ['build-bundle', 'build-vendor', 'build-testing-entry', 'build-declarations'];

export const BUILD_TOOLS_MISSING =
  'Cannot build Polymq: the development dependencies are not installed. Run `npm ci --include=dev` first.';

/** False after `npm ci --omit=dev`. */
export function hasBuildTools() {
  return existsSync(vite);
}

/** Whether dist/ is complete and newer than everything it is built from. */
export function isBuilt() {
  if (!existsSync(main) || !existsSync(dashboard)) return false;
  const sourcesMs = Math.max(...['src', 'web', 'package.json'].map((name) => newestMs(join(root, name))));
  return Math.min(statSync(main).mtimeMs, statSync(dashboard).mtimeMs) >= sourcesMs;
}

/** Returns whether the build succeeded; errors have been printed. */
export function compile() {
  if (!requireBuildTools()) return false;
  // Output of deleted source files must not end up in a package.
  rmSync(join(root, 'dist'), { recursive: true, force: true });
  const isBundled = BUILD_SCRIPTS.every((name) => run([join(root, `scripts/${name}.js`)]));
  return isBundled && run([vite, 'build', 'web']);
}

function requireBuildTools() {
  if (hasBuildTools()) return true;
  process.stderr.write(`${BUILD_TOOLS_MISSING}\n`);
  return false;
}

/** @param {string} path a file, or a folder; a folder's own time changes when a file in it is deleted */
function newestMs(path) {
  const stats = statSync(path);
  if (!stats.isDirectory()) return stats.mtimeMs;
  const names = readdirSync(path).filter((name) => !name.endsWith('.test.ts'));
  return Math.max(stats.mtimeMs, ...names.map((name) => newestMs(join(path, name))));
}

/** @param {string[]} command a script of an installed package, with its arguments */
function run(command) {
  // All output goes to standard error, because scripts read the standard output of `npm pack`.
  return spawnSync(process.execPath, command, { cwd: root, stdio: ['ignore', 2, 2] }).status === 0;
}
