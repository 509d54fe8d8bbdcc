import { APIS } from './codec.ts';
import { MalformedRequest } from './errors.ts';

/** All that is not records. It is kept until the request ends. */
const KEPT_BYTES_MAX = 32 * 1024;
const TRANSACTIONAL_ID_FROM = 3;
const VARINT_BYTES_MAX = 5;

/** What a response needs to know of a Produce request. */
export interface ProduceOutline {
  readonly bytes: number;
  readonly version: number;
  readonly correlationId: number;
  readonly acks: number;
  readonly topics: readonly { readonly name: string; readonly partitions: readonly number[] }[];
}

/** Each step asks for the request's next bytes, and is given them unless it skips them. */
type Steps<Result> = Generator<{ readonly bytes: number; readonly skips: boolean }, Result, Buffer>;

/** Reads a Produce request that is too large to be kept, piece by piece and without its records, so that it can be refused with an error code. */
export class OversizedProduce {
  readonly #steps: Steps<ProduceOutline>;
  readonly #problem: string;
  #step: ReturnType<Steps<ProduceOutline>['next']>;
  #parts: Buffer[] = [];
  /** How much of the present step has arrived. */
  #arrived = 0;
  #left: number;
  #kept = 0;
  #isFlexible = false;

  /** `problem` is the message of the MalformedRequest that is thrown if the request cannot be answered. */
  constructor(size: number, problem: string) {
    this.#left = size;
    this.#problem = problem;
    this.#steps = this.#request(size);
    this.#step = this.#steps.next();
  }

  /** The bytes of the request that have not been pushed yet. */
  get left(): number {
    return this.#left;
  }

  /** Takes at most `left` bytes. Returns the outline with the last of them. Throws MalformedRequest. */
  push(chunk: Buffer): ProduceOutline | undefined {
    let at = 0;
    while (this.#step.done !== true) {
      const { bytes, skips } = this.#step.value;
      const wanted = bytes - this.#arrived;
      if (wanted > this.#left - at || (!skips && this.#kept + bytes > KEPT_BYTES_MAX)) this.#fail();
      const part = chunk.subarray(at, at + wanted);
      // A copy, so that the chunk can be freed.
      if (!skips) this.#parts.push(Buffer.from(part));
      at += part.length;
      this.#arrived += part.length;
      if (this.#arrived < bytes) break;
      const whole = Buffer.concat(this.#parts);
      this.#kept += whole.length;
      this.#parts = [];
      this.#arrived = 0;
      this.#step = this.#steps.next(whole);
    }
    this.#left -= chunk.length;
    return this.#left === 0 && this.#step.done === true ? this.#step.value : undefined;
  }

  #fail(): never {
    throw new MalformedRequest(this.#problem);
  }

  *#request(bytes: number): Steps<ProduceOutline> {
    if ((yield* this.#integer(2)) !== APIS.Produce.key) this.#fail();
    const version = yield* this.#integer(2);
    if (version < 0 || version > APIS.Produce.maxVersion) this.#fail();
    const correlationId = yield* this.#integer(4);
    // The client id has a classic length in every version.
    yield* this.#string();
    this.#isFlexible = version >= APIS.Produce.flexibleFrom;
    yield* this.#taggedFields();
    if (version >= TRANSACTIONAL_ID_FROM) yield* this.#string();
    const acks = yield* this.#integer(2);
    // The time-out.
    yield* this.#integer(4);
    const topics = [];
    for (let left = yield* this.#length(4); left > 0; left--)
      topics.push({ name: yield* this.#string(), partitions: yield* this.#partitions() });
    return { bytes, version, correlationId, acks, topics };
  }

  *#partitions(): Steps<number[]> {
    const indexes = [];
    for (let left = yield* this.#length(4); left > 0; left--) {
      indexes.push(yield* this.#integer(4));
      yield { bytes: yield* this.#length(4), skips: true };
      yield* this.#taggedFields();
    }
    yield* this.#taggedFields();
    return indexes;
  }

  *#taggedFields(): Steps<void> {
    if (!this.#isFlexible) return;
    for (let left = yield* this.#varint(); left > 0; left--) {
      yield* this.#varint();
      yield { bytes: yield* this.#varint(), skips: true };
    }
  }

  /** Topic names are ASCII. Read as UTF-8, other bytes could grow beyond what a response can hold. */
  *#string(): Steps<string> {
    const bytes = yield { bytes: yield* this.#length(2), skips: false };
    return bytes.toString('ascii');
  }

  /** Null counts as empty. */
  *#length(classicBytes: 2 | 4): Steps<number> {
    return Math.max(0, this.#isFlexible ? (yield* this.#varint()) - 1 : yield* this.#integer(classicBytes));
  }

  *#integer(bytes: 1 | 2 | 4): Steps<number> {
    return (yield { bytes, skips: false }).readIntBE(0, bytes);
  }

  *#varint(): Steps<number> {
    let value = 0;
    for (let index = 0; index < VARINT_BYTES_MAX; index++) {
      const byte = yield* this.#integer(1);
      value += (byte & 0x7f) * 128 ** index;
      if (byte >= 0) return value;
    }
    return this.#fail();
  }
}
