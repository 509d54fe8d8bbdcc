// Node.js reads only the limit of the process's own cgroup, but those of its parents bind it too, as with a systemd slice.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

type Read = (path: string) => string;

const VERSIONS = [
  {
    membership: /^0::(\/.*)$/m,
    mount: / - cgroup2 /,
    usualFolder: '/sys/fs/cgroup',
    // Above memory.high, the kernel slows the process almost to a halt.
    files: ['memory.max', 'memory.high'],
  },
  {
    membership: /^\d+:(?:\w+,)*memory(?:,\w+)*:(\/.*)$/m,
    mount: / - cgroup \S+ \S*\bmemory\b/,
    usualFolder: '/sys/fs/cgroup/memory',
    // The limit in memory.stat includes the parents that a container cannot see.
    files: ['memory.limit_in_bytes', 'memory.stat'],
  },
] as const;
const LIMIT = /^(?:hierarchical_memory_limit )?([1-9]\d*)$/m;

/** The lowest memory limit of this process's cgroup and its parents, or Infinity. `read` gives '' for a missing file. */
export function readCgroupLimit(read: Read = readOrEmpty): number {
  const memberships = read('/proc/self/cgroup');
  const mounts = read('/proc/self/mountinfo').split('\n');
  const limits = VERSIONS.flatMap(({ membership, mount, usualFolder, files }) => {
    const own = membership.exec(memberships)?.[1];
    if (own === undefined) return [];
    const roots = new Map([[usualFolder, '/'], ...mounts.filter((line) => mount.test(line)).map(parseMount)]);
    return [...roots]
      .flatMap(([folder, root]) => visibleFolders(own, folder, root))
      .flatMap((folder) =>
        files.map((file) => Number(LIMIT.exec(read(`${folder}/${file}`))?.[1] ?? Infinity)),
      );
  });
  return Math.min(...limits);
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
