import { deepEqual, equal, ok } from 'node:assert/strict';
import { createServer, type IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { HttpRefusal } from '../../src/transport/http1/refusal.ts';
import { RequestParser } from '../../src/transport/http1/request-parser.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

const LIMITS = { headerBytesMax: 1024, bodyBytesMax: 4096 };
/** Fields that make the end of a request ambiguous, or its head too large. */
const HOSTILE_FIELDS = [
  'Content-Length: 3',
  'Content-Length: +3',
  'Content-Length: 3, 3',
  'Content-Length : 3',
  'Transfer-Encoding: chunked',
  'Transfer-Encoding: gzip, chunked',
  'Transfer-Encoding: identity',
  ' folded',
  'Host: other',
  `X-Long: ${'x'.repeat(LIMITS.headerBytesMax)}`,
];
/** Node's errors for a request that two servers could frame differently. */
const FRAMING_ERROR = /CONTENT_LENGTH|TRANSFER_ENCODING|CHUNK_SIZE/;

interface Request {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly probe: readonly string[];
  readonly body: Buffer | undefined;
}

const line = (m: Mutator, text: string): Buffer => m.damageBytes(Buffer.from(`${text}\r\n`, 'latin1'));

function chunked(m: Mutator, body: Buffer): Buffer {
  const chunks = m.split(body).map((chunk) => {
    const size = m.damageNumber(chunk.length, 32).toString(16).padStart(m.below(5), '0');
    const extension = m.chance(0.2) ? `;${m.word(4)}=${m.word(4)}` : '';
    return Buffer.concat([
      line(m, (m.chance(0.5) ? size : size.toUpperCase()) + extension),
      chunk,
      line(m, ''),
    ]);
  });
  const trailers = m.some(2, () => line(m, `x-${m.word(4)}: ${m.word(9)}`));
  return m.damageOrder([...chunks, line(m, '0'), ...trailers, line(m, '')]);
}

function request(m: Mutator): Buffer {
  const blank = (): string => m.pick(['', ' ', '\t ']);
  const body = m.bytes(m.pick([0, 12, 100]));
  const isChunked = m.chance(0.5);
  const fields = [
    'Host: localhost',
    ...m.some(
      4,
      () => `${m.pick(['X-Probe', 'x-probe', `x-${m.word(4)}`])}:${blank()}${m.word(20)}${blank()}`,
    ),
    isChunked ? 'Transfer-Encoding: chunked' : `content-length: ${m.damageNumber(body.length, 32)}`,
  ];
  if (m.damages()) fields.splice(m.below(fields.length + 1), 0, m.pick(HOSTILE_FIELDS));
  return Buffer.concat([
    line(m, `${m.pick(['GET', 'POST', 'PUT', 'DELETE'])} /${m.word(9)}?${m.word(5)} HTTP/1.1`),
    m.damageOrder(fields.map((field) => line(m, field))),
    line(m, ''),
    isChunked ? chunked(m, body) : body,
  ]);
}

function parse(pieces: readonly Buffer[]): { requests: Request[]; status: number | undefined } {
  const parser = new RequestParser(LIMITS);
  const requests: Request[] = [];
  const refusal = attempt(HttpRefusal, () => {
    for (const piece of pieces) {
      parser.feed(piece);
      for (let next = parser.next(); next !== undefined; next = parser.next()) {
        const { head, body } = next;
        requests.push({ method: head.method, url: head.url, probe: head.valuesOf('x-probe'), body });
        if (!next.keepAlive) return undefined;
      }
      ok(parser.heldBytes <= LIMITS.headerBytesMax && parser.bodyBytes <= LIMITS.bodyBytesMax);
    }
    return undefined;
  });
  return { requests, status: refusal?.status };
}

/** The oracle: Node's HTTP server, on a stream in memory. */
async function parseWithNode(bytes: Buffer): Promise<{ requests: Request[]; error: string }> {
  const received: IncomingMessage[] = [];
  let error = '';
  const server = createServer({ requireHostHeader: false }, (message) => received.push(message));
  server.on('clientError', (caught: NodeJS.ErrnoException) => (error ||= caught.code ?? ''));
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  server.emit('connection', socket);
  socket.push(bytes);
  await setImmediate();
  const requests = received
    .filter((message) => message.complete)
    .map((message) => ({
      method: message.method,
      url: message.url,
      probe: message.headersDistinct['x-probe'] ?? [],
      body: (message.read() as Buffer | null) ?? Buffer.alloc(0),
    }));
  socket.destroy();
  return { requests, error };
}

export const http1Requests: FuzzCase = async (m) => {
  const sent = [request(m), ...m.some(2, () => request(m))];
  const bytes = Buffer.concat(sent);
  const ours = parse([bytes]);
  deepEqual(parse(m.split(bytes)), ours);
  const node = await parseWithNode(bytes);
  if (!m.isDamaged) {
    equal(ours.requests.length, sent.length);
    deepEqual(ours.requests, node.requests);
  }
  // One parser may be stricter than the other, but a request that both accept must be the same request.
  const common = Math.min(ours.requests.length, node.requests.length);
  deepEqual(ours.requests.slice(0, common), node.requests.slice(0, common));
  if (FRAMING_ERROR.test(node.error)) ok(ours.requests.length <= common, `accepted despite ${node.error}`);
  return ours.requests.length === sent.length;
};
