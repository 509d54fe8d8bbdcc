// Node.js reads only the limit of the process's own cgroup, but those of its parents bind it too, as with a systemd slice.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

type Read = (path: string) => string;

/** Above memory.high, the kernel slows the process almost to a halt. Version 1's memory.stat includes the parents that a container cannot see. */
const MEMORY_FILES = ['memory.max', 'memory.high', 'memory.limit_in_bytes', 'memory.stat'];
const MEMORY_LIMIT = /^(?:hierarchical_memory_limit )?([1-9]\d*)$/m;
const CPU_LIMIT = /^(\d+)\s+(\d+)\s*$/;

/** The lowest memory limit of this process's cgroup and its parents, or Infinity. `read` gives '' for a missing file. */
export function readCgroupLimit(read: Read = readOrEmpty): number {
  const limits = foldersOf('memory', read).flatMap((folder) =>
    MEMORY_FILES.map((file) => Number(MEMORY_LIMIT.exec(read(`${folder}/${file}`))?.[1] ?? Infinity)),
  );
  return Math.min(...limits);
}

/** The same for the CPU limit, in cores. */
export function readCgroupCores(read: Read = readOrEmpty): number {
  const limits = foldersOf('cpu', read).map((folder) => {
    const text = ['cpu.max', 'cpu.cfs_quota_us', 'cpu.cfs_period_us'].map((file) =>
      read(`${folder}/${file}`),
    );
    const [, quota, period] = CPU_LIMIT.exec(text.join('')) ?? [];
    return quota === undefined ? Infinity : Number(quota) / Number(period);
  });
  return Math.min(...limits);
}

/** The folders of this process's cgroup and its parents, in both versions of cgroups. */
function foldersOf(controller: 'memory' | 'cpu', read: Read): readonly string[] {
  const memberships = read('/proc/self/cgroup');
  const mounts = read('/proc/self/mountinfo').split('\n');
  const versions = [
    { membership: /^0::(\/.*)$/m, mount: / - cgroup2 /, usualFolder: '/sys/fs/cgroup' },
    {
      membership: new RegExp(String.raw`^\d+:(?:\w+,)*${controller}(?:,\w+)*:(/.*)$`, 'm'),
      mount: new RegExp(String.raw` - cgroup \S+ \S*\b${controller}\b`),
      usualFolder: `/sys/fs/cgroup/${controller}`,
    },
  ];
  return versions.flatMap(({ membership, mount, usualFolder }) => {
    const own = membership.exec(memberships)?.[1];
    if (own === undefined) return [];
    const roots = new Map([[usualFolder, '/'], ...mounts.filter((line) => mount.test(line)).map(parseMount)]);
    return [...roots].flatMap(([folder, root]) => visibleFolders(own, folder, root));
  });
}

/** A line of mountinfo: the mount's folder, and the cgroup that appears there. */
function parseMount(line: string): readonly [folder: string, root: string] {
  const [root = '', folder = ''] = line
    .split(' ')
    .slice(3, 5)
    .map((field) =>
      field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8))),
    );
  return [folder, root];
}

/** The folders of the cgroup `own` and of its parents, as far as a mount shows them. */
function visibleFolders(own: string, folder: string, root: string): readonly string[] {
  const prefix = root === '/' ? root : `${root}/`;
  const below = own.slice(prefix.length).split('/').filter(Boolean);
  // A cgroup outside the process's cgroup namespace is shown with `..`.
  if (!`${own}/`.startsWith(prefix) || below.includes('..')) return [];
  return [folder, ...below.map((_, index) => posix.join(folder, ...below.slice(0, index + 1)))];
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
