import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Log } from '../../base/log.ts';
import { NumberMap } from '../../base/number-map.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { BusStream } from '../contract.ts';
import { NotHere } from '../partitions/partition.ts';
import type { LinkLimits } from './limits.ts';
import { readError, writeError } from './values.ts';
import { Wire } from './wire.ts';

/** A frame consists of its kind (u8), its session's id (varint), and a payload that depends on the kind. */
const Frame = {
  /** Opens a session. The payload is the service's name, followed by the first message. */
  open: 1,
  message: 2,
  close: 3,
  /** Closes a session with the error in the payload. */
  fail: 4,
  /** The serving node is closing the link. It has not read the sessions with a higher id than this frame's. */
  farewell: 5,
} as const;

export interface SessionListener {
  message(r: ByteReader): void;
  /**
   * The other node closed the session, with or without an error, or the link was lost. Not called if this node closed
   * it.
   */
  closed(error: BrokerError | undefined): void;
  /** This node is about to close the link and reads no more frames. Messages written now are still sent. */
  leaving?(): void;
}

/** Accepts a session that another node has opened. `r` holds its first message. Throwing fails the session. */
export type SessionHandler = (session: NodeSession, r: ByteReader) => SessionListener;

/**
 * A two-way exchange of messages between a caller and a service. Messages keep their order across all sessions of a
 * link.
 */
export class NodeSession {
  readonly #link: Link;
  readonly #id: number;

  constructor(link: Link, id: number) {
    this.#link = link;
    this.#id = id;
  }

  /** Begins a message and returns its writer. `end` completes it, and nothing else may write to the link in between. */
  begin(): ByteWriter {
    return this.#link.begin(Frame.message, this.#id);
  }

  /** Completes the message. Throws `limit` if it is too large. */
  end(): void {
    this.#link.wire.end();
  }

  /** See `LinkLimits.congestedBytes`. */
  get isCongested(): boolean {
    return this.#link.wire.waitingBytes >= this.#link.limits.congestedBytes;
  }

  /** See `LinkLimits.waitingBytesMax`. */
  get isFull(): boolean {
    return this.#link.wire.waitingBytes >= this.#link.limits.waitingBytesMax;
  }

  /** Calls `run` once, when the link is no longer congested. */
  whenUncongested(run: () => void): void {
    this.#link.wire.whenUncongested(run);
  }

  close(error?: BrokerError): void {
    this.#link.closeSession(this.#id, error);
  }
}

interface LinkParts {
  readonly limits: LinkLimits;
  readonly log: Log;
  /** Finds a service. Absent on the node that opened the link, because only that node opens sessions. */
  readonly handlerOf?: (service: string) => SessionHandler | undefined;
  /** Called when the link has ended, before its sessions are notified. */
  readonly gone: () => void;
}

/** One end of the stream that carries all calls from one node to another, as multiplexed sessions. */
export class Link {
  readonly wire: Wire;
  readonly limits: LinkLimits;
  readonly #parts: LinkParts;
  readonly #sessions = new NumberMap<SessionListener>();
  #lastSession = 0;
  /** The id of the last session that the other node may have read. Later sessions certainly had no effect there. */
  #seenUpTo = 0;
  #isLeaving = false;

  constructor(parts: LinkParts) {
    this.#parts = parts;
    this.limits = parts.limits;
    this.wire = new Wire({ frame: (r) => this.#frame(r), over: (cause) => this.#over(cause) }, parts.limits);
  }

  /** Starts to use the stream. Resolves when the link has ended. */
  run(stream: BusStream): Promise<void> {
    this.#seenUpTo = Infinity;
    return this.wire.run(stream);
  }

  /**
   * Opens a session. Throws `limit` if the first message is too large, and `unavailable` if too many sessions are open.
   */
  open(service: string, write: (w: ByteWriter) => void, listener: SessionListener): NodeSession {
    if (this.#sessions.size >= this.limits.sessionsMax)
      throw new BrokerError('unavailable', 'Too many calls are waiting for another node. Try again later');
    const id = ++this.#lastSession;
    const w = this.begin(Frame.open, id);
    w.text(service);
    write(w);
    this.wire.end();
    this.#sessions.set(id, listener);
    return new NodeSession(this, id);
  }

  begin(kind: number, id: number): ByteWriter {
    const w = this.wire.begin();
    w.u8(kind);
    w.varint(id);
    return w;
  }

  closeSession(id: number, error: BrokerError | undefined): void {
    if (!this.#sessions.has(id)) return;
    this.#sessions.delete(id);
    this.#writeClose(id, error);
  }

  /** Closes the link gracefully. Resolves when all frames have been sent. */
  async leave(): Promise<void> {
    if (this.#parts.handlerOf !== undefined) {
      this.#isLeaving = true;
      for (const listener of this.#sessions.values()) listener.leaving?.();
      this.begin(Frame.farewell, this.#lastSession);
      this.wire.end();
    }
    await this.wire.emptied();
    this.wire.finish();
  }

  #writeClose(id: number, error: BrokerError | undefined): void {
    const w = this.begin(error === undefined ? Frame.close : Frame.fail, id);
    if (error !== undefined) writeError(w, error);
    this.wire.end();
  }

  #frame(r: ByteReader): void {
    if (this.#isLeaving) return;
    const kind = r.u8();
    const id = r.varint();
    if (kind === Frame.message) this.#sessions.get(id)?.message(r);
    else if (kind === Frame.open) this.#accept(id, r);
    else if (kind === Frame.farewell) this.#seenUpTo = id;
    else if (kind === Frame.close || kind === Frame.fail) {
      const error = kind === Frame.fail ? readError(r) : undefined;
      const listener = this.#sessions.get(id);
      this.#sessions.delete(id);
      listener?.closed(error);
    } else throw new RangeError(`Unknown frame kind ${kind} from another node`);
  }

  #accept(id: number, r: ByteReader): void {
    this.#lastSession = id;
    const service = r.text();
    try {
      const handler = this.#parts.handlerOf?.(service);
      if (handler === undefined) throw new NotHere(`The target node does not provide service ${service}`);
      this.#sessions.set(id, handler(new NodeSession(this, id), r));
    } catch (caught) {
      this.#writeClose(id, forCaller(caught, this.#parts.log));
    }
  }

  #over(cause: unknown): void {
    // Warn only if calls may have reached the other node. A node that cannot be reached is tried many times a second, and
    // those calls have had no effect.
    const hasCallsInDoubt =
      this.#parts.handlerOf === undefined && this.#seenUpTo > 0 && this.#sessions.size > 0;
    if (cause instanceof BrokerError)
      this.#parts.log[hasCallsInDoubt && cause.kind !== 'draining' ? 'warn' : 'debug'](
        'Lost the link to another node',
        { reason: cause.message },
      );
    else if (cause !== undefined)
      this.#parts.log.error('Internal error on the link to another node', { error: formatStack(cause) });
    this.#parts.gone();
    const broken = new BrokerError('unavailable', 'The link to another node was lost', {
      ...OUTCOME_UNKNOWN,
      cause,
    });
    const unseen = new NotHere('Cannot reach the other node', { cause });
    const sessions = [...this.#sessions];
    this.#sessions.clear();
    for (const [id, listener] of sessions) listener.closed(id > this.#seenUpTo ? unseen : broken);
  }
}

/** Converts an error for the calling node. The cause of an internal error is not sent, so it is logged here. */
export function forCaller(caught: unknown, log: Log): BrokerError {
  const error = BrokerError.from(caught);
  if (error.kind === 'internal')
    log.error('Internal error while handling a call from another node', {
      error: formatStack(error.cause ?? error),
    });
  return error;
}

function formatStack(caught: unknown): string {
  return caught instanceof Error ? (caught.stack ?? caught.message) : String(caught);
}
