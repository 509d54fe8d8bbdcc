import { hash } from 'node:crypto';
import { constants, openSync, writev } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { growWithUse } from '../../src/app/process/v8-settings.ts';

/*
 * The least that a signed, durable send costs on Node.js: a read, the four hashes of a signature, the MD5 of each body, a synced append of the
 * request as it came, a write. Nothing is parsed or checked, there are no ids and no queue, and nothing can be received.
 */

const LENGTH = /content-length: (\d+)/i;
const BODY = '"MessageBody":"';
const QUOTE = 0x22;
const WRITES_AT_ONCE = 2;
/** As long as what the two hashes of an HMAC are over. */
const [INNER, OUTER] = [Buffer.alloc(198), Buffer.alloc(96)];

interface Send {
  readonly socket: Socket;
  readonly request: Buffer;
  readonly bodies: readonly Buffer[];
}

const file = openSync('requests', constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC);
let fileBytes = 0;
let waiting: Send[] = [];
let writes = 0;

function answer(socket: Socket, text: string): void {
  socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${text.length}\r\n\r\n${text}`, 'latin1');
}

function take(socket: Socket, head: string, request: Buffer): void {
  for (const hashed of [request, head, INNER, OUTER]) hash('sha256', hashed);
  const bodies: Buffer[] = [];
  for (let at = request.indexOf(BODY); at >= 0; at = request.indexOf(BODY, at)) {
    const from = at + BODY.length;
    at = request.indexOf(QUOTE, from);
    bodies.push(request.subarray(from, at));
  }
  if (bodies.length === 0) answer(socket, '{"QueueUrl":"http://127.0.0.1/000000000000/bare"}');
  else if (waiting.push({ socket, request, bodies }) === 1) setImmediate(commit);
}

function commit(): void {
  if (writes === WRITES_AT_ONCE || waiting.length === 0) return;
  const sends = waiting;
  waiting = [];
  writes++;
  const requests = sends.map(({ request }) => request);
  writev(file, requests, fileBytes, (error) => {
    if (error !== null) throw error;
    writes--;
    commit();
    for (const [i, { socket }] of sends.entries()) answer(socket, texts[i] ?? '');
  });
  for (const request of requests) fileBytes += request.length;
  const texts = answersOf(sends);
}

function answersOf(sends: readonly Send[]): string[] {
  const sent = (body: Buffer): string => `{"MessageId":"0","MD5OfMessageBody":"${hash('md5', body, 'hex')}"}`;
  return sends.map(({ bodies }) =>
    bodies.length === 1 ? sent(bodies[0] as Buffer) : `{"Successful":[${bodies.map(sent).join()}]}`,
  );
}

growWithUse();
createServer({ noDelay: true }, (socket) => {
  let held: Buffer | undefined;
  socket.on('error', () => undefined);
  socket.on('data', (chunk: Buffer) => {
    held = held === undefined ? chunk : Buffer.concat([held, chunk]);
    const headEnd = held.indexOf('\r\n\r\n');
    if (headEnd < 0) return;
    const head = held.toString('latin1', 0, headEnd);
    const request = held.subarray(headEnd + 4);
    if (request.length < Number(LENGTH.exec(head)?.[1])) return;
    held = undefined;
    take(socket, head, request);
  });
}).listen(Number(process.argv[2]), '127.0.0.1');
