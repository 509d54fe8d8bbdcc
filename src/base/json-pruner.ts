/** A longer name is never wanted. */
const NAME_BYTES_MAX = 64 * 1024;
const COMMA = 0x2c;
const SPACE = 0x20;

/** Copies JSON without some of its members, while the scanner validates it. */
export class JsonPruner {
  readonly #bytes: Buffer;
  readonly #isWanted: (name: string) => boolean;
  readonly #output: Buffer;
  #length = 0;
  /** The input before this position has been copied or left out. */
  #doneUntil = 0;
  /** The depth of the member that is being left out, or 0. */
  #skippedDepth = 0;

  constructor(bytes: Buffer, isWanted: (name: string) => boolean) {
    this.#bytes = bytes;
    this.#isWanted = isWanted;
    this.#output = Buffer.allocUnsafe(bytes.length);
  }

  /** A member begins. The range includes the quotes of its name. */
  name(start: number, end: number, depth: number): void {
    if (this.#skippedDepth > 0) return;
    if (end - start <= NAME_BYTES_MAX) {
      const name = this.#bytes.toString('utf8', start + 1, end - 1);
      if (this.#isWanted(name.includes('\\') ? (JSON.parse(`"${name}"`) as string) : name)) return;
    }
    this.#copyUntil(start);
    this.#skippedDepth = depth;
  }

  /** A member that is left out takes the comma before it along, or else the one after it. */
  valueEnd(end: number, depth: number): void {
    if (depth === 0 || depth !== this.#skippedDepth) return;
    this.#skippedDepth = 0;
    this.#doneUntil = end;
    while ((this.#output[this.#length - 1] as number) <= SPACE) this.#length--;
    while ((this.#bytes[this.#doneUntil] ?? COMMA) <= SPACE) this.#doneUntil++;
    if (this.#output[this.#length - 1] === COMMA) this.#length--;
    else if (this.#bytes[this.#doneUntil] === COMMA) this.#doneUntil++;
  }

  finish(): Buffer {
    this.#copyUntil(this.#bytes.length);
    return this.#output.subarray(0, this.#length);
  }

  #copyUntil(end: number): void {
    this.#length += this.#bytes.copy(this.#output, this.#length, this.#doneUntil, end);
  }
}
