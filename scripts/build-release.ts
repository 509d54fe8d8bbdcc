import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** The commit of the previous release, beside which a node runs. Change it when a new release is made. */
export const RELEASE = 'e0fc84b6b7556e5ff2d9af9bfc98fec02e4768c3';

const root = join(import.meta.dirname, '..');
const folderOf = (commit: string): string => join(root, '.cache/releases', commit.slice(0, 7));
const STEP_MS_MAX = 900_000;

/** The folder of a release, if `buildRelease` has built it. */
export function builtRelease(commit: string): string | undefined {
  const folder = folderOf(commit);
  return existsSync(folder) ? folder : undefined;
}

/**
 * The folder of a release, built from this repository's history with the dependencies of its own lock file.
 * The build is kept in .cache/releases. Returns undefined if the history lacks the commit, as in a shallow clone.
 */
export function buildRelease(commit: string): string | undefined {
  const folder = folderOf(commit);
  if (existsSync(folder)) return folder;
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status !== 0)
    return undefined;

  console.log(`Building the release ${commit.slice(0, 7)} into .cache/releases`);
  // The folder gets its name at the end, so that an interrupted build does not count.
  const unfinished = `${folder}.unfinished`;
  const archive = join(unfinished, 'source.tar');
  const run = (cwd: string, command: string, ...args: string[]): void =>
    void execFileSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'], timeout: STEP_MS_MAX });
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  run(root, 'git', 'archive', `--output=${archive}`, commit, 'src', 'package.json', 'package-lock.json');
  run(unfinished, 'tar', 'xf', archive);
  rmSync(archive);
  run(
    unfinished,
    'npm',
    'ci',
    '--omit=dev',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
  );
  // The release's own build would take ten times as long, for a console and declarations that no test uses.
  run(unfinished, process.execPath, join(root, 'scripts/build-modules.js'), 'dist', 'src');
  // A release does not install its largest libraries. It gets this checkout's versions of them.
  run(unfinished, process.execPath, join(root, 'scripts/build-vendor.js'), 'dist');
  renameSync(unfinished, folder);
  return folder;
}
