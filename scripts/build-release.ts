import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** The commit of the current release. Change it when a new release is made. */
export const RELEASE = '95c202c632fb83eceec8244493fc5222cb5f69ab';

const root = join(import.meta.dirname, '..');
const folder = join(root, '.cache/releases', RELEASE.slice(0, 7));
const STEP_MS_MAX = 900_000;

/** The folder of the current release, if `buildRelease` has built it. */
export function builtRelease(): string | undefined {
  return existsSync(folder) ? folder : undefined;
}

/**
 * The folder of the current release, built from this repository's history with the dependencies of its own lock file.
 * The build is kept in .cache/releases. Returns undefined if the history lacks the commit, as in a shallow clone.
 */
export function buildRelease(): string | undefined {
  if (existsSync(folder)) return folder;
  if (spawnSync('git', ['cat-file', '-e', `${RELEASE}^{commit}`], { cwd: root }).status !== 0)
    return undefined;

  console.log(`Building the release ${RELEASE.slice(0, 7)} into .cache/releases`);
  // The folder gets its name at the end, so that an interrupted build does not count.
  const unfinished = `${folder}.unfinished`;
  const archive = join(unfinished, 'source.tar');
  const run = (cwd: string, command: string, ...args: string[]): void =>
    void execFileSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'], timeout: STEP_MS_MAX });
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  run(root, 'git', 'archive', `--output=${archive}`, RELEASE);
  run(unfinished, 'tar', 'xf', archive);
  rmSync(archive);
  run(
    unfinished,
    'npm',
    'ci',
    '--include=dev',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
  );
  run(unfinished, 'npm', 'run', '--silent', 'build');
  renameSync(unfinished, folder);
  return folder;
}
