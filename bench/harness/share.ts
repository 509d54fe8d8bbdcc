import { accessSync, constants, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

/** Linux's control groups: version 1 has a tree for each controller, version 2 one for all. */
const [V1, V2] = ['/sys/fs/cgroup/cpu', '/sys/fs/cgroup'];
const PERIOD_MICROSECONDS = 20_000;
/** Two nodes, three NATS servers and the generator. */
const PROCESSES = 6;

/** The processor time that a node has for itself, in cores: a whole one where the machine has one for every process. */
export const NODE_SHARE = Math.min(1, availableParallelism() / PROCESSES);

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

/** Lets a process have `NODE_SHARE` and no more. Returns how to clear up once it has ended. */
export function limitToShare(pid: number): () => void {
  const group = join(isV1() ? V1 : V2, `polymq-bench-${String(pid)}`);
  const quota = String(Math.round(PERIOD_MICROSECONDS * NODE_SHARE));
  mkdirSync(group);
  if (isV1()) {
    writeFileSync(join(group, 'cpu.cfs_period_us'), String(PERIOD_MICROSECONDS));
    writeFileSync(join(group, 'cpu.cfs_quota_us'), quota);
  } else writeFileSync(join(group, 'cpu.max'), `${quota} ${String(PERIOD_MICROSECONDS)}`);
  writeFileSync(join(group, 'cgroup.procs'), String(pid));
  return () => rmdirSync(group);
}
