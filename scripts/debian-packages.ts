import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { program } from '../test/support/harness/foreign.ts';

const STEP_MS_MAX = 600_000;
/** Debian asks this script before a package starts its service. */
const SERVICE_POLICY = '/usr/sbin/policy-rc.d';

function aptGet(...args: readonly string[]): boolean {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const result = spawnSync('apt-get', args, {
    stdio: ['ignore', 'ignore', 'inherit'],
    env,
    timeout: STEP_MS_MAX,
  });
  return result.status === 0;
}

/** Installs what it can with apt-get, or prints the list when this user or system cannot. */
export function installDebianPackages(wanted: readonly string[]): void {
  if (wanted.length === 0) return;
  if (process.getuid?.() !== 0 || program('apt-get') === undefined) {
    console.log(`Not root on Debian or Ubuntu, so install these packages yourself: ${wanted.join(' ')}`);
    return;
  }
  console.log(`Installing with apt-get: ${wanted.join(' ')}`);
  const install = (packages: readonly string[]): boolean =>
    aptGet('install', '-y', '--no-install-recommends', ...packages);
  // The tests start their own servers on loopback, so the packages must not start their services.
  const hasPolicy = existsSync(SERVICE_POLICY);
  if (!hasPolicy) writeFileSync(SERVICE_POLICY, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  try {
    aptGet('update');
    // A package that this release of the system lacks must not keep the others from being installed.
    if (!install(wanted)) for (const one of wanted) install([one]);
  } finally {
    if (!hasPolicy) rmSync(SERVICE_POLICY, { force: true });
  }
}
