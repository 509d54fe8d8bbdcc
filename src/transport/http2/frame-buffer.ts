import type { Socket } from 'node:net';
import { writeOutput } from '../net/socket-memory.ts';

const BLOCK_BYTES = 64 * 1024;
/** Free blocks kept for all connections together. */
const SPARE_BLOCKS_MAX = 64;

const spareBlocks: Buffer[] = [];

/**
 * A connection's output. Frames are collected during an event-loop tick and then written together. The blocks come from
 * a shared pool and return to it once they are written, so an idle connection holds none.
 */
export class FrameBuffer {
  readonly #socket: Socket;
  readonly #onWritten: () => void;
  /** The full blocks and the bytes used in each. `#block` is the one being filled. */
  #full: Buffer[] = [];
  #fullBytes: number[] = [];
  #block: Buffer | undefined;
  #at = 0;
  #scheduled = false;
  /** Only one write is in flight at a time, so that output added meanwhile fills whole blocks. */
  #writing = false;
  #closing = false;
  #pendingBytes = 0;

  /** `onWritten` is called after each completed write. */
  constructor(socket: Socket, onWritten: () => void) {
    this.#socket = socket;
    this.#onWritten = onWritten;
  }

  /** The bytes that were appended and are not yet written. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Appends a copy of `bytes`. */
  append(bytes: Uint8Array): void {
    const length = bytes.length;
    let block = this.#block;
    if (block === undefined || this.#at + length > BLOCK_BYTES) {
      if (length > BLOCK_BYTES) {
        for (let at = 0; at < length; at += BLOCK_BYTES) this.append(bytes.subarray(at, at + BLOCK_BYTES));
        return;
      }
      block = this.#nextBlock();
    }
    block.set(bytes, this.#at);
    this.#at += length;
    this.#pendingBytes += length;
    this.#schedule();
  }

  /**
   * Reserves `length` contiguous bytes (at most 64 KiB) in the returned block. They end at `end` and count as appended,
   * so the caller must fill them immediately.
   */
  reserve(length: number): Buffer {
    let block = this.#block;
    if (block === undefined || this.#at + length > BLOCK_BYTES) block = this.#nextBlock();
    this.#at += length;
    this.#pendingBytes += length;
    this.#schedule();
    return block;
  }

  /** The offset at which the last reservation ends. */
  get end(): number {
    return this.#at;
  }

  /** Writes the collected frames now or, if a write is in flight, when that completes. */
  flush(): void {
    this.#scheduled = false;
    const block = this.#block;
    const socket = this.#socket;
    if (block === undefined || this.#writing) return;
    const full = this.#full;
    const at = this.#at;
    this.#block = undefined;
    this.#at = 0;
    if (socket.destroyed || socket.writableEnded) {
      this.#full = [];
      return;
    }
    this.#writing = true;
    if (full.length === 0) {
      this.#write(block, at, true);
      return;
    }
    this.#full = [];
    socket.cork();
    for (const [index, one] of full.entries()) this.#write(one, this.#fullBytes[index] ?? 0, false);
    this.#fullBytes = [];
    this.#write(block, at, true);
    socket.uncork();
  }

  /** Ends the socket when all that was appended is written. */
  close(): void {
    this.#closing = true;
    this.flush();
    if (!this.#writing) this.#socket.end();
  }

  #write(block: Buffer, length: number, isLast: boolean): void {
    writeOutput(this.#socket, length === BLOCK_BYTES ? block : block.subarray(0, length), () => {
      this.#pendingBytes -= length;
      if (spareBlocks.length < SPARE_BLOCKS_MAX) spareBlocks.push(block);
      if (!isLast) return;
      this.#writing = false;
      this.#onWritten();
      this.flush();
      if (this.#closing && !this.#isWriting()) this.#socket.end();
    });
  }

  #isWriting(): boolean {
    return this.#writing;
  }

  #nextBlock(): Buffer {
    if (this.#block !== undefined) {
      this.#full.push(this.#block);
      this.#fullBytes.push(this.#at);
    }
    const block = spareBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
    this.#block = block;
    this.#at = 0;
    return block;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    process.nextTick(flush, this);
  }
}

function flush(output: FrameBuffer): void {
  output.flush();
}
