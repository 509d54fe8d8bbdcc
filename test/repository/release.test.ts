import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { ZipBuffer } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { buildArchive } from '../../scripts/release/archive.ts';
import { buildPackages } from '../../scripts/release/build-packages.ts';
import { textEntry } from '../../scripts/release/entries.ts';
import { officialRuntimes, PLATFORMS } from '../../scripts/release/node-runtimes.ts';
import { nodeSupportProblem } from '../../scripts/release/node-support.ts';
import { ROOT, VERSION } from '../../scripts/release/stage.ts';
import type { PackageStep } from '../../scripts/release/step.ts';
import { tarGz } from '../../scripts/release/tar.ts';
import { unzipFile, zip } from '../../scripts/release/zip.ts';
import { temporaryFolder } from '../support/harness/folder.ts';

/** The test vector for "abc" in FIPS 180. */
const SHA256_OF_ABC = 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad';

const NOW = new Date('2026-05-01T00:00Z');

function emptyFolder(): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return folder.path;
}

function step(name: string, build: PackageStep['build'], missing?: string): PackageStep {
  return { name, build, missing: () => missing };
}

it('a release has only the files of complete steps, with checksums, and names the other steps', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(join(folder.path, 'stale.tgz'), '');
  const steps = [
    step('broken', ({ output }) => {
      writeFileSync(join(output, 'half.whl'), '');
      throw new Error('no space');
    }),
    step('empty', () => undefined),
    step('java', () => expect.unreachable(), 'Maven'),
    step('good', ({ output }) => writeFileSync(join(output, 'good.tgz'), 'abc')),
  ];
  const lines: string[] = [];

  const outcome = await buildPackages(
    steps,
    folder.path,
    () => expect.unreachable(),
    (line) => lines.push(line),
  );

  expect(outcome).toEqual({ skipped: ['java'], failed: ['broken', 'empty'] });
  expect(lines).toContain('java: skipped, because it needs Maven');
  expect(lines).toContain('broken: failed: no space');
  expect(readdirSync(folder.path).sort()).toEqual(['SHA256SUMS', 'good.tgz']);
  expect(readFileSync(join(folder.path, 'SHA256SUMS'), 'utf8')).toBe(`${SHA256_OF_ABC}  good.tgz\n`);
});

it('knows when the support of a Node.js ends', () => {
  expect(nodeSupportProblem('26.14.0', new Date('2029-04-30T23:59Z'))).toBeUndefined();
  expect(nodeSupportProblem('26.14.0', new Date('2029-05-01T00:00Z'))).toContain('ended on 2029-04-30');
  expect(nodeSupportProblem('99.0.0', NOW)).toContain('unknown');
});

it.each(['24.20.0', '26.2.0', '26.13.1'])('ships no Node.js %s, which is too old for Polymq', (version) => {
  expect(nodeSupportProblem(version, NOW)).toContain('needs Node.js 26.14 or later');
});

it('a zip archive keeps file modes, and is the same at any time and in any time zone', () => {
  const script = `
    import { zip } from ${JSON.stringify(new URL('../../scripts/release/zip.ts', import.meta.url).href)};
    const bytes = Buffer.from('text '.repeat(100));
    process.stdout.write(zip([{ name: 'run', bytes, isExecutable: true }, { name: 'read', bytes }], 'deflate'));`;
  const [east, west] = ['Asia/Tokyo', 'America/Lima'].map(
    (zone) =>
      spawnSync(process.execPath, ['--input-type=module', '--eval', script], {
        env: { ...process.env, TZ: zone },
      }).stdout,
  );
  expect(east).toEqual(west);
  const files = new ZipBuffer(east!);
  expect(['run', 'read'].map((name) => files.get(name).mode)).toEqual([0o755, 0o644]);
  expect(files.get('run').modified).toEqual(new Date(2000, 0, 1));
});

describe("Node.js's official archives", () => {
  /** A folder with the names and layout of nodejs.org. Each binary is the name of its archive's platform. */
  function standIns(version = '26.15.1'): string {
    const folder = emptyFolder();
    const names = ['darwin-arm64', 'darwin-x64', 'linux-arm64', 'linux-x64-musl', 'linux-x64', 'win-x64'];
    const lines = names.map((name) => {
      const root = `node-v${version}-${name}`;
      const isZip = name.startsWith('win');
      const file = `${root}.${isZip ? 'zip' : 'tar.gz'}`;
      const entries = [
        textEntry(`${root}/node_modules/npm/LICENSE`, 'of npm'),
        textEntry(`${root}/${isZip ? 'node.exe' : 'bin/node'}`, name),
        textEntry(`${root}/LICENSE`, 'of Node.js'),
      ];
      const bytes = (isZip ? zip : tarGz)(entries, 'deflate');
      writeFileSync(join(folder, file), bytes);
      return `${'0'.repeat(64)}  ${root}.tar.xz\n${createHash('sha256').update(bytes).digest('hex')}  ${file}\n`;
    });
    writeFileSync(join(folder, 'SHASUMS256.txt'), lines.join(''));
    return folder;
  }

  async function serve(folder: string): Promise<string> {
    const server = createServer(({ url = '' }, response) => {
      const file = join(folder, basename(url));
      if (url.startsWith('/latest/')) response.writeHead(302, { location: `/v26/${basename(url)}` }).end();
      else if (dirname(url) === '/v26' && existsSync(file)) response.end(readFileSync(file));
      else response.writeHead(404).end();
    });
    onTestFinished(() => server.close().closeAllConnections());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/latest/`;
  }

  describe.each([
    ['a folder', async (folder: string) => folder],
    ['a server', serve],
  ])('from %s', (_, sourceOf) => {
    it("give each platform's binary and licence", async () => {
      const runtimes = await officialRuntimes(await sourceOf(standIns()), PLATFORMS, NOW);
      expect(runtimes).toEqual(
        PLATFORMS.map((platform) => ({
          platform,
          version: '26.15.1',
          binary: Buffer.from(`${platform.replace('win32', 'win')}\n`),
          licence: Buffer.from('of Node.js\n'),
        })),
      );
    });

    it('are refused if one is changed, missing or not listed', async () => {
      const folder = standIns();
      const source = await sourceOf(folder);
      const take = (platform: string) => officialRuntimes(source, [platform], NOW);
      writeFileSync(join(folder, 'node-v26.15.1-win-x64.zip'), 'abc');
      await expect(take('win32-x64')).rejects.toThrow(`has the SHA-256 ${SHA256_OF_ABC}, but`);
      rmSync(join(folder, 'node-v26.15.1-darwin-x64.tar.gz'));
      await expect(take('darwin-x64')).rejects.toThrow(/cannot get node-v26.15.1-darwin-x64.*--node local/);
      writeFileSync(join(folder, 'SHASUMS256.txt'), '<html>');
      await expect(take('linux-x64')).rejects.toThrow('lists no node-v*-linux-x64.tar.gz');
    });
  });

  it('are refused if their version has no support', async () => {
    await expect(officialRuntimes(standIns(), PLATFORMS, new Date('2030-01-01'))).rejects.toThrow('ended on');
  });
});

describe('an archive', () => {
  const LONG_PATH = `node_modules/${'folder/'.repeat(20)}file.js`;

  function build(platform: string): string {
    const folder = join(emptyFolder(), 'staged');
    mkdirSync(dirname(join(folder, LONG_PATH)), { recursive: true });
    writeFileSync(join(folder, LONG_PATH), 'long');
    writeFileSync(join(folder, 'script'), '#!/bin/sh\n', { mode: 0o644 });
    const binary = Buffer.from('#!/bin/sh\nprintf "%s\\n" "$@"\nexit 7\n');
    const runtime = { platform, version: '26.15.1', binary, licence: Buffer.from('of Node.js') };
    return buildArchive(dirname(folder), { folder, compression: 'deflate' }, runtime);
  }

  it.skipIf(process.platform === 'win32')('runs its own Node.js, from any path and through a link', () => {
    const folder = join(emptyFolder(), 'my tools');
    mkdirSync(folder);
    execFileSync('tar', ['xzf', build('darwin-arm64'), '-C', folder]);
    const root = `polymq-${VERSION}-darwin-arm64`;
    symlinkSync(`${root}/bin/polymq`, join(folder, 'polymq'));
    const { status, stdout } = spawnSync(join(folder, 'polymq'), ['a b'], { encoding: 'utf8' });
    expect([status, stdout]).toEqual([
      7,
      expect.stringContaining(`my tools/${root}/dist/app/main.js\na b\n`),
    ]);
    expect(readFileSync(join(folder, root, LONG_PATH), 'utf8')).toBe('long');
    expect(spawnSync(join(folder, root, 'script')).status).toBe(0);
  });

  it('is a zip with a batch file for Windows, whatever system builds it', () => {
    const file = build('win32-x64');
    const root = `polymq-${VERSION}-win32-x64`;
    const text = (name: string): string => unzipFile(readFileSync(file), `${root}/${name}`).toString();
    expect(basename(file)).toBe(`${root}.zip`);
    expect(text('bin/polymq.cmd')).toMatch(/\\runtime\\node\.exe" ".*\\dist\\app\\main\.js" %\*\r\n/);
    expect(text('runtime/node.exe')).toContain('exit 7');
  });
});

it.each([
  ['CHANGELOG.md', /^## (\d\S+)/m],
  ['package-lock.json', /"version": "(.+)"/],
  ['docs/openapi.json', /"version": "(.+)"/],
  ['deploy/helm/polymq/Chart.yaml', /^appVersion: (.+)/m],
  ['deploy/README.md', /polymq-([\d.]+)\.tgz/],
  ['docs/install.md', /polymq-([\d.]+)\.tgz/],
  ['README.md', /polymq-([\d.]+)\.tgz/],
  ['examples/testing/spring-boot/pom.xml', /polymq-junit<.*\s+<version>(.+)</],
])("%s has the package's version", (file, pattern) => {
  expect(pattern.exec(readFileSync(join(ROOT, file), 'utf8'))?.[1]).toBe(VERSION);
});
