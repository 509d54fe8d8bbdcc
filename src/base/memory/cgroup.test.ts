import { expect, it } from 'vitest';
import { readCgroupLimit } from './cgroup.ts';

const V1_UNLIMITED = '9223372036854771712';
const v1Mount = (root: string, folder = 'memory'): string =>
  `40 36 0:36 ${root} /sys/fs/cgroup/${folder} ro,relatime master:9 - cgroup cgroup rw,cpu,memory`;

/** Files are named from /sys/fs/cgroup. */
type Case = [
  title: string,
  membership: string,
  files: Record<string, string | number>,
  limit: number,
  mounts?: string,
];

it.each<Case>([
  ['no cgroups', '', {}, Infinity],
  ['no limit', '0::/a', { 'a/memory.max': 'max', 'a/memory.high': 'max' }, Infinity],
  ['a slice two levels up', '0::/a/b/c', { 'a/memory.max': 500, 'a/b/c/memory.max': 900 }, 500],
  ['a lower limit of its own', '0::/a/b', { 'a/memory.max': 500, 'a/b/memory.max': 200 }, 200],
  ["a parent's memory.high", '0::/a/b', { 'a/memory.max': 500, 'a/memory.high': 400 }, 400],
  ['colons and spaces in a name', '0::/a:b c/d', { 'a:b c/memory.max': 500 }, 500],
  ["a sibling's limit", '0::/a/b', { 'a/c/memory.max': 500 }, Infinity],
  ["a container's namespace", '0::/', { 'memory.max': 500 }, 500],
  ['a service in a container', '0::/system.slice/a.service', { 'memory.max': 500 }, 500],
  ['a process outside its namespace', '0::/../a', { 'memory.max': 500 }, Infinity],
  [
    'another mount point',
    '0::/a/b',
    { 'v 2/a/memory.max': 500 },
    500,
    '42 36 0:42 / /sys/fs/cgroup/v\\0402 rw - cgroup2 none rw',
  ],
  [
    'a parent in v1',
    '5:cpu:/x\n4:memory:/a/b\n0::/',
    { 'memory/a/memory.limit_in_bytes': 500, 'memory/a/b/memory.limit_in_bytes': V1_UNLIMITED },
    500,
  ],
  [
    'joined controllers in v1',
    '4:cpu,memory:/a/b',
    { 'both/a/memory.limit_in_bytes': 500 },
    500,
    v1Mount('/', 'both'),
  ],
  [
    'a hidden parent in v1',
    '4:memory:/ecs/task/c',
    { 'memory/memory.stat': 'cache 7\nhierarchical_memory_limit 500\nrss 9' },
    500,
    v1Mount('/ecs/task/c'),
  ],
  [
    'a slice in a v1 container',
    '4:memory:/docker/c/a/b',
    { 'memory/a/memory.limit_in_bytes': 500 },
    500,
    v1Mount('/docker/c'),
  ],
  [
    "another cgroup's mount",
    '4:memory:/docker/c2',
    { 'memory/memory.limit_in_bytes': 500 },
    Infinity,
    v1Mount('/docker/c'),
  ],
])('finds the memory limit with %s', (...[, membership, files, limit, mounts = '']) => {
  const all: Case[2] = { ...files, '/proc/self/cgroup': membership, '/proc/self/mountinfo': mounts };
  expect(readCgroupLimit((path) => `${all[path.replace('/sys/fs/cgroup/', '')] ?? ''}\n`)).toBe(limit);
});
