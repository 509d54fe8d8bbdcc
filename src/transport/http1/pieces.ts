/**
 * A response body assembled from strings and bytes. It is copied once, directly after the response's head, so long
 * message bodies never become strings.
 */
export class Pieces {
  /** Text that is not yet in `#pieces`. Consecutive strings are joined into one piece. */
  #text = '';
  readonly #pieces: (string | Uint8Array)[] = [];
  #size = 0;

  /** The total size in bytes. */
  get size(): number {
    return this.#size + this.#text.length;
  }

  /** Adds text in ASCII. */
  ascii(text: string): void {
    this.#text += text;
  }

  /** Adds any text. */
  text(text: string): void {
    const size = Buffer.byteLength(text);
    if (size === text.length) this.#text += text;
    else this.bytes(Buffer.from(text, 'utf8'));
  }

  /** Adds bytes, which must not change before the body is written. */
  bytes(bytes: Uint8Array): void {
    this.#endText();
    this.#pieces.push(bytes);
    this.#size += bytes.length;
  }

  /** Writes the whole body at `target[at..]`. */
  writeTo(target: Buffer, at: number): void {
    this.#endText();
    let to = at;
    for (const piece of this.#pieces) {
      if (typeof piece === 'string') {
        to += target.write(piece, to, 'latin1');
      } else {
        target.set(piece, to);
        to += piece.length;
      }
    }
  }

  #endText(): void {
    if (this.#text === '') return;
    this.#pieces.push(this.#text);
    this.#size += this.#text.length;
    this.#text = '';
  }
}
