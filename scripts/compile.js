// Builds dist/: the broker's modules and their bundle with Rolldown, the dashboard with Vite, and on request the declarations with `tsc`.
// Shared by `npm run build`, `npm start` and `prepare`.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..');
export const main = join(root, 'dist/app/main.js');

/** Written last, so a build that was interrupted does not count as complete. */
const dashboard = join(root, 'dist/web/index.html');
/** Written last of the declarations. */
const commonJsDeclaration = join(root, 'dist/app/testing/index.d.cts');
const tsc = join(root, 'node_modules/@typescript/native/bin/tsc');
const vite = join(root, 'node_modules/vite/bin/vite.js');

export const BUILD_TOOLS_MISSING =
  'Cannot build Polymq: the development dependencies are not installed. Run `npm ci --include=dev` first.';

/** False after `npm ci --omit=dev`. */
export function hasBuildTools() {
  return existsSync(tsc) && existsSync(vite);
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
  if (!run([join(root, 'scripts/build-modules.js')])) return false;
  if (!run([join(root, 'scripts/build-bundle.js')])) return false;
  if (!run([join(root, 'scripts/build-vendor.js')])) return false;
  if (!run([join(root, 'scripts/build-testing-entry.js')])) return false;
  return run([vite, 'build', 'web']);
}

/** Adds the type declarations to dist/, unless it has them. They take far longer than the build, and only other projects use them. */
export function addDeclarations() {
  if (existsSync(commonJsDeclaration)) return true;
  if (!requireBuildTools() || !run([tsc, '-p', 'tsconfig.build.json'])) return false;
  if (!run([join(root, 'scripts/build-vendor-types.js')])) return false;
  // A CommonJS declaration cannot import the types of an ES module in every version of TypeScript, so it has a copy of them.
  const types = ['gen/config-types', 'types']
    .map((name) => readFileSync(join(root, `dist/app/testing/${name}.d.ts`), 'utf8'))
    .join('')
    .replace(/^(import|export) (type )?\{.*\n/gm, '');
  writeFileSync(
    commonJsDeclaration,
    `${types}export declare const startTestBroker: StartTestBroker;\nexport {};\n`,
  );
  return true;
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
