import { OVER_BUDGET_TEXT, type BodyClaim, type BodySender } from '../../base/body-budget.ts';
import { inflate, InflateError } from '../bodies/inflate.ts';
import { GrpcError, status, type GrpcStatus } from './status-codes.ts';
import { fieldOf, type RequestHead } from '../http2/request-head.ts';
import type { Http2Stream, StreamServer } from '../http2/stream.ts';
import type { CallContext } from './context.ts';
import type { CallMetadata } from './handlers.ts';
import { OK_TRAILERS, RESPONSE_HEADERS, statusOnly, statusTrailers } from './header-blocks.ts';
import { MESSAGE_HEAD_BYTES, MessageReader, tooLarge } from './message-reader.ts';
import type { Route } from './route.ts';
import type { ConsumerConnection } from '../../core/ports/observer.ts';
import { connectionOf } from '../net/consumer-connection.ts';
import { BrokerError, describeError } from '../../core/errors.ts';

/** A scratch buffer for the message prefix. The stream copies it during `write`. */
const messageHead = Buffer.alloc(MESSAGE_HEAD_BYTES);
const DEADLINE_EXCEEDED: GrpcStatus = { code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' };
const OVER_BUDGET: GrpcStatus = { code: status.UNAVAILABLE, details: OVER_BUDGET_TEXT };

/** The base of all call kinds: it reads and writes messages, enforces the deadline, and ends the call exactly once. */
export abstract class Call implements StreamServer, CallMetadata, BodySender {
  protected readonly stream: Http2Stream;
  protected readonly route: Route;
  protected readonly context: CallContext;
  protected readonly reader: MessageReader;
  readonly #head: RequestHead;
  #deadline = -1;
  #hasHeaders = false;
  /** The call's final status is decided, and nothing more may be written. */
  protected isEnded = false;
  /** This call's share of the connection's `heldBytes`: the bytes of its incomplete message. */
  #heldBytes = 0;
  #claim: BodyClaim | undefined;

  constructor(stream: Http2Stream, head: RequestHead, route: Route, context: CallContext) {
    this.stream = stream;
    this.route = route;
    this.context = context;
    this.#head = head;
    this.reader = new MessageReader(this, route.compression, route.requestBytesMax, route.sizeSetting);
    if (route.timeoutMs !== undefined) this.#deadline = context.deadlines.add(this, route.timeoutMs);
  }

  abstract message(bytes: Buffer, isCompressed: boolean): void;
  abstract onData(piece: Buffer, flowBytes: number): void;
  abstract onEnd(): void;
  abstract onRoom(): void;

  get isPaused(): boolean {
    return this.isEnded;
  }

  evict(): void {
    this.cut(OVER_BUDGET);
  }

  get metadata(): CallMetadata {
    return this;
  }

  get peerName(): string | undefined {
    return this.context.peerName;
  }

  connection(): ConsumerConnection | undefined {
    return connectionOf(this.context.socket, () => ({ library: this.get('user-agent') }));
  }

  get(name: string): string | undefined {
    return fieldOf(this.#head.fields, name);
  }

  tooLarge({ status: { details } }: GrpcError, beginning: Buffer = Buffer.alloc(0)): void {
    this.context.onOversize?.({
      path: this.route.method.path,
      shown: { authorization: this.get('authorization'), peerName: this.peerName, origin: undefined },
      error: new BrokerError('limit', details),
      beginning,
    });
  }

  /** Ends the call with an error. */
  fail(end: GrpcStatus): void {
    if (this.isEnded) return;
    this.ending();
    this.#sendStatus(end);
  }

  /** Ends the call with an error for whatever was caught. */
  protected failWith(caught: unknown): void {
    if (caught instanceof GrpcError) {
      this.fail(caught.status);
      return;
    }
    const error = caught instanceof Error ? (caught.stack ?? caught.message) : String(caught);
    this.context.log.error('gRPC call failed', { path: this.route.method.path, error });
    this.fail({ code: status.INTERNAL, details: 'Internal error' });
  }

  /** Called when the deadline has passed. */
  expire(): void {
    this.#deadline = -1;
    this.cut(DEADLINE_EXCEEDED);
  }

  cut(end: GrpcStatus): void {
    if (this.isEnded) return;
    this.ending();
    this.cancelled();
    this.#sendStatus(end);
  }

  onOver(code: number | undefined): void {
    if (code !== undefined && !this.isEnded) {
      this.ending();
      this.cancelled();
    }
    this.#free();
    this.closed();
  }

  protected abstract cancelled(): void;
  protected abstract closed(): void;
  /** Frees the requests that the handler has not been given. */
  protected abstract dropRequests(): void;

  /** Feeds a piece of the body to the message reader, and fails the call if it is invalid. */
  protected read(piece: Buffer): void {
    try {
      this.reader.push(piece);
      this.#hold(this.reader.heldBytes);
    } catch (caught) {
      this.failWith(caught);
    }
  }

  /** Counts the incomplete message and `keptBytes` more against the budget. Ends the call when there is no room. */
  protected chargeBudget(keptBytes: number): void {
    const bytes = keptBytes + this.reader.heldBytes;
    if (bytes === 0 || this.isEnded) this.releaseBudget();
    else if (!(this.#claim ??= this.context.bodies.claim(this)).hold(bytes)) this.cut(OVER_BUDGET);
  }

  protected releaseBudget(): void {
    this.#claim?.release();
  }

  /** The inflated message, or undefined when `later` will get it or the call will fail. Throws GrpcError. */
  protected inflate(compressed: Buffer, later: (bytes: Buffer) => void): Buffer | undefined {
    const bytesMax = this.route.requestBytesMax;
    const errorOf = (caught: unknown): unknown => {
      if (!(caught instanceof InflateError)) return caught;
      if (caught.reason === 'too-large') {
        const error = tooLarge(compressed.length, bytesMax, this.route.sizeSetting);
        this.tooLarge(error);
        return error;
      }
      if (caught.reason === 'over-budget') return new GrpcError(OVER_BUDGET.code, OVER_BUDGET.details);
      return new GrpcError(status.INTERNAL, 'Failed to decompress the message');
    };
    try {
      const bytes = inflate(compressed, {
        bytesMax,
        bodies: this.context.bodies,
        isAbandoned: () => this.isEnded,
      });
      if (!(bytes instanceof Promise)) return bytes;
      bytes
        .then((inflated) => (this.isEnded ? undefined : later(inflated)))
        .catch((caught: unknown) => this.failWith(errorOf(caught)));
      return undefined;
    } catch (caught) {
      throw errorOf(caught);
    }
  }

  /** Decodes a message with the method's request codec. Throws GrpcError. */
  protected decode(bytes: Buffer): unknown {
    try {
      return this.route.method.request.decode(bytes);
    } catch (caught) {
      if (caught instanceof GrpcError) throw caught;
      throw new GrpcError(status.INTERNAL, `Error deserializing request: ${describeError(caught)}`);
    }
  }

  /** Runs the method's handler on this call. */
  protected run(): void {
    try {
      this.route.handler(this as never);
    } catch (caught) {
      this.failWith(caught);
    }
  }

  protected send(message: unknown, accepted?: () => void): boolean {
    const { response } = this.route.method;
    let bytes: Uint8Array;
    try {
      bytes = response.lend?.(message as never) ?? response.encode(message as never);
    } catch (caught) {
      this.failWith(caught);
      return false;
    }
    if (!this.#hasHeaders) {
      this.#hasHeaders = true;
      this.stream.respond(RESPONSE_HEADERS, false);
    }
    messageHead.writeUInt32BE(bytes.length, 1);
    return this.stream.write(messageHead, bytes, accepted, response.lend !== undefined);
  }

  protected finish(): void {
    if (this.isEnded) return;
    this.ending();
    if (!this.#hasHeaders) this.stream.respond(RESPONSE_HEADERS, false);
    this.stream.finish(OK_TRAILERS);
  }

  protected ending(): void {
    this.isEnded = true;
    this.#free();
    if (this.#deadline === -1) return;
    this.context.deadlines.remove(this.#deadline);
    this.#deadline = -1;
  }

  #free(): void {
    this.reader.drop();
    this.dropRequests();
    this.#hold(0);
    this.releaseBudget();
  }

  #hold(bytes: number): void {
    if (bytes === this.#heldBytes) return;
    const { context } = this;
    context.heldBytes += bytes - this.#heldBytes;
    this.#heldBytes = bytes;
    if (bytes > 0 && context.heldBytes > context.heldBytesMax) {
      throw new GrpcError(
        status.RESOURCE_EXHAUSTED,
        'Too many partially received messages on one connection',
      );
    }
  }

  #sendStatus(end: GrpcStatus): void {
    if (this.#hasHeaders) this.stream.finish(statusTrailers(end));
    else this.stream.respond(statusOnly(end), true);
  }
}
