import { request, type IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { Hook } from '../aws/sns-rig.ts';
import { callSns, callSqs, topicArn } from './aws-calls.ts';

const LISTED = 'https://app.example';
const FOREIGN = 'https://foreign.example';
const BROWSER = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' };
const UPGRADE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
};

const server = useServer({
  config: {
    security: { browserAllowedOrigins: LISTED },
    connectors: {
      amqp: { managementEnable: true, managementPort: 0, webSocketEnable: true, webSocketPort: 0 },
      stomp: { enable: true },
    },
  },
});

interface Answer {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

function send(
  running: RunningBroker,
  listener: string,
  line: string,
  headers: Record<string, string>,
): Promise<Answer> {
  const [method, path] = line.split(' ');
  return new Promise((resolve, reject) => {
    request(urlOf(running, listener), { method, path, headers, agent: false })
      .on('upgrade', (answer, socket) => {
        socket.destroy();
        resolve({ status: answer.statusCode, headers: answer.headers, body: '' });
      })
      .on('response', (answer) => {
        let body = '';
        answer.on('data', (chunk: Buffer) => (body += chunk.toString()));
        answer.on('end', () => resolve({ status: answer.statusCode, headers: answer.headers, body }));
      })
      .on('error', reject)
      .end();
  });
}

const REFUSED = { status: 403, body: expect.stringContaining('BROWSER_ALLOWED_ORIGINS') as string };

describe.each([
  ['api', '/api/v1/queues', 200],
  ['api', '/metrics', 200],
  ['native-rest', '/ping', 200],
  ['native-rest', '/subscribe/events?subscribe_type=events&client_id=c&channel=c', 101],
  ['aws', '/?Action=ListQueues', 200],
  ['gcp', '/v1/projects/p/topics', 200],
  ['amqp-management', '/api/overview', 200],
  ['amqp-websocket', '/ws', 101],
  ['stomp-websocket', '/ws', 101],
])('%s %s', (listener, path, served) => {
  const ask = (headers: Record<string, string>, method = 'GET'): Promise<Answer> =>
    send(server(), listener, `${method} ${path}`, {
      ...(served === 101 && method === 'GET' && UPGRADE),
      ...headers,
    });
  const otherName = (): string => `foreign.example:${server().address(listener).port}`;

  it('refuses foreign and rebound pages', async () => {
    expect(await ask({ ...BROWSER, origin: FOREIGN })).toMatchObject(REFUSED);
    expect(await ask({ ...BROWSER, origin: FOREIGN }, 'OPTIONS')).toMatchObject(REFUSED);
    expect(await ask({ ...BROWSER, 'sec-fetch-site': 'cross-site' })).toMatchObject(REFUSED);
    expect(await ask({ ...BROWSER, host: otherName(), origin: `http://${otherName()}` })).toMatchObject(
      REFUSED,
    );
  });

  it('serves other programs at any host name', async () => {
    const { status, headers } = await ask({ host: otherName(), 'user-agent': 'curl/8.5.0' });
    expect(status).toBe(served);
    expect(headers).not.toHaveProperty('access-control-allow-origin');
  });

  it.each(['http://localhost:3000', LISTED])('serves a page at %s', async (origin) => {
    const cors = { 'access-control-allow-origin': origin };
    expect(await ask({ ...BROWSER, origin })).toMatchObject({
      status: served,
      headers: served === 101 ? {} : cors,
    });
    const asked = { ...BROWSER, origin, 'access-control-request-headers': 'authorization' };
    expect(await ask(asked, 'OPTIONS')).toMatchObject({
      status: 204,
      headers: { ...cors, 'access-control-allow-headers': 'authorization' },
    });
  });
});

describe('the browser guard', () => {
  it('refuses a foreign page over HTTP/2 on the Pub/Sub port', async () => {
    const session = connect(urlOf(server(), 'gcp'));
    const stream = session.request({ ':path': '/v1/projects/p/topics', origin: FOREIGN }).resume();
    const status = await new Promise((resolve) =>
      stream.on('response', (headers) => resolve(headers[':status'])),
    );
    session.destroy();
    expect(status).toBe(403);
  });

  it('adds CORS headers to errors', async () => {
    const answer = await send(server(), 'aws', 'GET /?Action=GetQueueUrl&QueueName=none', { origin: LISTED });
    expect(answer).toMatchObject({ status: 400, headers: { 'access-control-allow-origin': LISTED } });
    expect(answer.headers['access-control-expose-headers']).toContain('x-amzn-query-error');
  });

  it.each([
    ['aws', '/?Action=DeleteQueue&QueueUrl=kept'],
    ['aws', '/?Action=Unsubscribe&SubscriptionArn=x&Action=DeleteQueue&QueueUrl=kept'],
    ['aws', '/?Action=Unsubscribe&%41ction=DeleteQueue&QueueUrl=kept'],
    ['api', '/api/v1/events/orders?group=workers'],
    ['amqp-management', '/api/aliveness-test/%2F'],
  ])('refuses a GET of unknown origin that changes something: %s %s', async (listener, path) => {
    await callSqs(server(), 'CreateQueue', { QueueName: 'kept' });
    expect(await send(server(), listener, `GET ${path}`, BROWSER)).toMatchObject(REFUSED);
    await callSqs(server(), 'GetQueueUrl', { QueueName: 'kept' });
  });

  it("serves SNS's confirmation link when another site shows it", async () => {
    const hook = await Hook.start();
    await callSns(server(), 'CreateTopic', { Name: 'linked' });
    await callSns(server(), 'Subscribe', {
      TopicArn: topicArn('linked'),
      Protocol: 'http',
      Endpoint: hook.url,
    });
    const { SubscribeURL } = JSON.parse((await hook.post(1)).body) as { SubscribeURL: string };
    const headers = { ...BROWSER, referer: FOREIGN, 'sec-fetch-site': 'cross-site' };
    expect((await send(server(), 'aws', `GET /${new URL(SubscribeURL).search}`, headers)).status).toBe(200);
    await hook.stop();
  });
});
