import { spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import { CURRENT_NATS, lookAgain, natsVersion, program } from '../test/support/harness/foreign.ts';

const BUILD_MS_MAX = 600_000;

/** Builds the current NATS server from its Go module, unless it is there. Says why, and returns false, if it cannot. */
export function buildCurrentNats(): boolean {
  const { version, path } = CURRENT_NATS;
  if (natsVersion(path) === version) return true;
  const go = program('go', 'version');
  if (go !== undefined) {
    console.log(`Building NATS ${version} into .cache/tools`);
    const { status } = spawnSync(go, ['install', `github.com/nats-io/nats-server/v2@v${version}`], {
      env: { ...process.env, GOBIN: dirname(path), CGO_ENABLED: '0' },
      stdio: ['ignore', 'ignore', 'inherit'],
      timeout: BUILD_MS_MAX,
    });
    lookAgain();
    if (status === 0) return true;
  }
  console.log(`Cannot build NATS ${version}, which needs Go 1.27.`);
  return false;
}
