import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createHttps } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { PutEventsCommand, EventBridgeClient } from '@aws-sdk/client-eventbridge';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folderWith } from '../../support/broker/dev.ts';
import { programArguments, spawnBroker, UNOPTIMIZED } from '../../support/broker/process.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { proxyVariables, startProxy, type TestProxy } from '../../support/harness/proxy.ts';

const authority = await TestAuthority.create();
const { certificate: cert, key } = await authority.server('remote.test');

/** A server that answers everything, and notes whether a request has reached it. */
async function startTarget(scheme: string) {
  let isReached = false;
  const answer: RequestListener = (request, response) => {
    isReached = true;
    request.resume().on('end', () => response.end('{}'));
  };
  const server = scheme === 'https' ? createHttps({ cert, key }, answer) : createServer(answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return {
    url: `${scheme}://127.0.0.1:${port}`,
    port,
    route(proxy: TestProxy): 'none' | 'direct' | 'proxy' {
      if (!isReached) return 'none';
      return proxy.requests.some((line) => new RegExp(`:${port}(/|$)`).test(line)) ? 'proxy' : 'direct';
    },
  };
}

function variablesOf(proxy: TestProxy): Record<string, string> {
  const folder = folderWith({ 'ca.pem': authority.certificate });
  return { ...proxyVariables(proxy.url), NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem') };
}

async function start(config: object, environment: Record<string, string>, nodeFlags: readonly string[] = []) {
  const folder = folderWith({ 'polymq.json': JSON.stringify(config) });
  const broker = await spawnBroker({
    folder: join(folder, 'store'),
    args: ['--all', '--config', join(folder, 'polymq.json')],
    nodeFlags: [...UNOPTIMIZED, ...nodeFlags],
    environment,
  });
  onTestFinished(() => broker.kill().then(() => undefined));
  return { broker, urlOf: (listener: string) => `http://127.0.0.1:${broker.port(listener)}` };
}

/** Resolves with the exit code. */
function run(args: readonly string[], variables: Record<string, string>): Promise<unknown> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...variables };
    execFile(process.execPath, args, { env }, (error) => resolve(error?.code ?? 0));
  });
}

const WITHOUT_AWS = { CONNECTORS_AWS_ENABLE: 'false' };
const webhookTo = (url: string) => ({ name: 'news', subscriptions: [{ url }] });

describe.each(['http', 'https'])('with a proxy, %s requests go through it', (scheme) => {
  it('for deliveries, spans and a schema registry', async () => {
    const proxy = await startProxy();
    const kinds = ['webhook', 'push', 'destination', 'function', 'spans', 'registry', 'otherServices'];
    const targets = new Map(
      await Promise.all(kinds.map(async (kind) => [kind, await startTarget(scheme)] as const)),
    );
    const to = (kind: string): string => targets.get(kind)!.url;
    const rule = { name: 'all', pattern: { source: ['shop'] }, targets: [{ apiDestination: 'crm' }] };
    const { urlOf } = await start(
      {
        functions: [{ name: 'work', url: to('function') }],
        triggers: [{ queue: 'jobs', function: 'work' }],
        connectors: {
          aws: {
            queues: ['jobs'],
            topics: [webhookTo(to('webhook'))],
            buses: [{ name: 'default', rules: [rule] }],
            apiDestinations: [
              { name: 'crm', url: to('destination'), auth: { apiKey: { name: 'x-key', value: 'secret' } } },
            ],
            otherServicesUrl: to('otherServices'),
          },
          pubSub: {
            topics: [{ name: 'orders' }],
            subscriptions: [{ name: 'mail', topic: 'orders', pushConfig: { pushEndpoint: to('push') } }],
          },
          kafka: { externalSchemaRegistry: { url: to('registry') } },
        },
      },
      { ...variablesOf(proxy), OTEL_EXPORTER_OTLP_ENDPOINT: to('spans'), OTEL_BSP_SCHEDULE_DELAY: '50' },
    );
    const aws = {
      endpoint: urlOf('aws'),
      region: 'us-east-1',
      credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
    };
    await new SQSClient(aws).send(
      new SendMessageCommand({ QueueUrl: `${urlOf('aws')}/000000000000/jobs`, MessageBody: 'job' }),
    );
    await new EventBridgeClient(aws).send(
      new PutEventsCommand({ Entries: [{ Source: 'shop', DetailType: 'order', Detail: '{}' }] }),
    );
    await fetch(`${urlOf('gcp')}/v1/projects/shop/topics/orders:publish`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ messages: [{ data: btoa('order') }] }),
    });
    await fetch(`${urlOf('api')}/api/v1/subjects`);
    const authorization =
      'AWS4-HMAC-SHA256 Credential=any/20270101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=0';
    await fetch(`${urlOf('aws')}/bucket`, { headers: { authorization } });

    const routes = () =>
      Object.fromEntries([...targets].map(([kind, target]) => [kind, target.route(proxy)]));
    await expect.poll(routes).toEqual({
      ...Object.fromEntries(kinds.map((kind) => [kind, 'proxy'])),
      otherServices: scheme === 'https' ? 'proxy' : 'direct',
    });
  });

  it('for an identity provider', async () => {
    const [proxy, provider] = await Promise.all([startProxy(), startTarget(scheme)]);
    const oidc = { issuer: provider.url, clientId: 'polymq' };
    await start({ authentication: { enable: true, oidc } }, { ...variablesOf(proxy), ...WITHOUT_AWS });
    await expect.poll(() => provider.route(proxy)).toBe('proxy');
  });

  it("for the command line's calls to another machine's broker, and to RabbitMQ", async () => {
    const [proxy, remote, rabbitMq] = await Promise.all([
      startProxy(),
      startTarget(scheme),
      startTarget(scheme),
    ]);
    const variables = variablesOf(proxy);
    await run(
      [...programArguments(), 'problems', '--api', `${scheme}://remote.test:${remote.port}`],
      variables,
    );
    expect(remote.route(proxy)).toBe('proxy');
    const { urlOf } = await start({}, {});
    const source = rabbitMq.url.replace('//', '//ops:secret@');
    await run([...programArguments(), 'migrate', 'rabbitmq', source, '--api', urlOf('api')], variables);
    expect(rabbitMq.route(proxy)).toBe('proxy');
  });
});

it.each([
  ['proxy', ['--use-env-proxy']],
  ['direct', []],
])('without NODE_USE_ENV_PROXY, the route of a webhook is %s with the flags %j', async (route, flags) => {
  const [proxy, target] = await Promise.all([startProxy(), startTarget('http')]);
  const config = { connectors: { aws: { topics: [webhookTo(target.url)] } } };
  await start(config, { ...variablesOf(proxy), NODE_USE_ENV_PROXY: '' }, flags);
  await expect.poll(() => target.route(proxy)).toBe(route);
});

it('calls the local broker and the monitoring port of NATS directly', async () => {
  const [proxy, monitor] = await Promise.all([startProxy(), startTarget('http')]);
  const variables = { ...variablesOf(proxy), API_PORT: String(await freePort()), POLYMQ_HOST: '127.0.0.1' };
  const { urlOf } = await start({}, variables);
  const runModule = (file: string, code: string) => {
    const url = new URL(`../../../src/${file}`, import.meta.url).href;
    return run(['--input-type=module', '-e', `import * as m from '${url}'; ${code}`], variables);
  };
  expect(await run([...programArguments(), 'problems', '--api', urlOf('api')], variables)).toBe(0);
  expect(
    await runModule(
      'app/health-check.ts',
      'if (!(await m.checkHealth(process.env)).healthy) process.exit(1)',
    ),
  ).toBe(0);
  await runModule(
    'cluster/health/servers.ts',
    `await m.readServers({ nc: {}, name: 'a', monitorUrls: ['${monitor.url}'] })`,
  );
  expect(monitor.route(proxy)).toBe('direct');
  expect(proxy.requests).toEqual([]);
});
