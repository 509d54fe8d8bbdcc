import { spawn, spawnSync } from 'node:child_process';
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import {
  CreateQueueCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { nodeVersionProblem } from '../../../src/app/version.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program, WINDOWS_NODE } from '../../support/harness/foreign.ts';
import { loopbackEnvironment } from '../../support/broker/process.ts';
import { dashboardScript, demo, readyAddresses, root, userEnvironment, type Addresses } from './project.ts';

const START_MS_MAX = 120_000;
const STORE = 'C:\\polymq data';

const wine = program('wine', '');
const folder = temporaryFolder();
const clone = join(folder.path, 'my clone');
const nodeExe = join(folder.path, 'bin', 'node.exe');
afterAll(() => folder.remove());

/** Wine shows the Linux file system as drive Z. */
const onWindows = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

const env = {
  ...userEnvironment,
  ...loopbackEnvironment(STORE),
  WINEPREFIX: join(folder.path, 'wine'),
  WINEPATH: onWindows(dirname(nodeExe)),
  WINEDEBUG: '-all',
  // Without this, Wine offers to download Mono and Gecko.
  WINEDLLOVERRIDES: 'mscoree,mshtml=',
};

/**
 * V8 reserves address space with placeholders if Windows has `VirtualAlloc2`. Wine 8 has that function but refuses placeholders,
 * so Node.js 26 crashes before it runs any script. This copy looks up another name, and so uses V8's fallback for older Windows.
 */
function copyNodeForWine(): void {
  const bytes = readFileSync(WINDOWS_NODE);
  const at = bytes.indexOf('VirtualAlloc2\0');
  expect(at).toBeGreaterThan(0);
  bytes.write('VirtualAllocX', at);
  mkdirSync(dirname(nodeExe));
  writeFileSync(nodeExe, bytes);
}

let runs = 0;

/** Starts Node's Windows build. Its output goes to a file, because under Wine it cannot write to a Linux pipe. */
function node(...args: string[]): { output(): string; code: Promise<number | null> } {
  const file = join(folder.path, `output-${++runs}`);
  const fd = openSync(file, 'a');
  const child = spawn(wine!, [nodeExe, ...args], { cwd: clone, env, stdio: ['ignore', fd, fd] });
  closeSync(fd);
  return {
    output: () => readFileSync(file, 'utf8'),
    code: new Promise((resolve) => child.once('exit', resolve)),
  };
}

const polymq = (...args: string[]) => node('dist\\app\\main.js', ...args);

function ready(started: { output(): string }): Promise<Addresses> {
  return vi.waitFor(
    () => {
      const addresses = readyAddresses(started.output());
      if (addresses === undefined) throw new Error(`The broker is not ready:\n${started.output()}`);
      return addresses;
    },
    { timeout: START_MS_MAX, interval: 200 },
  );
}

/** Kills every Windows process of this test, as a power cut would. */
function crash(): void {
  spawnSync('wineserver', ['--kill'], { env });
  spawnSync('wineserver', ['--wait'], { env });
}

function sqsAt(addresses: Addresses): SQSClient {
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  return new SQSClient({
    endpoint: `http://${addresses['aws']}`,
    region: 'us-east-1',
    credentials,
    useQueueUrlAsEndpoint: false,
  });
}

describe.skipIf(wine === undefined || !existsSync(WINDOWS_NODE))("Node's Windows build under Wine", () => {
  beforeAll(() => {
    // A clone that is already built, because the build tools that npm has installed here are for Linux.
    for (const name of ['src', 'web']) mkdirSync(join(clone, name), { recursive: true });
    for (const name of ['package.json', 'exec.cmd', 'scripts', 'dist'])
      cpSync(join(root, name), join(clone, name), { recursive: true });
    symlinkSync(join(root, 'node_modules'), join(clone, 'node_modules'));
    copyNodeForWine();
    // Node.js refuses to start on the Windows 7 that Wine reports by default.
    expect(spawnSync(wine!, ['winecfg', '-v', 'win10'], { env, stdio: 'ignore' }).status).toBe(0);
  }, START_MS_MAX);
  afterAll(crash);

  it('is a version that the package supports', { timeout: START_MS_MAX }, async () => {
    const run = node('--print', 'process.versions.node');
    expect(await run.code).toBe(0);
    expect(run.output()).toMatch(/^\d+\.\d+/);
    expect(nodeVersionProblem(run.output())).toBeUndefined();
  });

  it('runs a batch file beside a broker', { timeout: START_MS_MAX }, async () => {
    const script =
      'console.log(process.env.AWS_REGION, JSON.stringify(process.argv.slice(2))); process.exit(7)';
    writeFileSync(join(clone, 'tests.cjs'), script);
    writeFileSync(join(clone, 'tests.cmd'), '@node tests.cjs %*\r\n');
    const words = ['-Dtest=Orders', 'a b', 'a&b', 'say "hi"', 'C:\\my folder\\', ''];
    const run = polymq('exec', '--', 'tests', ...words);
    expect([await run.code, run.output().trim()]).toEqual([7, `us-east-1 ${JSON.stringify(words)}`]);
  });

  it(
    'runs npm start, serves all 20 pairs, locks its store and recovers it after a crash',
    { timeout: 4 * START_MS_MAX },
    async () => {
      const first = await ready(node(onWindows(realpathSync(program('npm')!)), 'start'));
      expect((await dashboardScript(first)).status).toBe(200);
      expect(await demo(first)).toContain('All 20 pairs work.');
      const { QueueUrl } = await sqsAt(first).send(new CreateQueueCommand({ QueueName: 'orders' }));
      await sqsAt(first).send(new SendMessageCommand({ QueueUrl, MessageBody: 'kept' }));

      for (const second of [polymq('serve', '--all'), polymq('store', 'verify', STORE)]) {
        expect(await second.code).toBe(1);
        expect(second.output()).toContain('is in use by process');
      }

      crash();
      const verified = polymq('store', 'verify', STORE);
      expect([await verified.code, verified.output()]).toEqual([0, expect.stringContaining('not closed')]);
      const again = await ready(polymq('serve', '--all'));
      const { Messages } = await sqsAt(again).send(new ReceiveMessageCommand({ QueueUrl }));
      expect(Messages?.map(({ Body }) => Body)).toEqual(['kept']);
    },
  );
});
