import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Entry } from './entries.ts';
import { nodeSupportProblem } from './node-support.ts';
import { runTool, type NodeRuntime } from './step.ts';
import { unzipFile } from './zip.ts';

/** The platforms of a release. Windows on arm64 emulates x64. */
export const PLATFORMS = ['linux-x64', 'linux-arm64', 'darwin-x64', 'darwin-arm64', 'win32-x64'];

/** The newest release of an LTS line. */
export const NODE_DOWNLOADS = 'https://nodejs.org/dist/latest-v26.x/';

const CHECKSUMS = 'SHASUMS256.txt';
const DOWNLOAD_MS_MAX = 900_000;

export function isWindows(platform: string): boolean {
  return platform.startsWith('win32');
}

/** The binary and its licence. They are outside bin/, so that they never replace the user's own Node.js on the path. */
export function runtimeEntries({ platform, binary, licence }: NodeRuntime): [Entry, Entry] {
  return [
    { name: isWindows(platform) ? 'runtime/node.exe' : 'runtime/node', bytes: binary, isExecutable: true },
    { name: 'runtime/LICENSE', bytes: licence },
  ];
}

/**
 * Takes Node.js out of its official archives. `source` is a folder or a URL that has them beside their SHASUMS256.txt, which also
 * tells the version. Rejects if an archive is missing or has another checksum, or if the version is no longer supported.
 */
export async function officialRuntimes(
  source: string,
  platforms: readonly string[],
  now: Date,
): Promise<NodeRuntime[]> {
  const checksums = (await read(source, CHECKSUMS)).toString();
  const runtimes: NodeRuntime[] = [];
  for (const platform of platforms) {
    const suffix = isWindows(platform) ? `${platform.replace('win32', 'win')}.zip` : `${platform}.tar.gz`;
    const line = new RegExp(
      `^([0-9a-f]{64}) [ *](node-v([\\d.]+)-${suffix.replaceAll('.', '\\.')})\\r?$`,
      'm',
    );
    const [, wanted, name = '', version = ''] = line.exec(checksums) ?? [];
    if (wanted === undefined) throw new Error(`${CHECKSUMS} in ${source} lists no node-v*-${suffix}`);
    const problem = nodeSupportProblem(version, now);
    if (problem !== undefined) throw new Error(problem);
    const archive = await read(source, name);
    const found = createHash('sha256').update(archive).digest('hex');
    if (found !== wanted)
      throw new Error(`${name} in ${source} has the SHA-256 ${found}, but ${CHECKSUMS} says ${wanted}`);
    runtimes.push({ platform, version, ...unpack(name, archive) });
  }
  return runtimes;
}

async function read(source: string, name: string): Promise<Buffer> {
  try {
    if (!/^https?:\/\//.test(source)) return readFileSync(join(source, name));
    const url = `${source.replace(/\/$/, '')}/${name}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_MS_MAX) });
    const bytes = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    return bytes;
  } catch (error) {
    const { message, cause } = error as Error;
    throw new Error(
      `cannot get ${name} from ${source} (${cause instanceof Error ? cause.message : message}). With --node, name a folder ` +
        `or URL that has Node.js's archives and ${CHECKSUMS}, or give --node local to build for this platform alone`,
      { cause: error },
    );
  }
}

function unpack(name: string, archive: Buffer): Pick<NodeRuntime, 'binary' | 'licence'> {
  const root = name.replace(/\.(zip|tar\.gz)$/, '');
  if (name.endsWith('.zip'))
    return { binary: unzipFile(archive, `${root}/node.exe`), licence: unzipFile(archive, `${root}/LICENSE`) };
  const binary = `${root}/bin/node`;
  const licence = `${root}/LICENSE`;
  const folder = mkdtempSync(join(tmpdir(), 'polymq-node-'));
  try {
    writeFileSync(join(folder, name), archive);
    // The paths are relative, because GNU tar takes a Windows drive letter for a host name.
    runTool(folder, ['tar', 'xzf', name, binary, licence]);
    return { binary: readFileSync(join(folder, binary)), licence: readFileSync(join(folder, licence)) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Where the official archives, the Windows installer and NodeSource's packages keep the licence, relative to the binary. */
const LICENCES = ['../share/doc/nodejs/LICENSE', 'LICENSE', '../LICENSE'];

function localLicence(): string | undefined {
  const folder = dirname(realpathSync(process.execPath));
  return LICENCES.map((path) => join(folder, path)).find((path) => existsSync(path));
}

/** Whether the running Node.js can be shipped. Debian's and Homebrew's builds, for example, need their system's libraries. */
export function isLocalPortable(): boolean {
  const usesSharedLibraries = Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  );
  return !usesSharedLibraries && localLicence() !== undefined;
}

/** The running Node.js. */
export function localRuntime(): NodeRuntime {
  if (!isLocalPortable())
    throw new Error('--node local needs an official build of Node.js, with its LICENSE file');
  return {
    platform: `${process.platform}-${process.arch}`,
    version: process.versions.node,
    binary: readFileSync(process.execPath),
    licence: readFileSync(localLicence()!),
  };
}
