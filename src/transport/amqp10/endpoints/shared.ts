import type { Link } from '../dialect.ts';
import type { Output } from '../frames/output.ts';
import type { Limits } from '../limits.ts';
import type { ErrorInfo } from '../types/errors.ts';
import type { Intake } from './intake.ts';
import type { TransactionParts } from '../transaction-parts.ts';
import type { PublishLedger, Refusal } from '../../publishes/publish-ledger.ts';
import type { Transfer } from '../frames/traffic.ts';

/** What the sessions and links of a connection need from it. */
export interface ConnectionState {
  readonly limits: Limits;
  readonly output: Output;
  readonly intake: Intake;
  readonly transactionParts: TransactionParts;
  readonly publishes: PublishLedger;
  /** During a graceful stop, credit is not renewed. */
  readonly isDraining: boolean;
  linkCount: number;
  /** Of the messages on all links that wait for credit or for the socket. */
  waitingBytes: number;
  /** Passes a new link to the dialect. */
  offer(link: Link): void | Promise<void>;
  /** What the client is told of an exception. It logs those that are not meant for the client. */
  errorOf(thrown: unknown): ErrorInfo;
}

export const LINK_ENDED: Refusal = { cause: 'link-ended', isAnswered: false };

/** For a transfer that no link takes. Its client may not know that yet, and may commit or acknowledge behind it. */
export function discardTransfer(connection: ConnectionState, { state }: Transfer): void {
  connection.publishes.record(false).refuse(LINK_ENDED);
  connection.transactionParts.refuse(state);
}

/** Ids and counts are serial numbers of 32 bits (RFC 1982). This is how far `later` is ahead, or negative if it is behind. */
export function distance(later: number, earlier: number): number {
  return (later - earlier) | 0;
}

export function next(serial: number, steps = 1): number {
  return (serial + steps) >>> 0;
}
