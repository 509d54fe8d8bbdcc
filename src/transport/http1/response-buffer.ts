import type { Socket } from 'node:net';
import { writeOutput } from '../net/socket-memory.ts';

/** Collects the responses of one event-loop tick and writes them together. */
export class ResponseBuffer {
  readonly #socket: Socket;
  #text = '';
  #isAscii = true;
  #corked = false;
  #bytes = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** The approximate size of the pending output. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds text, in UTF-8 when it is not `isAscii`, and bytes that follow it. */
  add(text: string, isAscii = true, bytes?: Uint8Array): void {
    this.#text += text;
    this.#isAscii &&= isAscii;
    this.#bytes += text.length;
    if (bytes === undefined) return;
    this.#bytes += bytes.length;
    if (!this.#corked) this.#socket.cork();
    this.#corked = true;
    this.#writeText();
    writeOutput(this.#socket, bytes);
  }

  /** Writes the pending output. Returns false if there was none. */
  flush(): boolean {
    if (this.#bytes === 0) return false;
    this.#writeText();
    if (this.#corked) this.#socket.uncork();
    this.#corked = false;
    this.#bytes = 0;
    return true;
  }

  #writeText(): void {
    if (this.#text === '') return;
    writeOutput(this.#socket, this.#text, undefined, this.#isAscii ? 'latin1' : 'utf8');
    this.#text = '';
    this.#isAscii = true;
  }
}
