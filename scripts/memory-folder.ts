import { readFileSync, statfsSync } from 'node:fs';

const FOLDER = '/dev/shm';
/** Docker gives a container only 64 MiB there. */
const FREE_BYTES_MIN = 8 * 2 ** 30;

/** A folder in memory that can take the place of the temporary folder: it is large, and its programs can be run. */
export function memoryFolder(): string | undefined {
  if (process.platform !== 'linux') return undefined;
  const mount = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .findLast((line) => line.includes(` ${FOLDER} `));
  if (mount === undefined || !mount.includes(' tmpfs rw') || mount.includes('noexec')) return undefined;
  const { bavail, bsize } = statfsSync(FOLDER);
  return bavail * bsize >= FREE_BYTES_MIN ? FOLDER : undefined;
}
