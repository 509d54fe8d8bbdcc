// `npm run test:image [filters]`: builds both targets of the Dockerfile with Podman, and runs test/deploy/image against real containers.
// Each step has its own process and mount namespaces, so its processes and mounts end with it, also after Ctrl-C.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { CLIENTS, JARS, outputOf, PROJECT, run, WORKSPACE } from '../test/deploy/image/workspace.ts';
import { report, type Counts } from './counts.ts';
import { installDebianPackages } from './debian-packages.ts';

/** Debian's packages, each with a program that shows it is installed. */
const PACKAGES = {
  podman: 'podman',
  runc: 'runc',
  netavark: 'netavark',
  iptables: 'iptables',
  iproute2: 'ip',
  debootstrap: 'debootstrap',
  curl: 'curl',
  'util-linux': 'unshare',
};
const PODMAN_HELPERS = ['/usr/lib/podman', '/usr/libexec/podman'];
const TESTCONTAINERS = {
  testcontainers: '12.2.4',
  '@testcontainers/azureservicebus': '12.1.0',
  '@testcontainers/gcloud': '12.1.0',
  '@testcontainers/kafka': '12.2.0',
  '@testcontainers/localstack': '12.1.0',
  '@testcontainers/rabbitmq': '12.2.2',
};
const CGROUPS = '/sys/fs/cgroup';
const CLEAN_UP_ATTEMPTS = 25;
const CLEAN_UP_PAUSE_MS = 200;

function missingPackages(): string[] {
  const folders = [...(process.env['PATH'] ?? '').split(':'), ...PODMAN_HELPERS];
  return Object.entries(PACKAGES).flatMap(([name, command]) =>
    folders.some((folder) => existsSync(join(folder, command))) ? [] : [name],
  );
}

function installTools(): void {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    throw new Error('The image tests make namespaces and containers, so they need root on Linux.');
  installDebianPackages(missingPackages());
  if (missingPackages().length > 0)
    throw new Error(`These packages are missing: ${missingPackages().join(' ')}`);

  mkdirSync(CLIENTS, { recursive: true });
  writeFileSync(
    join(CLIENTS, 'package.json'),
    JSON.stringify({ private: true, dependencies: TESTCONTAINERS }),
  );
  run('npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error'], {
    cwd: CLIENTS,
  });
  if (outputOf('mvn', ['--version']) === '') return;
  rmSync(JARS, { recursive: true, force: true });
  const copy = [
    'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies',
    `-DoutputDirectory=${JARS}`,
  ];
  run('mvn', ['--quiet', '--batch-mode', '--file', join(PROJECT, 'test/deploy/image/pom.xml'), ...copy]);
}

/** Runs a script of test/deploy/image in new namespaces, and tells whether it succeeded. */
async function step(
  script: string,
  namespaces: readonly string[],
  args: readonly string[] = [],
): Promise<boolean> {
  const unshare = ['--mount', '--pid', '--mount-proc', '--kill-child', ...namespaces];
  // The shell is process 1 of the namespace, and collects the exit codes of Podman's orphans, which Node.js would not.
  const node = ['sh', '-c', '"$@"; exit $?', 'sh', process.execPath];
  // Two runs in one clone would share the storage, so the second one waits.
  const lock = ['--no-fork', join(WORKSPACE, 'lock')];
  const child = spawn(
    'flock',
    [...lock, 'unshare', ...unshare, ...node, `test/deploy/image/${script}`, ...args],
    {
      cwd: PROJECT,
      stdio: ['ignore', 'inherit', 'inherit'],
    },
  );
  const stop = (): boolean => child.kill('SIGKILL');
  process.on('SIGINT', stop).on('SIGTERM', stop);
  const [code] = (await once(child, 'close')) as [number | null];
  process.off('SIGINT', stop).off('SIGTERM', stop);
  return code === 0;
}

/** The control groups in which Podman puts containers and build steps. No namespace hides them from the machine. */
function podmanGroups(): string[] {
  const names = ['(', '-name', 'libpod_parent', '-o', '-name', 'buildah-buildah*', ')'];
  return outputOf('find', [CGROUPS, '-ignore_readdir_race', '-type', 'd', ...names, '-prune', '-print'])
    .split('\n')
    .filter(Boolean);
}

/** After an interruption, a group stays busy until the kernel has ended its processes. */
async function removeGroupsExcept(kept: readonly string[]): Promise<void> {
  for (let attempt = 0; attempt < CLEAN_UP_ATTEMPTS; attempt++) {
    const groups = podmanGroups().filter((path) => !kept.includes(path));
    if (groups.length === 0) return;
    outputOf('find', [...groups, '-depth', '-type', 'd', '-delete']);
    await setTimeout(CLEAN_UP_PAUSE_MS);
  }
}

async function buildAndTest(): Promise<Counts> {
  if (!(await step('build.ts', []))) throw new Error('The images could not be built.');
  const file = join(WORKSPACE, `counts-${process.pid}.json`);
  process.env['POLYMQ_TEST_COUNTS'] = file;
  const reporters = ['--reporter=verbose', '--reporter=./scripts/count-reporter.ts'];
  const isPassed = await step('run.ts', ['--net'], [...reporters, ...process.argv.slice(2)]);
  if (!existsSync(file)) throw new Error('The tests did not finish.');
  const counts = JSON.parse(readFileSync(file, 'utf8')) as Counts;
  rmSync(file);
  return isPassed ? counts : { ...counts, failed: Math.max(counts.failed, 1) };
}

const groupsBefore = podmanGroups();
let counts: Counts = { passed: 0, failed: 1, skipped: 0 };
try {
  installTools();
  counts = await buildAndTest();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
}
await removeGroupsExcept(groupsBefore);
report([counts]);
