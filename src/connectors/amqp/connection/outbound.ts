import type { Duplex } from 'node:stream';
import type { Consumer } from '../channel/consuming/consumer.ts';
import { AMQP_LIMITS } from '../config.ts';
import { FrameWriter } from '../wire/frame-writer.ts';
import type { FlushQueue } from './flush-queue.ts';
import { writePieces } from '../../../transport/net/socket-memory.ts';
import { eventsOf, scopeOf, type Scope } from '../../../transport/net/connection-scope.ts';

/**
 * The output side of a connection. All frames of one tick go to the socket in one write, and
 * consumers get new credit only while the socket has room.
 */
export class Outbound {
  readonly writer = new FrameWriter();
  readonly scope: Scope;
  readonly #socket: Duplex;
  readonly #flushes: FlushQueue;
  /** Set after connection.close, which no other frame may follow. */
  isMuted = false;
  #scheduled = false;
  /** Consumers that need new credit, because they acknowledged or their deliveries were written. */
  #due: Consumer[] | undefined;

  constructor(socket: Duplex, flushes: FlushQueue) {
    this.#flushes = flushes;
    this.scope = scopeOf(socket);
    this.#socket = socket;
    eventsOf(socket).on('drain', () => this.#giveCredit());
  }

  /** Bytes the socket has not taken yet. */
  get bufferedBytes(): number {
    return this.#socket.writableLength;
  }

  creditDue(consumer: Consumer): void {
    if (this.#due !== undefined) this.#due.push(consumer);
    else {
      this.#due = [consumer];
      this.flushSoon();
    }
  }

  flushSoon(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#flushes.add(this);
  }

  flushAsScheduled(): void {
    this.#scheduled = false;
    if (this.writer.pendingBytes > 0 || this.#due !== undefined) this.flush();
  }

  /** Writes the buffered frames now. */
  flush(): void {
    const buffers = this.writer.take();
    const socket = this.#socket;
    if (!socket.writable || this.isMuted) {
      this.#due = undefined;
      return;
    }
    if (buffers.length > 1) socket.cork();
    writePieces(socket, buffers);
    if (buffers.length > 1) socket.uncork();
    this.#giveCredit();
  }

  #giveCredit(): void {
    const due = this.#due;
    if (due === undefined || this.#socket.writableLength > AMQP_LIMITS.socketBufferBytes) return;
    this.#due = undefined;
    for (const consumer of due) consumer.channel.refillCredit(consumer);
  }
}
