import type { Duplex } from 'node:stream';
import { holderOf, type Holder } from '../../../base/memory/holder.ts';
import { NO_OUTPUT } from '../../../base/memory/output-progress.ts';
import type { Traffic } from '../counters.ts';
import { writeOutput } from '../../../transport/net/socket-memory.ts';
import { scopeOf, type Scope } from '../../../transport/net/connection-scope.ts';

/** Packets are written when this many bytes have come together, and otherwise at the end of the event loop's turn. */
const BATCH_BYTES = 64 * 1024;
/** Retained messages fill only this part of a connection's buffer, so that the rest stays free for live messages with QoS 0. */
const REPLAY_PART = 1 / 8;

let due: Output[] = [];

function flushAll(): void {
  const outputs = due;
  due = [];
  for (const output of outputs) output.scope.run(() => output.flush());
}

/** Joins the packets for one client into few writes. */
export class Output {
  readonly scope: Scope;
  readonly #stream: Duplex;
  readonly #bytesMax: number;
  readonly #memory: Holder;
  readonly #traffic: Traffic;
  #packets: Buffer[] | undefined;
  #bytes = 0;
  /** The position of the last delivery among `#packets`, or of an earlier one. */
  #position = NO_OUTPUT;
  #waiters: (() => void)[] | undefined;
  #onReplayRoom: (() => void) | undefined;
  #isClosed = false;

  constructor(stream: Duplex, bytesMax: number, traffic: Traffic) {
    this.#traffic = traffic;
    this.scope = scopeOf(stream);
    this.#stream = stream;
    this.#bytesMax = bytesMax;
    this.#memory = holderOf(stream);
  }

  /** What the client has yet to read, apart from the operating system's buffer. */
  get waitingBytes(): number {
    return this.#bytes + this.#stream.writableLength;
  }

  get isCongested(): boolean {
    return !this.#isClosed && this.waitingBytes > this.#memory.bufferBytes(this.#bytesMax);
  }

  get hasReplayRoom(): boolean {
    return this.#isClosed || this.waitingBytes <= this.#memory.bufferBytes(this.#bytesMax) * REPLAY_PART;
  }

  /** Only one caller may wait at a time. */
  whenReplayRoom(): Promise<void> {
    return this.hasReplayRoom ? Promise.resolve() : new Promise((resolve) => (this.#onReplayRoom = resolve));
  }

  write(packet: Buffer): void {
    if (this.#isClosed || packet.length === 0) return;
    this.#traffic.packetsSent++;
    this.#traffic.bytesSent += packet.length;
    if (packet.length >= BATCH_BYTES) this.flush();
    if (this.#packets === undefined) {
      this.#packets = [packet];
      if (due.push(this) === 1) setImmediate(flushAll);
    } else this.#packets.push(packet);
    this.#bytes += packet.length;
    this.#position = this.#memory.output.last;
    if (this.#bytes >= BATCH_BYTES) this.flush();
  }

  flush(): void {
    const packets = this.#packets;
    if (packets === undefined) return;
    const bytes = packets.length === 1 ? (packets[0] as Buffer) : Buffer.concat(packets, this.#bytes);
    this.#packets = undefined;
    this.#bytes = 0;
    if (!this.#stream.writable) return;
    // The buffer of a slow client is refilled before it is empty, so the end of each write has to count.
    const position = this.#position;
    writeOutput(this.#stream, bytes, (error) => {
      if (!error) this.#memory.onWrittenUpTo(position);
      this.#wake();
    });
  }

  /** Resolves when it is no longer congested. */
  whenWritable(): Promise<void> {
    return this.isCongested
      ? new Promise((resolve) => (this.#waiters ??= []).push(resolve))
      : Promise.resolve();
  }

  /** Writes what is left, and ignores all later packets. */
  close(): void {
    this.flush();
    this.#isClosed = true;
    this.#wake();
  }

  readonly #wake = (): void => {
    if (this.#onReplayRoom !== undefined && this.hasReplayRoom) {
      this.#onReplayRoom();
      this.#onReplayRoom = undefined;
    }
    const waiters = this.#waiters;
    if (waiters === undefined || this.isCongested) return;
    this.#waiters = undefined;
    for (const resolve of waiters) resolve();
  };
}
