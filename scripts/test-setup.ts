// `npm run test:setup [-- --extended]`: installs the clients, servers and tools of CI's suites, and with the flag also those of
// `npm run test:extended`. The tests themselves change nothing on the machine and download nothing.
import { spawn, spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  ARM64_NODE,
  DOTNET_PREFIX,
  dotnetSdk,
  foreignTools,
  lookAgain,
  missingDebianPackages,
  MOSQUITTO,
  mosquittoServer,
  program,
  TOOLS,
  WINDOWS_NODE,
} from '../test/support/harness/foreign.ts';
import { temporaryFolder } from '../test/support/harness/folder.ts';
import { RABBITMQ_4, rabbitMq4Installed } from '../test/clients/amqp/rabbitmq.ts';
import { buildCurrentNats } from './build-nats.ts';
import { buildRelease, RELEASE } from './build-release.ts';
import { installDebianPackages } from './debian-packages.ts';
import { PORTABLE_NODE } from './portable-node.ts';
import { isLocalPortable } from './release/node-runtimes.ts';

const root = join(import.meta.dirname, '..');
const { extended } = parseArgs({ options: { extended: { type: 'boolean', default: false } } }).values;
const STEP_MS_MAX = 600_000;
const WINDOWS_NODE_VERSION = '26.15.0';
/** The newest release that Go can install as a module. */
const H2SPEC_VERSION = '2.2.1+incompatible';
/** Packages of conda-forge, with the command that each brings. */
const CONDA_PACKAGES = { 'kubernetes-helm': 'helm', 'docker-compose': 'docker-compose' };

function run(command: string, args: readonly string[], options: SpawnSyncOptions = {}): boolean {
  const stdio: SpawnSyncOptions['stdio'] = ['ignore', 'ignore', 'inherit'];
  // On Windows npm is a batch file, which only a shell can start.
  const shell = process.platform === 'win32';
  return spawnSync(command, args, { stdio, shell, timeout: STEP_MS_MAX, ...options }).status === 0;
}

function installCondaPackages(): void {
  const wanted = Object.entries(CONDA_PACKAGES).flatMap(([name, command]) =>
    program(command, 'version') === undefined ? [name] : [],
  );
  if (wanted.length === 0 || program('micromamba') === undefined) return;
  console.log(`Installing from conda-forge into .cache/tools: ${wanted.join(' ')}`);
  const verb = existsSync(join(TOOLS, 'conda-meta')) ? 'install' : 'create';
  run('micromamba', [verb, '-y', '-p', TOOLS, '-c', 'conda-forge', ...wanted]);
}

function installRabbitMq4(): void {
  if (rabbitMq4Installed) return;
  console.log('Installing RabbitMQ 4 from conda-forge into .cache/rabbitmq');
  const args = [
    'create',
    '-y',
    '-p',
    RABBITMQ_4,
    '--override-channels',
    '-c',
    'conda-forge',
    'rabbitmq-server=4.2',
  ];
  if (!run('micromamba', args)) console.log('Cannot install it. The migration tests will be skipped.');
}

function installMosquitto(): void {
  if (mosquittoServer() !== undefined) return;
  console.log('Installing Mosquitto from conda-forge into .cache/mosquitto');
  const source = ['--override-channels', '-c', 'conda-forge', `mosquitto=${MOSQUITTO.version}`];
  if (!run('micromamba', ['create', '-y', '-p', MOSQUITTO.prefix, ...source]))
    console.log('Cannot install it. The comparison with Mosquitto will be skipped.');
}

function installDotnet(): void {
  if (dotnetSdk() !== undefined || program('micromamba') === undefined) return;
  console.log('Installing the .NET SDK from conda-forge into .cache/sdks');
  run('micromamba', [
    'create',
    '-y',
    '-p',
    DOTNET_PREFIX,
    '-c',
    'conda-forge',
    'dotnet-sdk=8',
    'dotnet-aspnetcore=8',
  ]);
}

function buildH2spec(): void {
  if (program('h2spec') !== undefined) return;
  const go = program('go', 'version');
  if (go !== undefined) {
    console.log('Building h2spec into .cache/tools');
    const env = { ...process.env, GOBIN: join(TOOLS, 'bin'), CGO_ENABLED: '0' };
    const source = `github.com/summerwind/h2spec/cmd/h2spec@v${H2SPEC_VERSION}`;
    if (run(go, ['install', source], { env, shell: false })) return;
  }
  console.log('Cannot build h2spec, which needs Go. The HTTP/2 conformance test will be skipped.');
}

/** Unpacks npm's package with Node.js of another platform or version, so that its binary is at `path`. It replaces any other version. */
function installForeignNode(platform: string, version: string, path: string): void {
  if (process.platform !== 'linux' || process.arch !== 'x64') return;
  const cwd = join(path, '../../..');
  const archive = `node-${platform}-${version}.tgz`;
  if (existsSync(path) && existsSync(join(cwd, archive))) return;
  console.log(`Installing Node.js ${version} for ${platform} into .cache/tools`);
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  // `npm install` would refuse a package for another platform.
  if (run('npm', ['pack', '--silent', `node-${platform}@${version}`], { cwd }))
    run('tar', ['xzf', archive], { cwd });
}

/** The installation tests run npm offline, so its cache must hold what a user's `npm install` resolves today. */
function fillNpmCache(): boolean {
  console.log("Filling npm's cache with the package's dependencies");
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    dependencies: object;
  };
  const folder = temporaryFolder();
  const npm = (command: string): boolean =>
    run('npm', [command, '--no-audit', '--no-fund', '--ignore-scripts'], { cwd: folder.path });
  try {
    writeFileSync(join(folder.path, 'package.json'), JSON.stringify({ private: true, dependencies }));
    if (!npm('install')) return false;
    if (!extended) return true;
    // An install from git builds with the lock file's packages.
    for (const name of ['package.json', 'package-lock.json'])
      cpSync(join(root, name), join(folder.path, name));
    return npm('ci');
  } finally {
    folder.remove();
  }
}

/** In a process of its own, so that its steps go on while this one is blocked by another installation. */
async function installSdks(): Promise<void> {
  const script = join(import.meta.dirname, 'install-sdks.ts');
  await once(
    spawn(process.execPath, [script, ...process.argv.slice(2)], {
      stdio: ['ignore', 1, 2],
    }),
    'close',
  );
}

const background = installSdks();
installDebianPackages(missingDebianPackages(extended));
installCondaPackages();
installRabbitMq4();
installMosquitto();
if (!buildCurrentNats()) console.log('Tests will use the nats-server on PATH, if it is 2.12 or later.');
if (extended) {
  buildH2spec();
  installDotnet();
  installForeignNode('win-x64', WINDOWS_NODE_VERSION, WINDOWS_NODE);
  installForeignNode('linux-arm64', ARM64_NODE.version, ARM64_NODE.path);
  if (!isLocalPortable()) installForeignNode('linux-x64', PORTABLE_NODE.version, PORTABLE_NODE.path);
}
const isCached = fillNpmCache();
const release = buildRelease(RELEASE);
await background;

lookAgain();
for (const { name, found } of foreignTools(extended))
  console.log(`${name}: ${found ?? 'missing; its tests are skipped'}`);
console.log(`The previous release: ${release ?? 'not in the git history; the upgrade test is skipped'}`);
process.exitCode = isCached ? 0 : 1;
