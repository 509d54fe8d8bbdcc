import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { root, run } from '../../deploy/install/project.ts';
import { buildInto } from '../../support/broker/built-package.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const project = temporaryFolder();
afterAll(() => project.remove());

beforeAll(async () => {
  await buildInto(project.path);
});

function node(file: string, source: string, options: readonly string[], environment = {}): Promise<string> {
  writeFileSync(join(project.path, file), source);
  return run(project.path, [process.execPath, ...options, file], environment).then(
    ({ out, error }) => out + error,
  );
}

/** A test's body. `fakeTimers` and `equal` come from the test framework. */
const SCENARIO = `async () => {
  fakeTimers();
  const mq = await startTestBroker({ config: { connectors: { aws: { queues: [{ name: 'q', attributes: { DelaySeconds: 900 } }] } } } });
  const call = (query) => new Promise((resolve) => get(mq.env.AWS_ENDPOINT_URL + '/000000000000/q?' + query, { agent: false }, resolve)).then((answer) => answer.toArray());
  try {
    await call('Action=SendMessage&MessageBody=' + encodeURIComponent('{"id":9007199254740993}'));
    await mq.clock.advance(15 * 60_000);
    await call('Action=ReceiveMessage');
    const { json, messageId } = await mq.waitForMessage({ event: 'delivered', body: { id: 9007199254740993n } });
    equal(json, { id: 9007199254740993n });
    equal((await mq.trace(messageId)).events.slice(0, 3).map(({ event }) => event), ['published', 'enqueued', 'delivered']);
    await mq.faults.add({ channel: 'sqs.q', kind: 'duplicate', count: 1 });
    await mq.reset();
    equal(await mq.faults.list(), []);
    const error = await mq.waitForMessage({ timeoutMs: 1 }).catch((error) => error);
    equal([error instanceof Error, error.nearest], [true, []]);
  } finally {
    await mq.stop();
  }
}`;

const IMPORTS = `import { get } from 'node:http'; import { startTestBroker } from 'polymq/testing';`;
const EXPECT = `const equal = (found, wanted) => expect(found).toStrictEqual(wanted);`;
const JEST = [
  join(root, 'node_modules/jest/bin/jest.js'),
  '--config={"transform":{},"testRegex":"jest"}',
  '--no-watchman',
  `--cacheDirectory=${join(project.path, 'cache')}`,
];

describe('polymq/testing, with fake timers on, works under', () => {
  it('Jest in its default CommonJS mode', async () => {
    const source = `const { get } = require('node:http'); const { startTestBroker } = require('polymq/testing');
      ${EXPECT} const fakeTimers = () => jest.useFakeTimers(); test('it', ${SCENARIO}, 100_000);`;
    const output = await node('jest.cjs', source, [...JEST, '--detectOpenHandles']);
    expect(output).toMatch(/Tests: +1 passed/);
    expect(output).not.toContain('open handle');
  });

  it('Jest with ES modules', async () => {
    const source = `${IMPORTS} ${EXPECT} const fakeTimers = () => import.meta.jest.useFakeTimers(); test('it', ${SCENARIO}, 100_000);`;
    expect(await node('jest.mjs', source, ['--experimental-vm-modules', ...JEST])).toMatch(
      /Tests: +1 passed/,
    );
  });

  it('Vitest', async () => {
    const source = `${IMPORTS} ${EXPECT} const fakeTimers = () => vi.useFakeTimers(); test('it', ${SCENARIO}, 100_000);`;
    const vitest = [join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--globals'];
    expect(await node('vitest.test.mjs', source, vitest, { NO_COLOR: '1' })).toMatch(/Tests +1 passed/);
  });

  it('node:test', async () => {
    const source = `${IMPORTS} import { deepStrictEqual as equal } from 'node:assert'; import { mock, test } from 'node:test';
      const fakeTimers = () => mock.timers.enable(); test('it', ${SCENARIO});`;
    expect(await node('node.mjs', source, ['--test-reporter=tap'])).toContain('# pass 1');
  });
});

describe('with POLYMQ_KEEP_OPEN_SECONDS', () => {
  it('a failed wait keeps the broker and its traces', async () => {
    const file = join(project.path, 'kept.mjs');
    writeFileSync(
      file,
      `${IMPORTS} const mq = await startTestBroker({ config: { connectors: { aws: { queues: ['q'] } } } });
      await fetch(mq.env.AWS_ENDPOINT_URL + '/000000000000/q?Action=SendMessage&MessageBody=evidence');
      await mq.waitForMessage({ text: 'other', timeoutMs: 0 }).catch(() => mq.reset());`,
    );
    const child = spawn(process.execPath, [file], {
      env: { POLYMQ_KEEP_OPEN_SECONDS: '600' },
      detached: true,
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    let printed = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (printed += text));
    await expect.poll(() => printed, { timeout: 100_000 }).toContain('/trace\n');
    const report = await fetch(new URL('/api/v1/test/report', /http:\S+/.exec(printed)![0]));
    expect(await report.text()).toContain('evidence');
  });

  it.each([
    [
      'Vitest',
      'hook.test.mjs',
      [join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--globals'],
      'afterAll',
    ],
    ['Jest', 'jest-hook.cjs', JEST, 'afterEach'],
  ])("%s's own failures keep it open", async (_, name, runner, hook) => {
    const load = name.endsWith('.cjs') ? `const { startTestBroker } = require('polymq/testing');` : IMPORTS;
    const source = `${load} let mq;
      beforeAll(async () => { mq = await startTestBroker(); }, 100_000);
      ${hook}(() => mq.reset(), 100_000);
      afterAll(() => mq.stop(), 100_000);
      describe('group', () => {
        test('passes', () => mq.reset(), 100_000);
        test('fails', () => { process.stderr.write('the second test'); expect(1).toBe(2); });
      });`;
    await expect(node(name, source, runner, { POLYMQ_KEEP_OPEN_SECONDS: '1' })).rejects.toThrow(
      /the second test\nfails failed: expect[^]*\nPolymq stays open for 1 s/,
    );
  });

  it.each([
    ['Vitest', 'next.test.mjs', [join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--globals']],
    ['Jest', 'jest-next.cjs', JEST],
  ])('%s waits before the next test, whose hook would time out', async (_, name, runner) => {
    const load = name.endsWith('.cjs') ? `const { startTestBroker } = require('polymq/testing');` : IMPORTS;
    const source = `${load} let mq;
      beforeAll(async () => { mq = await startTestBroker(); }, 100_000);
      beforeEach(() => { process.stderr.write('<hook>'); return mq.reset(); }, 100_000);
      afterAll(() => mq.stop(), 100_000);
      test('fails', () => { expect(1).toBe(2); });
      test('passes', () => {});`;
    await expect(node(name, source, runner, { POLYMQ_KEEP_OPEN_SECONDS: '1' })).rejects.toThrow(
      /<hook>\nfails failed: [^<]*Polymq stays open for 1 s.*\n<hook>/,
    );
  });

  it('only the first failure waits, and the tests then go on', async () => {
    const source = `${IMPORTS} const mq = await startTestBroker();
      await mq.expectNoMessage({ timeoutMs: 0 });
      process.stderr.write('passed');
      mq.keepOpen();
      await mq.waitForMessage({ timeoutMs: 0 }).catch(() => mq.stop());`;
    const output = await node('once.mjs', source, [], { POLYMQ_KEEP_OPEN_SECONDS: '1' });
    expect(output).toMatch(/^passed\nPolymq stays open for 1 s.*\n$/);
  });
});

it('stops where a port has no close event, as on Bun', async () => {
  const source = `import { MessagePort } from 'node:worker_threads'; import { startTestBroker } from 'polymq/testing';
    Object.defineProperty(process.versions, 'bun', { value: '1.3.0' });
    MessagePort.prototype.once = function () { return this; };
    await (await startTestBroker()).stop();
    console.log('stopped');`;
  expect(await node('bun.mjs', source, [])).toBe('stopped\n');
});

it('test brokers run side by side, ignore the environment, print nothing and leave no handle open', async () => {
  const source = `import assert from 'node:assert'; import { startTestBroker } from 'polymq/testing';
    await assert.rejects(startTestBroker({ config: { stor: {} } }), /stor is not a setting/);
    const [first, second] = await Promise.all([startTestBroker(), startTestBroker()]);
    for (const name of ['POLYMQ_API', 'AWS_ENDPOINT_URL', 'PUBSUB_EMULATOR_HOST', 'AMQP_URL']) {
      assert.match(first.env[name], /127\\.0\\.0\\.1:\\d+$/);
      assert.notEqual(first.env[name], second.env[name]);
    }
    await first.clock.advance(86_400_000);
    assert((await first.clock.now()) > (await second.clock.now()));
    await assert.rejects(first.waitForMessage({ body: { id: /x/ } }), /plain JSON/);
    await assert.rejects(first.waitForMessage({ body: { id: undefined } }), /body.id: is undefined/);
    await Promise.all([first.stop(), first.stop(), second[Symbol.asyncDispose]()]);
    await assert.rejects(first.reset(), /has been stopped/);
    assert.deepEqual(process.getActiveResourcesInfo().filter((kind) => /TCP|Timeout|MessagePort|Worker/.test(kind)), []);`;
  expect(await node('plain.mjs', source, [], { API_PORT: 'nonsense', STORE_ENGINE: 'nonsense' })).toBe('');
});
