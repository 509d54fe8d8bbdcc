import { once } from 'node:events';
import { request, type ClientRequest, type IncomingMessage } from 'node:http';
import { connect, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

type Headers = Readonly<Record<string, string>>;

/** A request whose headers are sent, and whose body the test writes. `answer` is `status text`. */
export interface OpenRequest<Stream> {
  readonly stream: Stream;
  readonly answer: Promise<string>;
}

/** Begins an HTTP/1.1 request to a loopback port. Without `length` the body is chunked. */
export function openHttp(
  port: number,
  line: string,
  length: number | undefined,
  headers: Headers = {},
): OpenRequest<ClientRequest> {
  const [method, path] = line.split(' ');
  const framing = length === undefined ? { 'transfer-encoding': 'chunked' } : { 'content-length': length };
  const stream = request({
    host: '127.0.0.1',
    port,
    method,
    path,
    agent: false,
    headers: { 'content-type': 'application/json', connection: 'keep-alive', ...framing, ...headers },
  });
  onTestFinished(() => void stream.destroy());
  stream.flushHeaders();
  const answer = new Promise<string>((resolve) => {
    stream.on('error', (error) => resolve(error.message));
    stream.on('response', (response: IncomingMessage) => {
      text(response).then(
        (body) => resolve(`${response.statusCode} ${body}`),
        (error: unknown) => resolve(String(error)),
      );
    });
  });
  return { stream, answer };
}

export function sendHttp(
  port: number,
  line: string,
  body: string | Buffer,
  headers?: Headers,
): Promise<string> {
  const { stream, answer } = openHttp(port, line, Buffer.byteLength(body), headers);
  stream.end(body);
  return answer;
}

/** Begins a POST over HTTP/2; a gRPC call unless `headers` gives another content type. */
export function openHttp2(port: number, path: string, headers: Headers = {}): OpenRequest<ClientHttp2Stream> {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...headers,
  });
  const fields: IncomingHttpHeaders = {};
  let body = '';
  stream.on('response', (head) => Object.assign(fields, head));
  stream.on('trailers', (trailers) => Object.assign(fields, trailers));
  stream.on('data', (chunk: Buffer) => (body += chunk.toString()));
  stream.on('error', () => undefined);
  const answer = once(stream, 'end').then(
    () =>
      fields['grpc-status'] === undefined
        ? `${String(fields[':status'])} ${body}`
        : `grpc ${String(fields['grpc-status'])} ${decodeURIComponent(String(fields['grpc-message'] ?? ''))}${body}`,
    (error: unknown) => String(error),
  );
  return { stream, answer };
}

/** A gRPC message with its prefix. */
export function grpcMessage(bytes: Uint8Array, isCompressed = false): Buffer {
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}
