// The encoding of forwarded HTTP requests and their answers. Nodes of different releases exchange these bytes.
import { BrokerError } from '../../../core/errors.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { Pieces } from '../../../transport/http1/pieces.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import type { LeaseHolder } from '../../../core/reclaim-types.ts';
import { noteForwarded } from '../../../core/ports/forwarding-nodes.ts';

/** Set by the node that received the request, which has also authenticated it. */
interface RequestContext {
  readonly requestId: string;
  readonly origin: string;
  readonly connection?: ConsumerConnection | undefined;
  /** An earlier attempt may have had its effect. */
  readonly isRepeat?: boolean | undefined;
}

interface RequestHead extends RequestContext {
  readonly method: string;
  readonly url: string;
  readonly headers: readonly (readonly [string, string | undefined])[];
}

interface AnswerHead {
  readonly status: number;
  readonly headers: readonly string[];
}

const LENGTH_BYTES = 4;

/** Keeps the request as the client wrote it, so that the leader parses it in the same way. */
export function encodeRequest(exchange: HttpExchange, forwarded: RequestContext): Buffer {
  const { method, url, body } = exchange;
  const headers = Object.keys(exchange.headers).map((name) => [name, exchange.header(name)] as const);
  return pack({ ...forwarded, method, url, headers }, body);
}

export function decodeAnswer(bytes: Uint8Array): AnswerHead & { readonly body: Buffer } {
  const { head, body } = unpack(bytes);
  return { ...(head as AnswerHead), body };
}

/** A request that another node has forwarded here. Only the first reply counts. */
export class ForwardedExchange {
  readonly forwarded: RequestContext;
  readonly method: string;
  readonly url: string;
  readonly body: Buffer;
  /** Set in place of a reply if this node has lost the leadership, so that the other node can repeat the request. */
  interruption: BrokerError | undefined;
  readonly #headers: ReadonlyMap<string, string | undefined>;
  readonly #cancelled: AbortSignal;
  #onPeerGone: (() => void) | undefined;
  #answer: Buffer | undefined;

  constructor(bytes: Uint8Array, cancelled: AbortSignal, caller: LeaseHolder) {
    const { head, body } = unpack(bytes);
    const { method, url, headers, requestId, origin, connection, isRepeat } = head as RequestHead;
    this.forwarded = { requestId, origin, connection, isRepeat };
    noteForwarded(connection, caller);
    this.method = method;
    this.url = url;
    this.body = body;
    this.#headers = new Map(headers);
    this.#cancelled = cancelled;
  }

  /** The encoded reply. Throws `internal` if there has been none. */
  get answer(): Buffer {
    if (this.interruption !== undefined) throw this.interruption;
    if (this.#answer === undefined)
      throw new BrokerError('internal', 'A forwarded request produced no response');
    return this.#answer;
  }

  header(name: string): string | undefined {
    return this.#headers.get(name);
  }

  onPeerGone(run: (() => void) | undefined): void {
    if (this.#onPeerGone !== undefined) this.#cancelled.removeEventListener('abort', this.#onPeerGone);
    this.#onPeerGone = run;
    if (run === undefined) return;
    if (this.#cancelled.aborted) run();
    else this.#cancelled.addEventListener('abort', run);
  }

  reply(status: number, headers: readonly string[], body: string | Pieces): void {
    this.#answer ??= pack({ status, headers }, typeof body === 'string' ? Buffer.from(body, 'utf8') : body);
  }
}

/** Layout: the length of the head, the head in JSON, and the body. */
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
