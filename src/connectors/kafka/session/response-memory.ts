/*
 * The memory of large Fetch responses. They borrow the journal's buffers where they can, and otherwise reuse buffers of their own. Each
 * new one makes V8 collect garbage sooner, which took a quarter of the time that a consumer's backlog cost.
 */
import type { Socket } from 'node:net';
import { holderOf } from '../../../base/memory/holder.ts';
import { Loan } from '../../../base/memory/loan.ts';
import { isLocal, writePieces } from '../../../transport/net/socket-memory.ts';

/** The default `max.partition.fetch.bytes` of most clients. */
const PAGE_BUFFER_BYTES = 2 ** 20;
const SPARES_MAX = 8;

const lent = new WeakSet<ArrayBufferLike>();
/** Weak, so that an idle broker keeps none. */
const spares: WeakRef<ArrayBufferLike>[] = [];

/** A smaller page gets a buffer of its own, because a slow reader is charged only for the bytes that it has to read. */
export function allocatePage(bytes: number): Buffer {
  if (bytes < PAGE_BUFFER_BYTES / 2 || bytes > PAGE_BUFFER_BYTES) return Buffer.allocUnsafe(bytes);
  const memory = spares.pop()?.deref() ?? Buffer.allocUnsafeSlow(PAGE_BUFFER_BYTES).buffer;
  lent.add(memory);
  return Buffer.from(memory, 0, bytes);
}

/** Call it when the operating system has taken all of a response. A buffer that is never released is left to the garbage collector. */
function releasePages(response: readonly Uint8Array[]): void {
  for (const { buffer } of response)
    if (lent.delete(buffer) && spares.length < SPARES_MAX) spares.push(new WeakRef(buffer));
}

/** Writes a connection's responses, and frees their memory when the operating system has taken them. */
export class ResponseWriter {
  readonly #socket: Socket;
  /** A Fetch starts only after all earlier responses have been written, so its loan belongs to the next one. */
  #nextLoan: Loan | undefined;
  /** The loans that have not ended. What they hold besides the responses counts as unsent output. */
  #loans: Set<Loan> | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** The loan of the running Fetch, which may ask once. A forwarded socket gets none, because it may read a chunk after reporting the write. */
  borrow(bytesMax: number): Loan | undefined {
    if (!isLocal(this.#socket)) return undefined;
    if (this.#loans === undefined) {
      const loans = (this.#loans = new Set());
      holderOf(this.#socket).addBuffer(() => unusedBytesOf(loans));
    }
    this.#nextLoan = new Loan(bytesMax);
    this.#loans.add(this.#nextLoan);
    return this.#nextLoan;
  }

  write(response: readonly Uint8Array[]): void {
    const loan = this.#nextLoan;
    this.#nextLoan = undefined;
    const release = (error?: Error | null): void => {
      if (error) return;
      releasePages(response);
      if (loan !== undefined) this.#end(loan);
    };
    // A response of one chunk is a copy.
    const mayRelease = response.length > 1 && isLocal(this.#socket);
    if (!mayRelease && loan !== undefined) this.#end(loan);
    writePieces(this.#socket, response, mayRelease ? release : undefined);
  }

  #end(loan: Loan): void {
    loan.end();
    this.#loans?.delete(loan);
    holderOf(this.#socket).measureOutput();
  }
}

function unusedBytesOf(loans: ReadonlySet<Loan>): number {
  let bytes = 0;
  for (const loan of loans) bytes += loan.unusedBytes;
  return bytes;
}
