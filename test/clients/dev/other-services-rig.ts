import { once } from 'node:events';
import {
  createServer,
  request,
  type Agent,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { startDev, type DevBroker } from '../../support/broker/dev.ts';

export type Texts = Readonly<Record<string, string>>;
export type Handler = (request: IncomingMessage, response: ServerResponse) => unknown;

export const signedFor = (service: string): Texts => ({
  authorization: `AWS4-HMAC-SHA256 Credential=key/20260101/eu-west-1/${service}/aws4_request, SignedHeaders=host, Signature=0`,
});
export const S3 = signedFor('s3');

/** Starts a server for the length of the test, and returns its URL. It must answer `Expect` itself. */
export async function mock(handle: Handler, servers: Server[] = []): Promise<string> {
  const serve = (...args: Parameters<Handler>): void => void handle(...args);
  const server = createServer(serve).on('checkContinue', serve).listen(0, '127.0.0.1');
  servers.push(server);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export const startWith = async (handle: Handler, variables: Texts = {}): Promise<DevBroker> =>
  startDev({ CONNECTORS_AWS_OTHER_SERVICES_URL: await mock(handle), ...variables });

/** Opens a request such as `PUT /bucket/key`. Unlike `fetch`, it keeps the path and any `Host` as they are. */
export function open(
  { running }: DevBroker,
  line: string,
  headers: Texts = {},
  agent?: Agent,
): ReturnType<typeof request> {
  const [method, path] = line.split(' ');
  return request({ host: '127.0.0.1', port: running.address('aws').port, method, path, headers, agent });
}

export async function answerOf(
  outgoing: ReturnType<typeof request>,
): Promise<{ status?: number; body: string; headers: object }> {
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  return { status: response.statusCode ?? 0, headers: response.headers, body: await text(response) };
}

export const call = (
  dev: DevBroker,
  line: string,
  headers: Texts = {},
  body = '',
): ReturnType<typeof answerOf> => answerOf(open(dev, line, headers).end(body));
