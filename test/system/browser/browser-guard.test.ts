import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { chromium, type Browser, type Page } from 'playwright-core';
import { build } from 'vite';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { callSqs } from '../../clients/security/aws-calls.ts';
import { program } from '../../support/harness/foreign.ts';
import { useServer } from '../../support/broker/server.ts';

const found = program('chromium');
/** The icon keeps the browser from making a request of its own. */
const PAGE = '<!doctype html><link rel="icon" href="data:,"><body>';

describe.skipIf(found === undefined)('web pages in a browser', () => {
  const server = useServer({
    config: {
      security: { browserAllowedOrigins: 'http://listed.test' },
      connectors: {
        amqp: { managementEnable: true, managementPort: 0, webSocketEnable: true, webSocketPort: 0 },
      },
    },
  });
  let browser: Browser;
  let site: Server;
  let page: Page;
  const sitePort = (): number => (site.address() as AddressInfo).port;
  const url = (listener: string, host = '127.0.0.1'): string =>
    `http://${host}:${server().address(listener).port}`;
  const ready = (): number | undefined => server().broker.queueStats(channelName('sqs.kept'))?.ready;

  beforeAll(async () => {
    site = createServer((_, response) => response.setHeader('content-type', 'text/html').end(PAGE));
    await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
    const rules = `MAP listed.test:80 127.0.0.1:${sitePort()}, MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost`;
    const args = ['--no-sandbox', '--no-proxy-server', `--host-resolver-rules=${rules}`];
    browser = await chromium.launch({ executablePath: found ?? '', args });
    page = await browser.newPage();
    await callSqs(server(), 'CreateQueue', { QueueName: 'kept' });
    await callSqs(server(), 'SendMessage', { QueueUrl: 'kept', MessageBody: 'secret' });
  });
  afterAll(async () => {
    await browser.close();
    site.close();
  });

  /** Runs a script in the page, and gives the status of the broker's response to `target`. */
  async function statusOf(target: string, script: string): Promise<number> {
    const client = await page.context().newCDPSession(page);
    await client.send('Network.enable');
    // The page may not see the response, so its status is read from the network layer.
    const status = new Promise<number>((resolve) =>
      client.on('Network.responseReceivedExtraInfo', ({ statusCode }) => resolve(statusCode)),
    );
    await page.evaluate(`{ const target = ${JSON.stringify(target)}; ${script}; }; undefined`);
    await status;
    await client.detach();
    return status;
  }

  const opens = (address: string): Promise<boolean> =>
    page.evaluate(`new Promise((resolve) => {
      const socket = new WebSocket(${JSON.stringify(address.replace('http', 'ws'))});
      socket.onopen = () => resolve(true);
      socket.onerror = () => resolve(false);
    })`);
  const sockets = (host?: string): Promise<boolean[]> =>
    Promise.all([`${url('native-rest', host)}/queue/stream`, url('amqp-websocket', host)].map(opens));

  // Browsers send Sec-Fetch headers to a loopback address, but not to another name for it.
  describe.each(['127.0.0.1', 'broker.test'])('a foreign page that calls %s', (host) => {
    const foreign = (): Promise<unknown> => page.goto(`http://foreign.test:${sitePort()}/`);
    const deletion = (): string => `${url('aws', host)}/?Action=DeleteQueue&QueueUrl=kept`;

    it.each([
      ['an image', 'new Image().src = target'],
      [
        'an image without a referrer',
        "Object.assign(new Image(), { referrerPolicy: 'no-referrer', src: target })",
      ],
      ['a no-cors GET', "fetch(target, { mode: 'no-cors', referrerPolicy: 'no-referrer' }).catch(() => {})"],
      [
        'a navigation',
        "Object.assign(document.createElement('a'), { rel: 'noreferrer', href: target }).click()",
      ],
      [
        'a form',
        "document.body.appendChild(Object.assign(document.createElement('form'), { method: 'POST', action: target })).submit()",
      ],
    ])('cannot delete an SQS queue with %s', async (_, script) => {
      await foreign();
      expect(await statusOf(deletion(), script)).toBe(403);
      expect(ready()).toBe(1);
    });

    it.each([
      ['api', '/api/v1/queues/sqs.kept/purge'],
      ['native-rest', '/queue/receive'],
      ['gcp', '/v1/projects/p/topics/t:publish'],
      ['amqp-management', '/api/definitions'],
    ])('cannot post to %s %s', async (listener, path) => {
      await foreign();
      const post =
        "fetch(target, { method: 'POST', mode: 'no-cors', referrerPolicy: 'no-referrer' }).catch(() => {})";
      expect(await statusOf(url(listener, host) + path, post)).toBe(403);
      expect(ready()).toBe(1);
    });

    it('cannot open WebSockets', async () => {
      await foreign();
      expect(await sockets(host)).toEqual([false, false]);
    });
  });

  it('a page whose name now leads to the broker cannot read from it', async () => {
    for (const [listener, path] of [
      ['api', '/api/v1/queues/sqs.kept/messages'],
      ['native-rest', '/queue/info'],
      ['aws', '/?Action=ListQueues'],
    ] as const) {
      // The refusal is shown as a document of that origin, which stands in for the page that was loaded earlier.
      await page.goto(url(listener, 'rebound.test'));
      const read = `fetch('${path}', { headers: { 'x-forwarded-for': '192.0.2.1' } }).then((answer) => answer.text())`;
      expect(await page.evaluate(read)).toContain('BROWSER_ALLOWED_ORIGINS');
    }
  });

  it('a link from another site opens the dashboard', async () => {
    await page.goto(`http://foreign.test:${sitePort()}/`);
    await page.evaluate(`location.href = '${url('api')}/'`);
    await page.getByRole('row', { name: /kept/ }).waitFor();
  });

  it('the dashboard works behind a proxy with a name of its own', async () => {
    const proxy = createServer((incoming, response) => {
      const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.7' };
      const options = { method: incoming.method, path: incoming.url, headers, agent: false };
      incoming.pipe(
        request(url('api'), options, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
        ),
      );
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    await server().broker.change([{ do: 'create-queue', channel: channelName('proxied') }]);
    await page.goto(`http://proxy.test:${(proxy.address() as AddressInfo).port}/#/queues/proxied`);
    await page.getByText('Send a message').click();
    await page.getByLabel('Body').fill('through a proxy');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('Sent 1 message.').waitFor();
    await page.goto('about:blank');
    proxy.close();
  });

  it('a page at a listed origin reads from every port', async () => {
    await page.goto('http://listed.test/');
    const targets = [
      `${url('api')}/api/v1/queues`,
      `${url('native-rest')}/ping`,
      `${url('aws')}/?Action=ListQueues`,
      `${url('gcp')}/v1/projects/p/topics`,
      `${url('amqp-management')}/api/overview`,
    ];
    const read = `Promise.all(${JSON.stringify(targets)}.map((target) =>
      fetch(target, { headers: { 'x-needs-preflight': '1' } }).then((answer) => answer.status)))`;
    expect(await page.evaluate(read)).toEqual([200, 200, 200, 200, 200]);
    expect(await sockets()).toEqual([true, true]);
  });

  it('a page on localhost uses the AWS SDK and sees its errors', async () => {
    const lib = {
      entry: 'node_modules/@aws-sdk/client-sqs/dist-es/index.js',
      name: 'sqs',
      formats: ['iife' as const],
    };
    const built = await build({
      configFile: false,
      logLevel: 'silent',
      build: { lib, write: false, minify: false },
    });
    const [bundle] = [built].flat().flatMap((result) => ('output' in result ? [result.output[0].code] : []));
    await page.goto(`http://localhost:${sitePort()}/`);
    await page.addScriptTag({ content: bundle ?? '' });
    const result: unknown = await page.evaluate(`(async () => {
      const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
      const client = new sqs.SQS({ endpoint: '${url('aws')}', region: 'us-east-1', credentials });
      const { QueueUrl } = await client.createQueue({ QueueName: 'from-a-page' });
      await client.sendMessage({ QueueUrl, MessageBody: 'hello' });
      const { Messages, $metadata } = await client.receiveMessage({ QueueUrl });
      const error = await client.getQueueUrl({ QueueName: 'none' }).catch((caught) => caught);
      return [Messages[0].Body, typeof $metadata.requestId, error.name, error.Code];
    })()`);
    expect(result).toEqual([
      'hello',
      'string',
      'QueueDoesNotExist',
      'AWS.SimpleQueueService.NonExistentQueue',
    ]);
  });
});
