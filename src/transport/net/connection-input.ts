import type { Readable } from 'node:stream';

/** Why the broker does not read a connection, the most serious first. The admin API shows these names. */
export const PAUSE_REASONS = [
  // The test API makes the data ports hang.
  'outage',
  // The broker has no room for what the client has published.
  'resource-alarm',
  'quota',
  // The memory for partly received requests is full.
  'request-memory',
  // The client does not read what the broker has sent.
  'unread-output',
  // Too many of its messages have yet to be stored.
  'pending-writes',
  // Its next request has to wait for earlier ones.
  'pending-requests',
  // It sends much while the journal or the event loop is behind.
  'bulk-input',
  // It has published its share of this iteration of the event loop.
  'publish-turn',
  // What has been read waits for the connection's slice.
  'time-slice',
  // Nobody is ready to read it yet.
  'opening',
] as const;

export type PauseReason = (typeof PAUSE_REASONS)[number];

interface Source {
  pause(): unknown;
  resume(): unknown;
}

/**
 * The only code that pauses and resumes a connection. It reads while no reason applies, so the end of one pause cannot undo another.
 * Reading begins again in the next tick.
 */
export class ConnectionInput {
  /** The input of the byte stream that this connection carries in WebSocket messages. */
  inner: ConnectionInput | undefined;
  readonly #stream: Readable;
  #source: Source;
  #reasons: readonly PauseReason[] = [];
  #parserWait: PauseReason | undefined;
  #mayPause = true;
  #isPaused = false;

  constructor(stream: Readable) {
    this.#stream = stream;
    this.#source = stream;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Undefined while the connection is being read. */
  get reasons(): readonly PauseReason[] | undefined {
    return this.inner?.reasons ?? (this.#isPaused ? PAUSE_REASONS.filter((one) => this.has(one)) : undefined);
  }

  has(reason: PauseReason): boolean {
    return reason === this.#parserWait || this.#reasons.includes(reason);
  }

  /** For a limit that begins and ends independently of the others. */
  set(reason: PauseReason, applies: boolean): void {
    if (applies === this.#reasons.includes(reason)) return;
    this.#reasons = applies ? [...this.#reasons, reason] : this.#reasons.filter((one) => one !== reason);
    this.#update();
  }

  /** For the protocol's parser, which waits for one thing at a time. Each call replaces the last, and undefined ends the wait. */
  waitFor(reason: PauseReason | undefined): void {
    this.#parserWait = reason;
    this.#update();
  }

  /** Returns bytes that have been read. The next reader must listen, or pause the connection, within this tick. */
  putBack(bytes: Buffer): void {
    // A flowing stream would pass them to its current listeners at once.
    this.#stream.pause().unshift(bytes);
    if (!this.#isPaused) this.#stream.resume();
  }

  /**
   * Takes the chunks that a closed connection had read but not passed on, because it was paused. Node drops them at a reset or a failed
   * write. Its `data` listeners get nothing more. What arrived during an outage stays lost.
   */
  takeUnread(): readonly Buffer[] {
    const chunks: Buffer[] = [];
    if (this.has('outage')) return chunks;
    this.#stream.removeAllListeners('data');
    // Each call returns one chunk.
    for (let chunk: unknown; (chunk = this.#stream.read()) !== null;) chunks.push(chunk as Buffer);
    return chunks;
  }

  /** For a WebSocket, which would resume a socket that was paused without its knowledge. */
  readThrough(source: Source): void {
    this.#source = source;
    if (this.#isPaused) source.pause();
  }

  /** Reads on for good: the rest of the input is discarded, or Node's HTTP server takes the socket and does its own flow control. */
  stopPausing(): void {
    this.#mayPause = false;
    this.#update();
  }

  #update(): void {
    const isPaused = this.#mayPause && (this.#parserWait !== undefined || this.#reasons.length > 0);
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#source.pause();
    else this.#source.resume();
  }
}

const inputs = new WeakMap<Readable, ConnectionInput>();

/** A stream keeps its owner when it passes from one listener or protocol to another. */
export function inputOf(stream: Readable): ConnectionInput {
  let input = inputs.get(stream);
  if (input === undefined) inputs.set(stream, (input = new ConnectionInput(stream)));
  return input;
}
