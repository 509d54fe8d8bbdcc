import { expect, it } from 'vitest';
import { readCgroupCores } from '../../../base/memory/cgroup.ts';
import { threadCountFor } from './thread-count.ts';

const MIB = 2 ** 20;

it('has no I/O threads below three cores or in a small container, and at most three', () => {
  const cores = [0.5, 2, 2.9, 3, 4, 5, 64];
  expect(cores.map((count) => threadCountFor(count, Infinity))).toEqual([0, 0, 0, 1, 2, 3, 3]);
  expect([256, 511, 512, 1024].map((size) => threadCountFor(64, size * MIB))).toEqual([0, 0, 1, 3]);
});

it.each<[string, string, Record<string, string>, number]>([
  ['a system without cgroups', '', {}, Infinity],
  ['a container', '0::/\n', { 'cpu.max': '250000 100000\n' }, 2.5],
  ['a container without one', '0::/\n', { 'cpu.max': 'max 100000\n' }, Infinity],
  ["a service's parent", '0::/a/b\n', { 'a/b/cpu.max': '800000 100000\n', 'a/cpu.max': '5000 5000\n' }, 1],
  [
    'version 1',
    '4:cpu,cpuacct:/a\n',
    { 'cpu/a/cpu.cfs_quota_us': '200000\n', 'cpu/a/cpu.cfs_period_us': '100000\n' },
    2,
  ],
  [
    'version 1 without one',
    '4:cpu:/\n',
    { 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' },
    Infinity,
  ],
])('finds the CPU limit of %s', (_title, membership, files, cores) => {
  const read = (path: string): string =>
    path === '/proc/self/cgroup' ? membership : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  expect(readCgroupCores(read)).toBe(cores);
});
