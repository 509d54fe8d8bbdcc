// A stand-in for the `node:slim` image, so that the build needs no image registry: a minimal Debian 12 with this machine's Node.js and npm.
import { cpSync, existsSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { outputOf, run, WORKSPACE } from './workspace.ts';

const SUITE = 'bookworm';
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Makes the image unless Podman has it. Returns the value of the Dockerfile's NODE_VERSION that selects it. */
export function ensureBaseImage(): string {
  const version = process.versions.node;
  const image = `node:${version}-slim`;
  if (outputOf('podman', ['images', '--quiet', image]) !== '') return version;
  const archive = join(WORKSPACE, `base-${SUITE}-node-${version}.tar`);
  if (!existsSync(archive)) writeArchive(archive);
  run('podman', ['import', '--quiet', '--change', `ENV PATH=${PATH}`, archive, image]);
  return version;
}

function writeArchive(archive: string): void {
  console.log('Making the base image with debootstrap');
  const root = join(WORKSPACE, 'base');
  rmSync(root, { recursive: true, force: true });
  // The mirror that this machine's apt uses; on another system, debootstrap's default.
  const targets = outputOf('apt-get', ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']);
  const mirror = targets.split('\n').filter((url) => url.startsWith('http:'));
  // Node.js needs libatomic.
  run('debootstrap', ['--variant=minbase', '--include=libatomic1', SUITE, root, ...mirror.slice(0, 1)], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  run('chroot', [root, 'useradd', '--uid', '1000', '--user-group', '--create-home', 'node']);
  for (const cache of ['var/cache/apt/archives', 'var/lib/apt/lists']) {
    rmSync(join(root, cache), { recursive: true });
    mkdirSync(join(root, cache));
  }
  copyNode(join(root, 'usr/local'));
  // debootstrap can leave /proc mounted in the folder.
  outputOf('umount', [join(root, 'proc')]);
  run('tar', ['--create', '--one-file-system', '--file', `${archive}.part`, '--directory', root, '.']);
  renameSync(`${archive}.part`, archive);
  run('rm', ['-rf', '--one-file-system', root]);
}

function copyNode(prefix: string): void {
  cpSync(process.execPath, join(prefix, 'bin/node'));
  const npm = dirname(dirname(realpathSync(outputOf('sh', ['-c', 'command -v npm']))));
  cpSync(npm, join(prefix, 'lib/node_modules/npm'), { recursive: true, verbatimSymlinks: true });
  for (const name of ['npm', 'npx'])
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, join(prefix, 'bin', name));
}
