import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { CONNECTORS } from '../../../src/app/connector-list.ts';
import { run } from '../../deploy/install/project.ts';
import { buildInto } from '../../support/broker/built-package.ts';
import { connectClient } from '../../support/protocol-helpers/mcp.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';

/** Without the bundle, a start loads hundreds of files. */
const START_FILES_MAX = 50;

/** Prints the URLs of all files that the process has loaded, when it exits. */
const LIST_FILES = `
import { Session } from 'node:inspector';
process.on('exit', () => {
  const session = new Session();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params }) => params.url.startsWith('file:') && console.error(params.url));
  session.post('Debugger.enable');
});`;

const project = temporaryFolder();
let installed: string;
let broker: BrokerProcess | undefined;
beforeAll(async () => {
  installed = await buildInto(project.path);
});
afterEach(() => broker?.kill());
afterAll(() => project.remove());

async function start(args: readonly string[]): Promise<BrokerProcess> {
  return (broker = await spawnBroker({
    folder: join(project.path, 'data'),
    main: join(installed, 'dist/app/main.js'),
    args,
    environment: { STORE_ENGINE: 'memory', CONNECTORS_AMQP_MANAGEMENT_PORT: '0' },
    nodeFlags: ['--import', `data:text/javascript,${encodeURIComponent(LIST_FILES)}`],
  }));
}

async function filesOfStart(args: readonly string[]): Promise<readonly string[]> {
  const started = await start(args);
  await started.kill('SIGTERM');
  return started.errorOutput().match(/^file:.*/gm) ?? [];
}

describe('the bundled command', () => {
  it.each(['--all', '--profile=dev'])('starts with %s from a few files of the bundle', async (flag) => {
    const files = await filesOfStart([flag]);
    expect(files.filter((file) => !file.includes('/dist/bundle/'))).toEqual([
      expect.stringMatching(/dist\/app\/main\.js$/),
    ]);
    expect(files.length).toBeLessThanOrEqual(START_FILES_MAX);
  });

  it.each(['--all', '--profile=dev'])('loads no connector that it does not need with %s', async (flag) => {
    const files = await filesOfStart([flag, '--connectors-amqp-initial-vhost=shop']);
    const found = CONNECTORS.filter(({ name }) => files.some((file) => file.endsWith(`/bundle/${name}.js`)));
    expect(found.map(({ name }) => name)).toEqual(['amqp']);
  });

  it('finds the program of its I/O threads, and ends them at a stop', async () => {
    const started = await start(['--all', '--io-threads=1']);
    expect((await fetch(`http://127.0.0.1:${started.port('native-rest')}/ready`)).status).toBeLessThan(500);
    const metrics = await (await fetch(`http://127.0.0.1:${started.port('api')}/metrics`)).text();
    expect(metrics).toContain('polymq_io_thread_connections{thread="1"} 1');
    expect(await started.kill('SIGTERM')).toEqual({ code: 0, signal: null });
    expect(started.lines.filter(({ level }) => level === 'error')).toEqual([]);
  });

  it('finds the files and libraries that it loads on first use', async () => {
    const api = `http://127.0.0.1:${(await start(['--all'])).port('api')}`;
    for (const path of ['/metrics', '/api/v1/queues', '/api/v1/openapi.json'])
      expect((await fetch(api + path)).status, path).toBe(200);
    const args = [join(installed, 'dist/app/main.js'), 'mcp', '--api', api];
    const { call } = await connectClient(new StdioClientTransport({ command: process.execPath, args }));
    expect(await call('list_connections')).toMatchObject({ isError: false, data: { total: 0 } });
  });
});

describe('the package', () => {
  it('has its code once, with one file for each entry', () => {
    const files = readdirSync(join(installed, 'dist'), { recursive: true, encoding: 'utf8' });
    const outside = files.filter((path) => path.includes('.') && !/^(bundle|vendor|web)\b/.test(path));
    expect(outside.sort()).toEqual([
      'app/health-check.js',
      'app/index.d.ts',
      'app/index.js',
      'app/kafka-tool.js',
      'app/main.js',
      'app/testing/index.cjs',
      'app/testing/index.d.cts',
      'app/testing/index.d.ts',
      'app/testing/index.js',
      'app/testing/thread.js',
      'transport/net/threads/thread.js',
    ]);
  });

  it("exports a library that serves without changing V8's flags, and none of its own files", async () => {
    const script = `import { cachedDataVersionTag } from 'node:v8';
      const before = cachedDataVersionTag();
      const library = await import('polymq');
      const broker = await library.startPolymq({ config: { store: { engine: 'memory' }, api: { port: 0 } } });
      const { status } = await fetch('http://127.0.0.1:' + broker.address('api').port + '/api/v1/openapi.json');
      await broker.stop();
      const { code } = await import('polymq/dist/app/index.js').catch((error) => error);
      console.log(Object.keys(library).join(), status, cachedDataVersionTag() === before, code);`;
    writeFileSync(join(project.path, 'library.mjs'), script);
    const { out } = await run(project.path, [process.execPath, 'library.mjs']);
    expect(out).toBe('startPolymq 200 true ERR_PACKAGE_PATH_NOT_EXPORTED\n');
  });
});

describe('the bundle', () => {
  it('has no chunk that fails to load, and keeps the names of classes', async () => {
    const chunks = readdirSync(join(installed, 'dist/bundle')).filter((name) => name.endsWith('.js'));
    const script = `for (const name of ${JSON.stringify(chunks)})
      for (const value of Object.values(await import('./node_modules/polymq/dist/bundle/' + name)))
        if (value?.prototype instanceof Error) console.log(value.name);`;
    writeFileSync(join(project.path, 'chunks.mjs'), script);
    const names = (await run(project.path, [process.execPath, 'chunks.mjs'])).out.split('\n');
    expect(names).toContain('BrokerError');
    expect(names.filter((name) => name.includes('$'))).toEqual([]);
  });

  it("runs a test broker without changing V8's flags", async () => {
    const script = `import { cachedDataVersionTag } from 'node:v8'; import { startTestBroker } from 'polymq/testing';
      const before = cachedDataVersionTag();
      const mq = await startTestBroker();
      await (await fetch(mq.env.POLYMQ_API + '/api/v1/resources')).text();
      await mq.stop();
      console.log(cachedDataVersionTag() === before);`;
    writeFileSync(join(project.path, 'flags.mjs'), script);
    expect((await run(project.path, [process.execPath, 'flags.mjs'])).out).toBe('true\n');
  });

  it('comes with the licence notices of its libraries', () => {
    const notices = readFileSync(join(installed, 'dist/bundle/LICENSES.txt'), 'utf8');
    for (const name of ['@bufbuild/protobuf', 'commander', 'pino', 'sonic-boom', 'valibot'])
      expect(notices).toContain(`==== ${name} `);
  });
});
