import { spawn, spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';
import { spawnDev } from '../../support/broker/dev.ts';
import { buildStages, type Image } from '../../support/deploy-files/dockerfile.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { loopbackEnvironment } from '../../support/broker/process.ts';
import { devStage, execForm, instruction, project } from './image-stages.ts';

const BUILD_MS_MAX = 600_000;

// The steps are Linux shell commands, and the health check reads /proc.
const canBuild = process.platform === 'linux' && program('npm') !== undefined;

describe.skipIf(!canBuild)("the result of the Dockerfile's steps", () => {
  let folder: ReturnType<typeof temporaryFolder>;
  let image: Image;
  let devImage: Image;
  beforeAll(async () => {
    folder = temporaryFolder();
    const stages = await buildStages(project, folder.path);
    [image, devImage] = [stages.get('server'), stages.get('dev')] as [Image, Image];
  }, BUILD_MS_MAX);
  afterAll(() => folder.remove(), BUILD_MS_MAX);

  const inImage = (word: string): string => (word.startsWith('/') ? join(image.root, word) : word);

  /** Like `docker run`, but on loopback and free ports. `args` are added to the default command. */
  async function startContainer(settings: Readonly<Record<string, string>>, args: readonly string[] = []) {
    const env = {
      PATH: [inImage('/usr/local/bin'), dirname(process.execPath)].join(':'),
      ...image.environment,
      ...loopbackEnvironment(inImage(image.environment['STORE_PATH'] ?? '')),
      ...settings,
    };
    const options = { cwd: inImage(image.workdir), env };
    const [command = '', ...rest] = [...execForm('ENTRYPOINT'), ...execForm('CMD')].map(inImage);
    const broker = spawn(command, [...rest, ...args], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
    const exited = once(broker, 'exit');
    onTestFinished(async () => {
      broker.kill('SIGKILL');
      await exited;
    });
    const log: string[] = [];
    createInterface(broker.stdout).on('line', (line) => log.push(line));
    await expect.poll(() => log.join('\n'), { timeout: 60_000 }).toContain('"message":"ready"');

    const exec = ([file = '', ...words]: readonly string[]): SpawnSyncReturns<string> =>
      spawnSync(file, words, { ...options, encoding: 'utf8' });
    // In a container the broker is process 1.
    const healthCommand = execForm('HEALTHCHECK').map((word) =>
      word.startsWith('/proc/1/') ? word.replace('1', String(broker.pid)) : inImage(word),
    );
    const stop = (): Promise<unknown> => {
      broker.kill('SIGTERM');
      return exited;
    };
    return { exec, stop, health: () => exec(healthCommand) };
  }

  it('serves the dashboard, drains on SIGTERM and keeps a message over a restart', async () => {
    const port = String(await freePort());
    const settings = { API_PORT: port, POLYMQ_API: `http://127.0.0.1:${port}` };
    const first = await startContainer(settings);
    expect(first.health()).toMatchObject({ status: 0, stdout: expect.stringContaining('answered 200') });
    expect(await (await fetch(settings.POLYMQ_API)).text()).toContain('/assets/');
    expect(first.exec(['polymq', 'send', 'orders', 'hello'])).toMatchObject({ status: 0 });
    expect(await first.stop()).toEqual([0, null]);
    expect(first.health()).toMatchObject({ status: 1, stdout: expect.stringContaining('ECONNREFUSED') });
    expect(readdirSync(inImage(instruction('VOLUME').text))).not.toEqual([]);

    // A disk alarm leaves the container healthy, and consumers can drain it.
    const second = await startContainer({
      ...settings,
      STORE_MIN_FREE_BYTES: String(Number.MAX_SAFE_INTEGER),
    });
    await expect.poll(async () => (await fetch(`${settings.POLYMQ_API}/ready`)).status).toBe(503);
    expect(second.health()).toMatchObject({ status: 0 });
    const received = second.exec(['polymq', 'receive', 'orders']);
    expect(received).toMatchObject({ status: 0, stdout: expect.stringContaining('hello') });
  });

  it('is healthy with TLS and an API port given as flags', async () => {
    const pems = writePems(folder.path, { ...(await (await TestAuthority.create()).server()) });
    const tls = ['--security-cert-filename', pems.certificate, '--security-key-filename', pems.key];
    const container = await startContainer({}, ['--api-port', String(await freePort()), ...tls]);
    expect(container.health()).toMatchObject({ status: 0, stdout: expect.stringContaining('answered 200') });
  });

  it("runs the dev target by its entry point, with init scripts and other products' health checks", async () => {
    const inDevImage = (path: string): string => join(devImage.root, path);
    const [initFolder = ''] = (devImage.environment['POLYMQ_DEV_INIT_FOLDERS'] ?? '').split(',');
    expect(initFolder).toBe('/etc/localstack/init/ready.d');
    mkdirSync(inDevImage(initFolder), { recursive: true });
    writeFileSync(inDevImage(`${initFolder}/find.sh`), 'command -v awslocal\n');
    const [entryPoint = ''] = JSON.parse(
      devStage.find(({ name }) => name === 'ENTRYPOINT')?.text ?? '',
    ) as string[];
    const environment = {
      ...devImage.environment,
      PATH: [inDevImage('/usr/local/bin'), dirname(process.execPath), '/usr/bin', '/bin'].join(':'),
      POLYMQ_DEV_HOST: '127.0.0.1',
      POLYMQ_DEV_INIT_FOLDERS: inDevImage(initFolder),
      CONNECTORS_PUB_SUB_EXTRA_PORTS: '',
      API_PORT: String(await freePort()),
    };
    const dev = await spawnDev(environment, [entryPoint]);
    expect(dev.output()).toContain(inDevImage('/opt/polymq/deploy/dev/bin/awslocal'));
    expect(dev.output()).toContain('Data is in memory');
    const check = spawnSync('rabbitmqctl', ['-q', 'status'], { env: environment });
    expect(check.status).toBe(program('curl') === undefined ? 69 : 0);
  });

  it('holds production dependencies only, none with native code or an install script', () => {
    const home = inImage(image.workdir);
    const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8')) as {
      packages: Record<string, Record<string, unknown>>;
    };
    const installed = Object.entries(lock.packages).filter(
      ([path]) => path !== '' && existsSync(join(home, path)),
    );
    expect(installed.map(([path]) => path)).toContain('node_modules/yaml');
    const unwanted = ['dev', 'devOptional', 'hasInstallScript', 'cpu', 'os'];
    expect(installed.filter(([, entry]) => unwanted.some((key) => key in entry))).toEqual([]);

    const files = readdirSync(home, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    const isNative = (file: string): boolean =>
      /(\.node|binding\.gyp)$/.test(file) || readFileSync(file).subarray(1, 4).toString() === 'ELF';
    expect(files.filter(isNative)).toEqual([]);
  });
});
