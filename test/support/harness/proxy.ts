import { once } from 'node:events';
import { createServer, request as send, type IncomingMessage } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { pipeline, type Duplex } from 'node:stream';
import { onTestFinished } from 'vitest';

export interface TestProxy {
  readonly url: string;
  /** `POST http://host:port/path` or `CONNECT host:port`. */
  readonly requests: string[];
  /** The `Proxy-Authorization` of each. */
  readonly logins: (string | undefined)[];
  readonly clients: Set<Socket>;
  /** Decides the status of each CONNECT. */
  answerTunnel: () => number | Promise<number>;
}

/** A forward proxy on loopback, for the length of the test. It takes every host for 127.0.0.1, so it looks up no name. */
export async function startProxy(): Promise<TestProxy> {
  const note = ({ method = '', url = '', headers }: IncomingMessage): void => {
    proxy.requests.push(`${method} ${url}`);
    proxy.logins.push(headers['proxy-authorization']);
  };
  const server = createServer((request, response) => {
    note(request);
    const { method, headers, url = '' } = request;
    const { port, pathname, search } = new URL(url);
    const options = { host: '127.0.0.1', port, path: pathname + search, method, headers, agent: false };
    const forwarded = send(options, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    request.pipe(forwarded).on('error', () => response.destroy());
  });
  const openTunnel = async (request: IncomingMessage, client: Duplex): Promise<void> => {
    note(request);
    const status = await proxy.answerTunnel();
    client.write(`HTTP/1.1 ${status} Tunnel\r\n\r\n`);
    if (status !== 200) client.resume().on('end', () => client.destroy());
    else
      pipeline(client, connect(Number(request.url!.split(':').at(-1)), '127.0.0.1'), client, () =>
        client.destroy(),
      );
  };
  server.on('connect', (request, client) => void openTunnel(request, client));
  server.on('connection', (client) => {
    proxy.clients.add(client.on('error', () => undefined).on('close', () => proxy.clients.delete(client)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy: TestProxy = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests: [],
    logins: [],
    clients: new Set(),
    answerTunnel: () => 200,
  };
  onTestFinished(() => {
    server.close();
    for (const client of proxy.clients) client.destroy();
  });
  return proxy;
}

/** The variables that make a Node.js process use the proxy. They replace any that the tests' own process has. */
export function proxyVariables(url: string, noProxy = ''): Record<string, string> {
  const variables = { http_proxy: url, https_proxy: url, no_proxy: noProxy };
  const upper = Object.entries(variables).map(([name, value]) => [name.toUpperCase(), value] as const);
  return { NODE_USE_ENV_PROXY: '1', ...variables, ...Object.fromEntries(upper) };
}
