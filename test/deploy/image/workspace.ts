// What the steps of `npm run test:image` share: a folder in .cache, and a Podman that keeps everything there.
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const PROJECT = join(import.meta.dirname, '../../..');
mkdirSync(join(PROJECT, '.cache/image'), { recursive: true });
export const WORKSPACE = realpathSync(join(PROJECT, '.cache/image'));
/** A package of its own with Testcontainers, which the other tests do not need. */
export const CLIENTS = join(WORKSPACE, 'clients');
/** Testcontainers for Java. It is missing on a machine without Maven. */
export const JARS = join(WORKSPACE, 'jars');
/** Exists only in the mount namespace of one step. */
export const SCRATCH = '/run/polymq-image';
export const SERVER_IMAGE = 'polymq:latest';
export const DEV_IMAGE = 'polymq:dev';

const STEP_MS_MAX = 1_800_000;
const OPEN_FILES_MAX = 65_536;
const PROCESSES_MAX = 4_096;

/** Runs a program, and throws unless it succeeds. */
export function run(command: string, args: readonly string[], options: SpawnSyncOptions = {}): void {
  const stdio: SpawnSyncOptions['stdio'] = ['ignore', 'inherit', 'inherit'];
  const { status, signal, error } = spawnSync(command, args, { stdio, timeout: STEP_MS_MAX, ...options });
  if (status !== 0)
    throw new Error(
      `\`${command} ${args.join(' ')}\` failed: ${error?.message ?? signal ?? `exit code ${status}`}`,
    );
}

/** What a program prints, or nothing if it fails. */
export function outputOf(command: string, args: readonly string[]): string {
  const { status, stdout } = spawnSync(command, args, { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}

/** Points Podman at the workspace and hides its run-time state from the machine. Call it only in a mount namespace of its own. */
export function usePrivatePodman(): void {
  // systemd-resolved keeps the resolver's configuration below /run.
  const resolver = realpathSync('/etc/resolv.conf');
  const nameServers = readFileSync(resolver);
  // No setting moves Podman's locks or its cache of layer digests.
  for (const folder of ['/run', '/dev/shm', '/var/lib/containers']) {
    mkdirSync(folder, { recursive: true });
    run('mount', ['-t', 'tmpfs', 'tmpfs', folder]);
  }
  if (resolver.startsWith('/run/')) {
    mkdirSync(dirname(resolver), { recursive: true });
    writeFileSync(resolver, nameServers);
  }
  mkdirSync(SCRATCH);
  const files = { CONTAINERS_CONF: engineSettings(), CONTAINERS_STORAGE_CONF: storageSettings() };
  for (const [variable, text] of Object.entries(files)) {
    process.env[variable] = join(SCRATCH, variable);
    writeFileSync(join(SCRATCH, variable), text);
  }
}

/** Podman's default limits are higher than some machines allow, so they are capped at this process's hard limits. */
export function containerLimits(): string[] {
  const limits = readFileSync('/proc/self/limits', 'utf8');
  const capped = (name: string, wanted: number): string => {
    const hard = Number(new RegExp(`^Max ${name} +\\S+ +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity);
    return `${Math.min(hard, wanted)}:${Math.min(hard, wanted)}`;
  };
  return [`nofile=${capped('open files', OPEN_FILES_MAX)}`, `nproc=${capped('processes', PROCESSES_MAX)}`];
}

function engineSettings(): string {
  return `[containers]
default_ulimits = ${JSON.stringify(containerLimits())}
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "${SCRATCH}/networks"
[engine]
# crun fails on machines that mount both versions of cgroups.
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
# The lists of containers and volumes end with the step; only images are kept.
static_dir = "${SCRATCH}/state"
volume_path = "${SCRATCH}/volumes"
`;
}

function storageSettings(): string {
  return `[storage]
driver = "overlay"
graphroot = ${JSON.stringify(join(WORKSPACE, 'storage'))}
runroot = "${SCRATCH}/storage"
`;
}
