import fs from 'node:fs';
import type { DiskSpace } from './file-layer.ts';

/** No file system is known to report a block size up to this one that differs from its fragment size. */
const USUAL_BLOCK_BYTES = 4096;
/** `statfs` type of FUSE, which includes virtiofs. */
const FUSE = 0x65735546;
const DF_TIMEOUT_MS = 5000;

/** Fragment sizes by directory, so that `df` runs once. */
const fragmentSizes = new Map<string, Promise<number>>();

/**
 * Linux counts free space in fragments, but Node.js reports only the preferred size of a transfer. The two differ on some file systems:
 * virtiofs on a Mac, which Docker Desktop uses for bind mounts, has fragments of 4 KiB and transfers of 1 MiB.
 */
export async function spaceOf(directory: string, totalKiB = totalKiBFromDf): Promise<DiskSpace> {
  const stat = await fs.promises.statfs(directory);
  let unit = stat.bsize;
  if (process.platform === 'linux' && unit > USUAL_BLOCK_BYTES) {
    const known = fragmentSizes.getOrInsertComputed(directory, () =>
      fragmentBytes(stat, totalKiB(directory)),
    );
    unit = await known;
  }
  return { freeBytes: stat.bavail * unit, totalBytes: stat.blocks * unit };
}

async function fragmentBytes(stat: fs.StatsFs, totalKiB: Promise<number>): Promise<number> {
  const bytes = ((await totalKiB.catch(() => NaN)) * 1024) / stat.blocks;
  // The size of some file systems changes between two calls, but a fragment is always a power of two.
  if (bytes > 0 && Number.isFinite(bytes)) return 2 ** Math.round(Math.log2(bytes));
  // Without `df`, it is safer to see too little space than too much.
  return stat.type === FUSE ? USUAL_BLOCK_BYTES : stat.bsize;
}

/** The size of a directory's file system according to POSIX `df`, which uses the fragment size. */
export async function totalKiBFromDf(directory: string): Promise<number> {
  const [{ execFile }, { promisify }] = await Promise.all([
    import('node:child_process'),
    import('node:util'),
  ]);
  const { stdout } = await promisify(execFile)('df', ['-Pk', '.'], {
    cwd: directory,
    timeout: DF_TIMEOUT_MS,
  });
  return Number(/ (\d+) +\d+ +\d+ +\d+% /.exec(stdout)?.[1]);
}
