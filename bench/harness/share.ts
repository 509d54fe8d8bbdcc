import { accessSync, constants, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { readProc } from './cpu.ts';

/** Linux's control groups: version 1 has a tree for each controller, version 2 one for all. */
const [V1, V2] = ['/sys/fs/cgroup/cpu', '/sys/fs/cgroup'];
const PERIOD_MICROSECONDS = 20_000;
/** Three nodes get a quarter of the machine, so that NATS and the load generator never limit them. */
const SHARES = 12;

/** The processor time that a node has for itself, in cores. */
export const NODE_SHARE = Math.min(1, availableParallelism() / SHARES);

const isV1 = (): boolean => existsSync(join(V1, 'cpu.cfs_quota_us'));

/** Why processes cannot be given a share here, or undefined. */
export function shareAbsent(): string | undefined {
  try {
    accessSync(isV1() ? V1 : join(V2, 'cgroup.controllers'), constants.R_OK);
    accessSync(isV1() ? V1 : V2, constants.W_OK);
    return undefined;
  } catch {
    return 'control groups cannot be made here';
  }
}

/** Limits each process to `NODE_SHARE` during `work`. */
export async function withShares<T>(pids: readonly number[], work: () => Promise<T>): Promise<T> {
  const releases: (() => void)[] = [];
  const releaseAll = (): void => {
    for (const release of releases) release();
  };
  process.prependOnceListener('exit', releaseAll);
  try {
    for (const pid of pids) releases.push(limitToShare(pid));
    return await work();
  } finally {
    process.off('exit', releaseAll);
    releaseAll();
  }
}

/** Returns a function that puts the process back into its own group. */
function limitToShare(pid: number): () => void {
  const { former, group } = groupsOf(pid);
  const quota = String(Math.round(PERIOD_MICROSECONDS * NODE_SHARE));
  mkdirSync(group);
  if (isV1()) {
    writeFileSync(join(group, 'cpu.cfs_period_us'), String(PERIOD_MICROSECONDS));
    writeFileSync(join(group, 'cpu.cfs_quota_us'), quota);
  } else writeFileSync(join(group, 'cpu.max'), `${quota} ${String(PERIOD_MICROSECONDS)}`);
  writeFileSync(join(group, 'cgroup.procs'), String(pid));
  return () => {
    if (readProc(join(group, 'cgroup.procs')) !== '')
      writeFileSync(join(former, 'cgroup.procs'), String(pid));
    rmdirSync(group);
  };
}

/** The folders of the group that a process is in, and of the group for its limit. */
function groupsOf(id: number): { former: string; group: string } {
  const root = isV1() ? V1 : V2;
  const line = isV1() ? /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m : /^0::(.*)$/m;
  return {
    former: join(root, line.exec(readProc(`/proc/${String(id)}/cgroup`))?.[1] ?? ''),
    group: join(root, `polymq-bench-${String(id)}`),
  };
}
