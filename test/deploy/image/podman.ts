import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { SCRATCH } from './workspace.ts';

/** Runs Podman and returns what it prints. Rejects unless it succeeds. */
export async function podman(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('podman', args)).stdout.trim();
}

export function folderWith(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(SCRATCH, 'files-'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

/** `podman run`, until the container's health check passes. Returns its id. The container is removed when the test ends. */
export async function startHealthy(...args: readonly string[]): Promise<string> {
  const id = await podman('run', '--detach', '--pull=never', ...args);
  let log = '';
  onTestFailed(() => console.log(log));
  onTestFinished(async () => {
    log = await podman('logs', id);
    await podman('rm', '--force', '--time=0', '--volumes', id);
  });
  // Podman leaves the schedule of health checks to systemd, which this namespace does not have.
  await expect.poll(() => podman('healthcheck', 'run', id)).toBe('');
  return id;
}
