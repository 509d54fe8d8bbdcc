import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { unpinned, unpinnedTogether } from '../../base/memory/owned-bytes.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import { findHolder, Holder, linkHolder } from '../../base/memory/holder.ts';
import { peerAddress } from './client-connection.ts';
import { paceInput } from './paced-input.ts';
import { eventsOf, scopeOf } from './connection-scope.ts';
import { ThreadSocket } from './threads/thread-socket.ts';

type WriteCallback = (error?: Error | null) => void;

/** Node's handle of a TCP socket. That of a TLS socket has it as its parent. */
interface Handle {
  readonly _parent?: Handle | null;
  readonly bytesWritten: number;
  readonly writeQueueSize: number;
}

/** Enters a socket in the memory account until it closes. One that another listener has handed over only gets its new id. */
export function chargeSocket(socket: Socket, memory: MemoryAccount, id: string): void {
  (findHolder(socket) ?? openHolder(socket, memory)).id = id;
}

/** Whether this node has the client's TCP connection. Such a socket no longer reads a chunk once it has reported the write. */
export function isLocal(socket: Duplex): boolean {
  return socket instanceof Socket || socket instanceof ThreadSocket;
}

function openHolder(socket: Socket, memory: MemoryAccount): Holder {
  const holder = new Holder(memory.connections, {
    get peer() {
      return peerAddress(socket.remoteAddress, socket.remotePort);
    },
    sentBytes: () => countSentBytes(socket),
    isDestroyed: () => socket.destroyed,
    destroy: () => void socket.destroy(),
  });
  chargeOutput(socket, holder);
  if (socket instanceof ThreadSocket) holder.addBuffer(() => socket.copiedBytes);
  // A forwarded socket has a window of its own.
  if (isLocal(socket)) paceInput(socket, memory.bulkInput);
  eventsOf(socket).once('close', () => holder.close());
  return holder;
}

/** Charges a stream's unsent output. A stream has no event for a write, so its writers use `writeOutput`. */
export function chargeOutput(stream: Duplex, holder: Holder): void {
  linkHolder(stream, holder);
  holder.addBuffer(() => stream.writableLength);
  eventsOf(stream).on('drain', () => holder.measureOutput());
}

/** Writes to a client, and charges what the network does not take at once. Returns what `write` returns. */
export function writeOutput(
  stream: Duplex,
  chunk: Uint8Array | string,
  done?: WriteCallback,
  encoding?: BufferEncoding,
): boolean {
  const kept = typeof chunk !== 'string' && mustWait(stream) ? unpinned(chunk) : chunk;
  return writeCharged(stream, kept, done, encoding);
}

/** Like `writeOutput`, for the pieces of one answer, of which many may be views of one buffer. `done` follows the last. */
export function writePieces(stream: Duplex, pieces: readonly Uint8Array[], done?: WriteCallback): void {
  let left = pieces.length;
  const write = (piece: Uint8Array): void =>
    void writeCharged(stream, piece, --left === 0 ? done : undefined, undefined);
  for (const piece of pieces) {
    if (mustWait(stream)) break;
    write(piece);
  }
  if (left > 0) for (const piece of unpinnedTogether(pieces.slice(-left))) write(piece);
}

/** A chunk that waits for a slow client is charged only its length, so it must not keep a larger buffer alive. */
function mustWait(stream: Duplex): boolean {
  return stream.writableCorked === 0 ? stream.writableLength > 0 : stream.writableNeedDrain;
}

function writeCharged(
  stream: Duplex,
  chunk: Uint8Array | string,
  done: WriteCallback | undefined,
  encoding: BufferEncoding | undefined,
): boolean {
  const holder = findHolder(stream);
  const then = trackWrite(holder, done && ((error) => scopeOf(stream).run(() => done(error))));
  const hasRoom = encoding === undefined ? stream.write(chunk, then) : stream.write(chunk, encoding, then);
  holder?.measureOutput();
  return hasRoom;
}

/** Enters a write in the progress of its connection's output, and returns the callback for that write. `writeOutput` calls it. */
export function trackWrite(
  holder: Holder | undefined,
  done: WriteCallback | undefined,
): WriteCallback | undefined {
  if (holder?.output.onWrite() !== true) return done;
  return (error) => {
    done?.(error);
    if (!error) holder.onWritten();
  };
}

/** Call it after a library has written to a client. `connection` is any object that `holderOf` knows. */
export function measureOutput(connection: object | null): void {
  if (connection !== null) findHolder(connection)?.measureOutput();
}

/** Only the handle shows progress within one large write. A forwarded socket has none, and counts what it has passed on. */
function countSentBytes(socket: Socket): number {
  if (socket instanceof ThreadSocket) return socket.sentBytes;
  const outer = (socket as { _handle?: Handle | null })._handle;
  const handle = outer?._parent ?? outer;
  return handle ? handle.bytesWritten - handle.writeQueueSize : socket.bytesWritten;
}
