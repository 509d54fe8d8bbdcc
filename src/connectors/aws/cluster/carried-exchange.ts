import { BrokerError } from '../../../core/errors.js';
import type { HttpExchange } from '../../kit/http-listener.js';
import { Pieces } from '../../kit/http1/pieces.js';

/** What the node that a request came to has settled about it. Its signature was checked there. */
interface Carried {
  readonly requestId: string;
  readonly origin: string;
}

interface RequestHead extends Carried {
  readonly method: string;
  readonly url: string;
  readonly headers: readonly (readonly [string, string | undefined])[];
}

interface AnswerHead {
  readonly status: number;
  readonly headers: readonly string[];
}

const LENGTH_BYTES = 4;

/** A request as it goes to another node: as the client wrote it, so that it is read there just as here. */
export function packRequest(exchange: HttpExchange, carried: Carried): Buffer {
  const { method, url, body } = exchange;
  const headers = Object.keys(exchange.headers).map((name) => [name, exchange.header(name)] as const);
  return pack({ ...carried, method, url, headers }, body);
}

export function unpackAnswer(bytes: Uint8Array): AnswerHead & { readonly body: Buffer } {
  const { head, body } = unpack(bytes);
  return { ...(head as AnswerHead), body };
}

/** A request that came to another node, and the way to answer it once. */
export class CarriedExchange {
  readonly carried: Carried;
  readonly method: string;
  readonly url: string;
  readonly body: Buffer;
  readonly #headers: ReadonlyMap<string, string | undefined>;
  readonly #gone: AbortSignal;
  #onPeerGone: (() => void) | undefined;
  #answer: Buffer | undefined;

  constructor(bytes: Uint8Array, gone: AbortSignal) {
    const { head, body } = unpack(bytes);
    const { method, url, headers, requestId, origin } = head as RequestHead;
    this.carried = { requestId, origin };
    this.method = method;
    this.url = url;
    this.body = body;
    this.#headers = new Map(headers);
    this.#gone = gone;
  }

  /** What goes back. Throws `internal` before `reply`. */
  get answer(): Buffer {
    if (this.#answer === undefined)
      throw new BrokerError('internal', 'A forwarded request produced no response');
    return this.#answer;
  }

  header(name: string): string | undefined {
    return this.#headers.get(name);
  }

  onPeerGone(run: (() => void) | undefined): void {
    if (this.#onPeerGone !== undefined) this.#gone.removeEventListener('abort', this.#onPeerGone);
    this.#onPeerGone = run;
    if (run === undefined) return;
    if (this.#gone.aborted) run();
    else this.#gone.addEventListener('abort', run);
  }

  reply(status: number, headers: readonly string[], body: string | Pieces): void {
    this.#answer ??= pack({ status, headers }, typeof body === 'string' ? Buffer.from(body, 'utf8') : body);
  }
}

/** The length of the head, the head in JSON, the body. */
function pack(head: RequestHead | AnswerHead, body: Buffer | Pieces): Buffer {
  const text = JSON.stringify(head);
  const bodyAt = LENGTH_BYTES + Buffer.byteLength(text);
  const bytes = Buffer.allocUnsafe(bodyAt + (body instanceof Pieces ? body.size : body.length));
  bytes.writeUInt32BE(bodyAt - LENGTH_BYTES);
  bytes.write(text, LENGTH_BYTES, 'utf8');
  if (body instanceof Pieces) body.writeTo(bytes, bodyAt);
  else bytes.set(body, bodyAt);
  return bytes;
}

function unpack(packed: Uint8Array): { readonly head: unknown; readonly body: Buffer } {
  const bytes = Buffer.from(packed.buffer, packed.byteOffset, packed.byteLength);
  const bodyAt = LENGTH_BYTES + bytes.readUInt32BE(0);
  return { head: JSON.parse(bytes.toString('utf8', LENGTH_BYTES, bodyAt)), body: bytes.subarray(bodyAt) };
}
