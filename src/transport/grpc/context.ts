import type { Socket } from 'node:net';
import type { Log } from '../../base/log.ts';
import type { BodyBudget } from '../../base/body-budget.ts';
import type { Deadlines } from './deadlines.ts';
import type { BrokerError } from '../../core/errors.ts';
import type { Shown } from '../net/credentials.ts';

/** A request message that was over the limit. */
export interface OversizeCall {
  readonly path: string;
  readonly shown: Shown;
  readonly error: BrokerError;
  /** As much of the message as came with its length. It is valid only during the call. */
  readonly beginning: Uint8Array;
}

/** What the calls of one connection share. */
export interface CallContext {
  readonly bodies: BodyBudget;
  /** Bytes of complete messages whose calls have not ended yet, and that the budget does not count. */
  uncountedBytes: number;
  readonly deadlines: Deadlines;
  readonly log: Log;
  readonly onOversize?: ((call: OversizeCall) => void) | undefined;
  readonly socket: Socket;
  /** The name in the connection's verified client certificate, if any. */
  readonly peerName: string | undefined;
  /** The bytes held for incomplete messages, and their limit. */
  heldBytes: number;
  readonly heldBytesMax: number;
}
