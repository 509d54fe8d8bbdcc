import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { BROKER_WAIT_MS } from '../../../src/app/cli/completion/values.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { useSecuredServer } from '../../clients/security/secured-server.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { freePort } from '../../support/harness/free-port.ts';

type Environment = Readonly<Record<string, string>>;

const server = useServer({ config: { profile: 'dev', connectors: { amqp: { managementPort: 0 } } } });

async function run(
  args: readonly string[],
  environment?: Environment,
  clock = new ManualClock(),
): Promise<string> {
  let [out, error] = ['', ''];
  const code = await runProgram(args, {
    environment: environment ?? { POLYMQ_API: urlOf(server(), 'api') },
    out: (text) => (out += text),
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock,
  });
  expect({ code, error }).toEqual({ code: 0, error: '' });
  return out;
}

/** The candidates without their descriptions, or `files` or `folders`. */
async function complete(line: string, environment?: Environment, clock?: ManualClock) {
  const output = await run(['__complete', '--', 'fish', `polymq ${line}`], environment, clock);
  const [kind, ...lines] = output.trimEnd().split('\n');
  return kind === 'words' ? lines.map((one) => one.split('\t')[0]) : kind;
}

beforeAll(async () => {
  const api = new AdminApi(server());
  await api.create('sqs-queue', { name: 'orders' });
  await api.create('sns-topic', { name: 'news' });
  await api.create('amqp-queue', { name: 'a:b c$(d)' });
  await api.create('amqp-queue', { name: 'twin' });
  await api.create('amqp-queue', { name: 'twin', vhost: 'other' });
  await api.send('odd\u202ename');
  await api.call('POST', 'aliases', { alias: 'inbox', channel: 'sqs.orders' });
});

describe('the completion', () => {
  it('offers exactly the commands that the help lists, and every flag in their help', async () => {
    const help = await run(['--help']);
    const commands = [...help.slice(help.indexOf('Commands:')).matchAll(/^ {2}(\w+)/gm)].map(
      ([, name]) => name!,
    );
    expect(await complete('')).toEqual(commands);
    for (const command of commands.filter((name) => !['help', 'connections'].includes(name))) {
      const helpFlag = ['dev', 'exec', 'serve'].includes(command) ? '--help-all' : '--help';
      const flags = [...(await run([command, helpFlag])).matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)];
      const offered = await complete(`${command} --`);
      expect([offered].flat().sort(), command).toEqual(flags.map(([, flag]) => flag).sort());
    }
  });

  it.each([
    ['qu', ['queues']],
    ['help qu', ['queues']],
    ['queues d', ['delete']],
    ['nonsense ', []],
    ['connections --pro', ['--protocol']],
    ['connections --protocol am', ['amqp']],
    ['completion ', ['bash', 'zsh', 'fish']],
    ['search q --state ', ['ready', 'delayed', 'in-flight']],
    ['search q --state=d', ['--state=delayed']],
    ['serve --store-engine m', ['memory']],
    ['serve --rest-enable ', ['true', 'false']],
    ['serve --rest-enable --onl', ['--only']],
    ['dev --only sqs,sn', ['sqs,sns']],
    ['dev --config ', 'files'],
    ['dev --security-cert-filename=', 'files'],
    ['import a.yaml ', 'files'],
    ['send q --file ', 'files'],
    ['store verify ', 'folders'],
    ['peek sqs.', ['sqs.orders']],
    ['peek -n 5 --json sqs.', ['sqs.orders']],
    ['peek -n ', []],
    ['peek sqs.orders ', []],
    ['peek -- -', []],
    ['peek in', ['inbox']],
    ['peek sns', []],
    ['peek odd', []],
    ['send sns', ['sns.news']],
    ['move sqs.orders sn', ['sns.news']],
    ['trace --channel sq', ['sqs.orders']],
    ['alias remove ', ['inbox']],
    ['resources get sqs', ['sqs-queue']],
    ['resources list --kind sqs-queue,sns-t', ['sqs-queue,sns-topic']],
    ['resources get sqs-queue ', ['orders']],
    ['resources create sqs-queue ', []],
    ["resources delete amqp-queue 'a:b ", ['a:b c$(d)']],
    ['topology --focus sqs', ['sqs-queue:orders']],
  ])('completes %j', async (line, expected) => {
    expect(await complete(line)).toEqual(expected);
  });

  it('offers the ids of resources that share a name', async () => {
    const offered = await complete('resources get amqp-queue ');
    expect(offered).toContain('other/twin');
    expect(offered).not.toContain('twin');
  });

  it('writes a name as each shell needs it', async () => {
    const line = 'polymq resources get amqp-queue a:';
    expect(await run(['__complete', '--', 'bash', line, ''])).toBe('words\nb\\ c\\$\\(d\\)\n');
    expect(await run(['__complete', '--', 'zsh', line])).toMatch(/^words\na\\:b c\$\(d\):.+\n$/);
  });

  it('is silent without a broker, and still knows the kinds', async () => {
    const environment = { POLYMQ_API: `http://127.0.0.1:${await freePort()}` };
    expect(await complete('peek ', environment)).toEqual([]);
    expect(await complete('peek --api nonsense ', environment)).toEqual([]);
    expect(await complete('resources get sqs', environment)).toEqual(['sqs-queue']);
  });

  it('gives up on a broker that does not answer', async () => {
    const clock = new ManualClock();
    const silent = createServer(() => clock.advance(BROKER_WAIT_MS)).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const environment = { POLYMQ_API: `http://127.0.0.1:${(silent.address() as AddressInfo).port}` };
    expect(await complete('peek ', environment, clock)).toEqual([]);
  });
});

describe('the completion, with tokens and access rules', () => {
  const secured = useSecuredServer();

  it('asks the broker on the line or in the environment, and offers what the token may see', async () => {
    const { running, tokens } = secured();
    const api = urlOf(running, 'api');
    const root = { POLYMQ_API: api, POLYMQ_TOKEN: tokens.root };
    for (const queue of ['native.orders', 'native.reports']) await run(['send', queue, 'x'], root);
    expect(await complete('peek ', root)).toEqual(['native.orders', 'native.reports']);
    expect(await complete(`peek --api=${api} --token ${tokens.alice} `)).toEqual(['native.orders']);
    expect(await complete('peek --token "$BOB" ', { ...root, BOB: tokens.bob })).toEqual(['native.reports']);
    expect(await complete('peek ', { POLYMQ_API: api })).toEqual([]);
  });
});
