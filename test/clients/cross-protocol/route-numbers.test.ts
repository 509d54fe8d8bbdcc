// A route drops what its filter does not match, so a number in the filter must keep all its digits.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

const [ID, ROUNDED] = ['12345678901234567891', '12345678901234567000'];
const FILTER = `{"body":{"id":[${ID}]}}`;
const ROUTE = `{"name":"r","from":"sqs.a","to":"sqs.b","filter":${FILTER}}`;

async function start(routes = []) {
  const config = { routes, connectors: { aws: { queues: ['a', 'b'] } } };
  const running = await startServer({ connectors: ['aws'], config });
  onTestFinished(() => running.stop(0));
  return running;
}

async function declared(environment: Record<string, string>) {
  const { config } = await readConfig({ environment, flags: new Map(), all: true });
  return start(config.routes);
}

const inFile = (name: string, text: string) =>
  declared({ POLYMQ_CONFIG: join(folderWith({ [name]: text }), name) });

const post = (running: Awaited<ReturnType<typeof start>>, body: string) =>
  fetch(`${urlOf(running, 'api')}/api/v1/resources/route`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });

const WAYS = {
  YAML: () => inFile('a.yaml', `routes: [{ from: sqs.a, to: sqs.b, filter: { body: { id: [${ID}] } } }]`),
  JSON: () => inFile('a.json', `{"routes":[${ROUTE}]}`),
  'a variable': () => declared({ ROUTES: `[${ROUTE}]` }),
  'a bigint': () => start([{ from: 'sqs.a', to: 'sqs.b', filter: { body: { id: [BigInt(ID)] } } }]),
  async 'the admin API'() {
    const running = await start();
    expect((await post(running, ROUTE)).status).toBe(201);
    return running;
  },
  async 'the command'() {
    const running = await start();
    const line = `resources create route r --set from=sqs.a --set to=sqs.b --set filter=${FILTER}`;
    expect((await runCli(running, line.split(' '))).error).toBe('');
    return running;
  },
};

it.each(Object.entries(WAYS))('compares every digit of a pattern from %s', async (_, startWithRoute) => {
  const running = await startWithRoute();
  for (const id of [ROUNDED, ID]) await runCli(running, ['send', 'sqs.a', `{"id":${id}}`]);
  await expect
    .poll(() => running.broker.queueStats(channelName('sqs.a')))
    .toMatchObject({ ready: 0, inFlight: 0 });
  expect((await runCli(running, ['receive', 'sqs.b', '-n', '9'])).out).toBe(`{"id":${ID}}\n`);
});

it.each([`{"attributes":{"id":${ID}}}`, `{"key":[${ID}]}`])(
  'refuses the rounded number in %s',
  async (filter) => {
    const answer = await post(await start(), ROUTE.replace(FILTER, filter));
    expect(await answer.text()).toContain('in quotes');
  },
);
