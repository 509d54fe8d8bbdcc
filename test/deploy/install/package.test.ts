import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { publint } from 'publint';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectClient } from '../../support/protocol-helpers/mcp.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';
import { INSTALL_MS_MAX, testInstallation } from './installed.ts';
import { freshClone, launch, root, run } from './project.ts';

const folder = temporaryFolder();
const clone = join(folder.path, 'clone');
/** The space and the `#` break every path that is used as a URL without being converted. */
const project = join(folder.path, 'my app #tarball');
const busybox = program('busybox', 'true');
let tarball = '';

beforeAll(async () => {
  freshClone(clone);
  // Stands for `npm ci`, which git.test.ts runs for real.
  symlinkSync(join(root, 'node_modules'), join(clone, 'node_modules'));
  tarball = join(clone, (await run(clone, ['npm', 'pack', '--silent'])).out.trim());
}, INSTALL_MS_MAX);
afterAll(() => folder.remove());

describe('the package installed from a tarball', () => {
  const main = join(project, 'node_modules/polymq/dist/app/main.js');
  testInstallation(project, () => [tarball]);

  it('passes publint', async () => {
    // Given the tarball itself, publint searches the whole list of files for each of them.
    const pkgDir = join(project, 'node_modules/polymq');
    const { messages } = await publint({ pkgDir, pack: false, strict: true, level: 'warning' });
    // This rule searches the text, and takes the `__esModule` marks of the modules inside that bundle for its own.
    const mistaken = ({ code, args }: (typeof messages)[number]): boolean =>
      code === 'CJS_WITH_ESMODULE_DEFAULT_EXPORT' && args.filePath === '/dist/vendor/fastify.cjs';
    expect(messages.filter((message) => !mistaken(message))).toEqual([]);
  });

  it('runs a broker without changing a V8 flag or adding a process handler, and lets its host exit', async () => {
    writeFileSync(
      join(project, 'host.js'),
      `import { cachedDataVersionTag } from 'node:v8';
      // The tag changes with V8's flags.
      const state = () => ({ flags: cachedDataVersionTag(), events: process.eventNames().map(String) });
      const before = state();
      const { startPolymq } = await import('polymq');
      const on = { enable: true, port: 0 };
      const broker = await startPolymq({ config: {
        host: '127.0.0.1', api: { port: 0 }, store: { path: 'data' }, grpc: on, rest: on,
        connectors: { aws: on, amqp: on, kafka: on, gcp: { enable: true }, pubSub: { port: 0 } },
      } });
      const result = { before, running: state(), listeners: broker.addresses.length };
      await broker.stop();
      console.log(JSON.stringify(result));`,
    );
    const result = JSON.parse((await run(project, [process.execPath, 'host.js'])).out);
    expect(result).toEqual({ before: result.before, running: result.before, listeners: 7 });
  });

  it('has types that compile strictly and reject a wrong setting', async () => {
    writeFileSync(
      join(project, 'typed.ts'),
      `import { startPolymq, type RunningBroker } from 'polymq';
      const broker: RunningBroker = await startPolymq({ config: { store: { engine: 'memory' } } });
      export const port: number = broker.address('api').port;
      // @ts-expect-error there is no such engine
      await startPolymq({ config: { store: { engine: 'tape' } } });
      // @ts-expect-error the core is not public
      broker.broker;`,
    );
    const testing = `import { startTestBroker } from 'polymq/testing';
      export async function test(): Promise<string> {
        const queues = ['plain', { name: 'slow', attributes: { DelaySeconds: '5', VisibilityTimeout: 30 } }];
        await using mq = await startTestBroker({ config: { connectors: { aws: { queues } } } });
        // @ts-expect-error there is no such setting
        await startTestBroker({ config: { connectors: { aws: { queus: [] } } } });
        return mq.env.AMQP_URL;
      }`;
    const kits = ['kit.mts', 'kit.cts'];
    for (const file of kits) writeFileSync(join(project, file), testing);
    symlinkSync(join(root, 'node_modules/@types'), join(project, 'node_modules/@types'));
    for (const typescript of ['typescript', '@typescript/native']) {
      const tsc = [
        process.execPath,
        join(root, 'node_modules', typescript, 'bin/tsc'),
        '--noEmit',
        '--strict',
      ];
      expect((await run(project, [...tsc, '--module', 'nodenext', 'typed.ts', ...kits])).out).toBe('');
    }
  });

  it('has the libraries that `polymq mcp` needs', async () => {
    const { client } = await connectClient(
      new StdioClientTransport({ command: process.execPath, args: [main, 'mcp'] }),
    );
    expect((await client.listTools()).tools.map(({ name }) => name)).toContain('trace');
  });

  it('loads every module that uses a vendored library, and names none that is not installed', async () => {
    const dist = join(main, '../..');
    const modules = readdirSync(dist, { recursive: true, encoding: 'utf8' })
      .filter((path) => /\.(js|d\.ts)$/.test(path) && !path.startsWith('vendor'))
      .map((path) => ({ path, code: readFileSync(join(dist, path), 'utf8') }));
    const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    const absent = Object.keys(devDependencies);
    const loadsAbsent = new RegExp(
      `(from |(import|require[$\\d]*|resolve|\\))\\()["'](${absent.join('|')})["'/]`,
    );
    // The connectors' client examples are text.
    const broken = modules.filter(({ code }) => loadsAbsent.test(code.replace(/`[^`]*`/g, '')));
    expect(broken.map(({ path }) => path)).toEqual([]);
    const users = modules.filter(({ code }) => code.includes('"#vendor/'));
    for (const library of ['fastify', 'modelcontextprotocol-server', 'opentelemetry-sdk-trace'])
      expect(
        users.some(({ code }) => code.includes(`"#vendor/${library}`)),
        library,
      ).toBe(true);
    writeFileSync(
      join(project, 'deep.js'),
      users.map(({ path }) => `import './node_modules/polymq/dist/${path}';`).join(''),
    );
    await run(project, [process.execPath, 'deep.js']);
    const notices = readFileSync(join(dist, 'vendor/LICENSES.txt'), 'utf8');
    for (const name of ['fastify', 'zod', '@opentelemetry/core']) expect(notices).toContain(`==== ${name} `);
  });

  it('still runs as dist/app/main.js', async () => {
    expect((await run(project, [process.execPath, main, '--version'])).out).toMatch(/^\d+\.\d+\.\d+/);
  });

  it.skipIf(busybox === undefined)("has a shebang that BusyBox's env accepts", async () => {
    // The kernel passes everything after the interpreter as one argument.
    const [, argument = ''] = /^#!\/usr\/bin\/env (.*)\n/.exec(readFileSync(main, 'utf8')) ?? [];
    expect((await run(project, [busybox!, 'env', argument, main, '--version'])).out).toMatch(/^\d+\./);
  });
});

it.skipIf(busybox === undefined)("npm start serves and drains under BusyBox's shell", async () => {
  const shell = join(folder.path, 'busybox/sh');
  mkdirSync(join(shell, '..'));
  symlinkSync(busybox!, shell);
  const broker = await launch(clone, ['npm', 'start', `--script-shell=${shell}`]);
  try {
    expect(await broker.stop()).toEqual({ code: 0, log: expect.stringContaining('"message":"stopped"') });
  } finally {
    broker.dispose();
  }
});
