import { once } from 'node:events';
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { connect } from 'node:net';

/* Requests that no real client would send. */

/** Within every protocol's size limit, so that only the missing credentials can be the reason for a refusal. */
export const LARGE_BYTES = 1_000_000;

/** Writes the bytes and keeps the connection open. Resolves with what has come once it matches `end`, or the broker closes. */
export function answerTo(port: number, bytes: string | Buffer, end?: RegExp): Promise<string> {
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  let answer = '';
  socket.on('error', () => undefined).write(bytes);
  socket.on('data', (text: string) => {
    answer += text;
    if (end?.test(answer) === true) socket.destroy();
  });
  return new Promise((resolve) => socket.once('close', () => resolve(answer)));
}

/** Announces a large gRPC message, and resolves with the call's status. */
export async function beginLargeCall(port: number, path: string): Promise<string> {
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);
  try {
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(LARGE_BYTES, 1);
    stream.on('error', () => undefined).write(prefix);
    const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
    return `grpc-status ${String(headers['grpc-status'])}`;
  } finally {
    session.destroy();
  }
}

/** Posts JSON that is nested `depth` levels deep. Rejects with the answer's body if that is an error. */
export async function postNested(port: number, path: string, depth: number, headers = {}): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`,
  });
  const text = await answer.text();
  if (!answer.ok || text.includes('"is_error":true')) throw new Error(text);
}
