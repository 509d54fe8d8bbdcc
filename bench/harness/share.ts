import { accessSync, constants, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { cpuByThread, readProc } from './cpu.ts';

/** Linux's control groups: version 1 has a tree for each controller, version 2 one for all. */
const [V1, V2] = ['/sys/fs/cgroup/cpu', '/sys/fs/cgroup'];
const PERIOD_MICROSECONDS = 20_000;
/** Three nodes get a quarter of the machine, so that NATS and the load generator never limit them. */
const SHARES = 12;
/** Threads wait for each other, so their pauses must be short. The kernel allows no quota under 1 ms. */
const THREAD_PERIOD_MICROSECONDS = 10_000;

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
export function withShares<T>(pids: readonly number[], work: () => Promise<T>): Promise<T> {
  return withLimits(pids, limitToShare, work);
}

/** Why threads cannot be given a share here, or undefined. */
export function threadShareAbsent(): string | undefined {
  return shareAbsent() ?? (isV1() ? undefined : 'a share for each thread needs version 1 of control groups');
}

/** Limits each thread of a process to `cores` during `work`. A thread that starts meanwhile shares the limit of its creator. */
export function withThreadShares<T>(pid: number, cores: number, work: () => Promise<T>): Promise<T> {
  return withLimits([...cpuByThread(pid).keys()], (thread) => limitThread(thread, cores), work);
}

async function withLimits<T>(
  ids: readonly number[],
  limit: (id: number) => () => void,
  work: () => Promise<T>,
): Promise<T> {
  const releases: (() => void)[] = [];
  const releaseAll = (): void => {
    for (const release of releases) release();
  };
  process.prependOnceListener('exit', releaseAll);
  try {
    for (const id of ids) releases.push(limit(id));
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

/** Returns a function that puts the thread back into its own group. */
function limitThread(thread: number, cores: number): () => void {
  const { former, group } = groupsOf(thread);
  mkdirSync(group);
  writeFileSync(join(group, 'cpu.cfs_period_us'), String(THREAD_PERIOD_MICROSECONDS));
  writeFileSync(join(group, 'cpu.cfs_quota_us'), String(Math.round(THREAD_PERIOD_MICROSECONDS * cores)));
  writeFileSync(join(group, 'tasks'), String(thread));
  return () => {
    for (const id of readProc(join(group, 'tasks')).match(/\d+/g) ?? [])
      writeFileSync(join(former, 'tasks'), id);
    rmdirSync(group);
  };
}

/** The folders of the group that a process or thread is in, and of the group for its limit. */
function groupsOf(id: number): { former: string; group: string } {
  const root = isV1() ? V1 : V2;
  const line = isV1() ? /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m : /^0::(.*)$/m;
  return {
    former: join(root, line.exec(readProc(`/proc/${String(id)}/cgroup`))?.[1] ?? ''),
    group: join(root, `polymq-bench-${String(id)}`),
  };
}
