import { cpSync, existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');
export const { version: VERSION } = readJson('package.json') as { version: string };

/** The command, relative to the folder that `stageBroker` fills. */
export const MAIN = 'dist/app/main.js';

/** The project's own files that the command reads, and its licence. */
const OWN_FILES = ['package.json', 'LICENSE', 'dist', 'docs/openapi.json', 'deploy/dev/bin'];
const TYPES_AND_MAPS = /\.([cm]?ts|map)$/;
const UNUSED_LIBRARY_FOLDERS = ['node_modules', 'test', 'tests', 'docs', 'examples', 'benchmarks', '.github'];

interface LockedPackage {
  readonly dev?: true;
  readonly devOptional?: true;
}

/**
 * Fills `folder` with what `node dist/app/main.js` needs on any system: the current build and the lock file's production packages.
 * It copies them from this checkout, so it needs no network. The result has no symbolic links.
 */
export function stageBroker(folder: string): void {
  if (!existsSync(join(ROOT, MAIN))) throw new Error('Cannot stage the broker: run `npm run build` first');
  for (const path of OWN_FILES) copy(path, folder, []);
  for (const path of productionPackages()) copy(path, folder, UNUSED_LIBRARY_FOLDERS);
}

function productionPackages(): string[] {
  const { packages } = readJson('package-lock.json') as { packages: Record<string, LockedPackage> };
  return Object.entries(packages)
    .filter(([path, { dev, devOptional }]) => path !== '' && !dev && !devOptional)
    .map(([path]) => path);
}

function copy(path: string, folder: string, skippedChildren: readonly string[]): void {
  const source = join(ROOT, path);
  const skipped = new Set(skippedChildren.map((name) => join(source, name)));
  cpSync(source, join(folder, path), {
    recursive: true,
    dereference: true,
    filter: (file) => !skipped.has(file) && !TYPES_AND_MAPS.test(basename(file)),
  });
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(join(ROOT, path), 'utf8'));
}
