import { readError } from '../delivery-state.ts';
import { framingError } from '../frames/frame-reader.ts';
import { readBegin, type Begin } from '../frames/performatives.ts';
import { readDisposition, readFlow, readTransfer, type FieldReader } from '../frames/traffic.ts';
import { CODES, Composite } from '../types/composite.ts';
import { Decoder } from '../types/decoder.ts';
import { AmqpError, CONDITIONS, decodeError, type ErrorInfo } from '../types/errors.ts';
import { SessionEndpoint } from './session.ts';
import { discardTransfer, type ConnectionState } from './shared.ts';

/** A link keeps the values of its attach, so these limits are tighter than those for messages. */
const PERFORMATIVE_LIMITS = { depthMax: 16, elementsMax: 2048 };

/** Decodes a copy of a frame's body, so that the values that are kept do not keep a whole read alive. */
export function readPerformative(body: Buffer): Composite {
  return new Composite(new Decoder(Buffer.from(body), PERFORMATIVE_LIMITS).value(), 'performative');
}

/** The sessions of a connection, by channel. */
export class Sessions {
  /** The client's limit. */
  channelMax = 0;
  readonly #connection: ConnectionState;
  readonly #sessions = new Map<number, SessionEndpoint>();

  constructor(connection: ConnectionState) {
    this.#connection = connection;
  }

  /** `fields` is behind the descriptor, whose code is `code`. */
  onFrame(channel: number, code: number | undefined, fields: FieldReader): void {
    if (code === undefined || code < CODES.begin || code > CODES.end)
      throw decodeError('A frame does not begin with a performative');
    if (code === CODES.begin) {
      this.#begin(channel, readBegin(readPerformative(fields.bytes)));
      return;
    }
    const session = this.#sessions.get(channel);
    if (session === undefined)
      throw new AmqpError(CONDITIONS.illegalState, `No session has begun on channel ${channel}`);
    if (code === CODES.end) {
      session.end(readPerformative(fields.bytes).get(0, readError), true);
      this.#sessions.delete(channel);
    } else if (session.isEnded) this.#ignore(code, fields);
    else if (code === CODES.transfer) session.onTransfer(readTransfer(fields));
    else if (code === CODES.disposition) session.onDisposition(readDisposition(fields));
    else if (code === CODES.flow) session.onFlow(readFlow(fields));
    else if (code === CODES.attach) session.onAttach(readPerformative(fields.bytes));
    else session.onDetach(readPerformative(fields.bytes));
  }

  /** All are silenced first, so that the listener of one link cannot send on another. */
  endAll(error: ErrorInfo | undefined): void {
    const sessions = [...this.#sessions.values()];
    this.#sessions.clear();
    for (const session of sessions) session.silence();
    for (const session of sessions) session.endLinks('connection', error);
  }

  #ignore(code: number, fields: FieldReader): void {
    const { transactionParts } = this.#connection;
    if (code === CODES.transfer) discardTransfer(this.#connection, readTransfer(fields));
    else if (code === CODES.disposition) transactionParts.refuse(readDisposition(fields).state);
  }

  #begin(channel: number, begin: Begin): void {
    const { sessionsMax } = this.#connection.limits;
    if (channel > this.channelMax) throw framingError(`Channel ${channel} is above channel-max`);
    if (begin.isAnswer || this.#sessions.has(channel))
      throw new AmqpError(CONDITIONS.illegalState, `A session cannot begin on channel ${channel} now`);
    if (this.#sessions.size >= sessionsMax)
      throw new AmqpError(
        CONDITIONS.resourceLimitExceeded,
        `A connection may have at most ${sessionsMax} sessions`,
      );
    this.#sessions.set(channel, new SessionEndpoint(this.#connection, channel, begin));
  }
}
