import { deepEqual, equal } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { Http2Connection } from '../../src/transport/http2/connection.ts';
import { encodeHeaders } from '../../src/transport/http2/hpack-encoder.ts';
import { HTTP2_LIMITS } from '../../src/transport/http2/limits.ts';
import { ErrorCode, Flag, FrameType, PREFACE } from '../../src/transport/http2/protocol.ts';
import { fieldOf } from '../../src/transport/http2/request-head.ts';
import { quietTurns } from '../support/harness/turns.ts';
import { RandomEncoder, type Field } from './hpack.ts';
import type { FuzzCase, Mutator } from './mutator.ts';

const NO_BYTES = Buffer.alloc(0);
type Request = readonly [path: string, body: Buffer];

function memorySocket(onWrite: (bytes: Buffer) => void): Socket {
  const write = (chunk: Buffer, _encoding: unknown, done: () => void): void => {
    onWrite(Buffer.from(chunk));
    done();
  };
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- only the methods of a stream are used
  return new Duplex({ read: () => undefined, write }) as Socket;
}

/** A connection that answers each request with its body and its `x-probe` field, and adds it to `requests`. */
function echoConnection(socket: Socket, requests: Request[] = []): Http2Connection {
  return new Http2Connection({
    socket,
    limits: HTTP2_LIMITS,
    clock: new ManualClock(),
    // The connection logs only errors that are not its own type.
    log: {
      ...silentLog,
      error: (message, fields) => {
        throw new Error(`${message}: ${JSON.stringify(fields)}`);
      },
    },
    open: (stream, head) => {
      const pieces: Buffer[] = [];
      return {
        onData: (piece, flowBytes) => {
          pieces.push(Buffer.from(piece));
          stream.consumed(flowBytes);
        },
        onEnd: () => {
          const body = Buffer.concat(pieces);
          requests.push([head.path, body]);
          stream.respond(
            encodeHeaders([
              [':status', '200'],
              ['x-probe', fieldOf(head.fields, 'x-probe') ?? ''],
            ]),
            false,
          );
          stream.write(NO_BYTES, body);
          stream.finish(NO_BYTES);
        },
        onOver: () => undefined,
        onRoom: () => undefined,
      };
    },
  });
}

function frame(
  m: Mutator,
  [type, flags, streamId]: readonly [number, number, number],
  content: Buffer,
): Buffer {
  const payload = m.damageBytes(content);
  const head = [
    m.damageUint(payload.length, 3),
    m.damageUint(type, 1),
    m.damageUint(flags, 1),
    m.damageUint(streamId, 4),
  ];
  return Buffer.concat([...head, payload]);
}

/** A DATA or HEADERS frame, with or without padding. */
function paddedFrame(
  m: Mutator,
  [type, flags, id]: readonly [number, number, number],
  content: Buffer,
): Buffer {
  if (m.chance(0.7)) return frame(m, [type, flags, id], content);
  const padding = Buffer.alloc(m.below(9));
  return frame(
    m,
    [type, flags | Flag.padded, id],
    Buffer.concat([m.damageUint(padding.length, 1), content, padding]),
  );
}

function controlFrame(m: Mutator, id: number): Buffer {
  const setting = (): Buffer =>
    Buffer.concat([m.damageUint(m.pick([1, 3, 4, 5, 6, 99]), 2), m.damageUint(16_384 + m.below(99), 4)]);
  return m.pick([
    () => frame(m, [FrameType.settings, 0, 0], Buffer.concat(m.some(3, setting))),
    () => frame(m, [FrameType.ping, m.below(2), 0], Buffer.alloc(8)),
    () => frame(m, [FrameType.windowUpdate, 0, m.pick([0, id])], m.damageUint(1 + m.below(999), 4)),
    () => frame(m, [FrameType.priority, 0, id], Buffer.concat([m.damageUint(0, 4), Buffer.of(16)])),
    () =>
      m.damages() ? frame(m, [FrameType.rstStream, 0, id], m.damageUint(ErrorCode.cancel, 4)) : NO_BYTES,
    () => frame(m, [0x20 + m.below(99), m.below(256), id], m.bytes(20)),
  ])();
}

function requestFrames(m: Mutator, encoder: RandomEncoder, id: number, [path, body]: Request): Buffer[] {
  const fields: Field[] = [
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
  ];
  if (m.chance(0.5)) fields.push(['content-length', String(m.damageNumber(body.length, 32))]);
  const block = encoder.encode(fields);
  const cut = m.chance(0.3) ? m.below(block.length) : block.length;
  const priority = m.chance(0.2) ? Buffer.of(0, 0, 0, 0, 16) : NO_BYTES;
  const flags = (cut === block.length ? Flag.endHeaders : 0) | (priority.length > 0 ? Flag.priority : 0);
  const frames = [
    paddedFrame(m, [FrameType.headers, flags, id], Buffer.concat([priority, block.subarray(0, cut)])),
  ];
  if (cut < block.length)
    frames.push(frame(m, [FrameType.continuation, Flag.endHeaders, id], block.subarray(cut)));
  const half = m.below(body.length + 1);
  frames.push(
    paddedFrame(m, [FrameType.data, 0, id], body.subarray(0, half)),
    ...m.some(2, () => controlFrame(m, id)),
  );
  const hasTrailers = m.chance(0.3);
  frames.push(paddedFrame(m, [FrameType.data, hasTrailers ? 0 : Flag.endStream, id], body.subarray(half)));
  if (hasTrailers)
    frames.push(
      frame(
        m,
        [FrameType.headers, Flag.endHeaders | Flag.endStream, id],
        encoder.encode([['x-sum', m.word(4)]]),
      ),
    );
  return frames;
}

/** The requests that the server completed, and the error code of its GOAWAY frame. */
async function serve(
  pieces: readonly Buffer[],
): Promise<{ requests: Request[]; goaway: number | undefined }> {
  const written: Buffer[] = [];
  const requests: Request[] = [];
  const connection = echoConnection(
    memorySocket((bytes) => written.push(bytes)),
    requests,
  );
  for (const piece of pieces) connection.read(piece);
  await quietTurns(1);
  connection.gone();
  await quietTurns(1);
  deepEqual([connection.streams, connection.pendingBytes, connection.blocked.size], [0, 0, 0]);
  const output = Buffer.concat(written);
  let goaway: number | undefined;
  let at = 0;
  for (; at < output.length; at += 9 + output.readUIntBE(at, 3)) {
    if (output[at + 3] === FrameType.goaway) goaway = output.readUInt32BE(at + 13);
  }
  equal(at, output.length, 'the output ends inside a frame');
  return { requests, goaway };
}

export const http2Frames: FuzzCase = async (m) => {
  const encoder = new RandomEncoder(m);
  const requests = m.some(4, (): Request => [`/${m.word(9)}`, m.bytes(80)]);
  const frames = requests.flatMap((request, index) => requestFrames(m, encoder, index * 2 + 1, request));
  const bytes = m.damageOrder([frame(m, [FrameType.settings, 0, 0], NO_BYTES), ...frames]);
  const outcome = await serve([bytes]);
  deepEqual(await serve(m.split(bytes)), outcome);
  if (!m.isDamaged) deepEqual(outcome, { requests, goaway: undefined });
  return outcome.goaway === undefined;
};

/** The oracle is Node's client, with random settings and concurrent requests. */
export const http2NodeClient: FuzzCase = async (m) => {
  const server = echoConnection(memorySocket((bytes) => setImmediate(() => clientSocket.push(bytes))));
  let prefaceLeft = PREFACE.length;
  const clientSocket = memorySocket((bytes) => {
    const pieces = m.split(bytes.subarray(prefaceLeft));
    prefaceLeft = Math.max(0, prefaceLeft - bytes.length);
    for (const piece of pieces) server.read(piece);
  });
  const client = connect('http://127.0.0.1', {
    createConnection: () => clientSocket,
    settings: {
      headerTableSize: m.pick([0, 100, 4096, 65_536]),
      initialWindowSize: m.pick([1000, 16_384, 65_535]),
    },
  });
  await once(client, 'localSettings');
  const exchanges = m.some(5, async () => {
    const body = Buffer.alloc(m.below(m.pick([10, 70_000])), m.word(50));
    const probe = m.word(m.pick([5, 300, 25_000]));
    const stream = client.request({ ':method': 'POST', ':path': '/', 'x-probe': probe });
    stream.end(body);
    const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
    equal(headers['x-probe'], probe);
    deepEqual(await buffer(stream), body);
  });
  await Promise.all(exchanges);
  client.destroy();
  server.gone();
  return true;
};
