// What every declared HTTP listener refuses: the web pages of other sites, and the broker's own requests.
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { WEB_SOCKET_PATHS, webSocketHandshake } from '../../fuzz/openings.ts';
import { DECLARED_LISTENERS, dial, everyListener } from '../../support/broker/every-listener.ts';
import { clientsAt, startReceiver } from '../eventbridge/rig.ts';

const PAGE = 'https://shop.example';
/** As a page calls a broker on its visitor's network, here through a proxy. */
const FROM_NETWORK = ['Via: 1.1 proxy', 'User-Agent: Mozilla/5.0'];
const PATHS = ['/', '/queue/receive', '/ce/subscribe/events', ...WEB_SOCKET_PATHS];

async function start(variables: Readonly<Record<string, string>> = {}): Promise<RunningBroker> {
  const own = { POLYMQ_HOST: '127.0.0.1', STORE_ENGINE: 'memory', ...(await everyListener(false)) };
  const { config } = await readConfig({ flags: new Map(), environment: { ...own, ...variables }, all: true });
  const running = await startPolymq({ config });
  onTestFinished(() => running.stop(0));
  return running;
}

/** The start of the answer. Empty if the port closes without one. */
async function answerOf(port: number, request: string): Promise<string> {
  const connection = await dial(port, false);
  connection.socket.once('data', () => connection.reset()).write(request);
  return connection.closed;
}

function requestsWith(...headers: readonly string[]): readonly string[] {
  return PATHS.flatMap((path) => [
    webSocketHandshake(path, ...headers),
    ...['GET', 'POST', 'OPTIONS'].map((method) =>
      [`${method} ${path} HTTP/1.1`, 'Host: 127.0.0.1', 'Content-Length: 0', ...headers, '', ''].join('\r\n'),
    ),
  ]);
}

/** The listeners that declare HTTP, and any other that answers HTTP/1.1. gRPC's 505 serves nothing. */
async function httpListeners(running: RunningBroker): Promise<readonly { name: string; port: number }[]> {
  const found = [];
  for (const { name, scheme } of DECLARED_LISTENERS.filter(({ tls }) => tls !== 'only')) {
    const { port } = running.address(name);
    const { socket, closed } = await dial(port, false);
    socket.end('GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
    const answer = await closed;
    if (answer === '' ? ['http', 'ws'].includes(scheme) : /^HTTP\/1.1 (?!505)/.test(answer))
      found.push({ name, port });
  }
  expect(found.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['api', 'native-rest', 'gcp', 'mqtt-ws']),
  );
  return found;
}

describe('every HTTP listener', { timeout: 60_000 }, () => {
  it.each(['serve', 'dev'])('refuses the web page of another site in %s', async (profile) => {
    const running = await start(profile === 'dev' ? { POLYMQ_PROFILE: 'dev' } : {});
    for (const { name, port } of await httpListeners(running))
      for (const request of requestsWith(`Origin: ${PAGE}`, ...FROM_NETWORK)) {
        const answer = await answerOf(port, request);
        expect(answer, `${name}: ${request}`).toMatch(/^HTTP\/1.1 403 /);
        expect(answer, `${name}: ${request}`).not.toMatch(/access-control-allow-origin/i);
      }
  });

  it.each([
    [PAGE, { BROWSER_ALLOWED_ORIGINS: PAGE }, undefined],
    ['http://localhost:5173', {}, undefined],
    [PAGE, { REST_CORS_ALLOW_ORIGINS: PAGE }, 'native-rest'],
    [PAGE, { REST_CORS_ALLOW_ORIGINS: '*' }, 'native-rest'],
  ])('answers the preflight of %s with %j', async (origin, variables, only) => {
    for (const { name, port } of await httpListeners(await start(variables))) {
      const answer = await answerOf(port, requestsWith(`Origin: ${origin}`, ...FROM_NETWORK)[3]!);
      const isAllowed = only === undefined || name === only;
      expect(answer, name).toMatch(
        isAllowed ? /^HTTP\/1.1 204 .*access-control-allow-origin/is : /^HTTP\/1.1 403 /,
      );
    }
  });

  it("refuses the broker's own requests, and serves those of another broker", async () => {
    const [running, other, receiver] = [await start(), await start(), await startReceiver()];
    const aws = clientsAt(running.address('aws').port);
    onTestFinished(() => {
      aws.close();
      receiver.close();
    });
    const { TopicArn } = await aws.sns.createTopic({ Name: 'news' });
    await aws.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: receiver.url });
    await expect.poll(() => receiver.requests).toHaveLength(1);
    const requests = requestsWith(`Via: ${receiver.requests[0]!.headers.via!}, 1.1 proxy`);
    for (const { name, port } of await httpListeners(running)) {
      for (const request of requests)
        expect(await answerOf(port, request), `${name}: ${request}`).toMatch(/^HTTP\/1.1 508 /);
      expect(await answerOf(other.address(name).port, requests[1]!), name).toMatch(/^HTTP\/1.1 (?!508)/);
    }
  });
});
