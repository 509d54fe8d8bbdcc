import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The repository: the nearest folder above with a package.json. */
export const REPOSITORY = ((): string => {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  return folder;
})();

/** The entry point of a built checkout. By default it is the build under test, which `--build` can change. */
export function productMain(checkout = process.env['POLYMQ_BENCH_BUILD'] ?? REPOSITORY): string {
  return resolve(checkout, 'dist', 'app', 'main.js');
}

/** Downloaded servers and clients are kept here between runs. */
export const PEERS = join(REPOSITORY, '.cache', 'bench', 'peers');

export const RESULTS = join(REPOSITORY, 'bench', 'results');

/** A new folder on the repository's file system (a temporary one may be in memory). The caller removes it. */
export function workFolder(name: string): string {
  const parent = join(REPOSITORY, '.cache', 'bench', 'work');
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(join(parent, `${name}-`));
}

/** Syncs the file system of the work folders. Otherwise what a server has left unsynced would be written during the next server's turn. */
export function syncWorkFolders(): void {
  spawnSync('sync', ['--file-system', REPOSITORY]);
}

/** The path of a module of the benchmark, given from its folder. */
export function benchModule(path: string): string {
  return join(dirname(fileURLToPath(import.meta.url)), '..', path);
}

/** What the product's own start command gives Node.js (see package.json). */
export const PRODUCT_FLAGS: readonly string[] = ['--max-semi-space-size=16'];
