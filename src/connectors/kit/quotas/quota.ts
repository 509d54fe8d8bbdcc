import type { Socket } from 'node:net';
import { BrokerError } from '../../../core/errors.js';

/** What one publish or request sends. */
export interface Sent {
  readonly messages: number;
  readonly bytes: number;
}

/** A refusal because of a user's quota. The same call may succeed later. */
export class QuotaExceeded extends BrokerError {
  constructor(message: string) {
    super('unavailable', message);
  }
}

/** Resolves when the client may go on. Undefined if it need not wait. */
export type Pause = Promise<void> | undefined;

/** One user's limits, which all of the user's connections to this node share. A send is counted by one of the last three methods. */
export interface Quota {
  /** False if only connections are limited. */
  readonly hasRate: boolean;
  /** Infinity without a limit. */
  readonly messagesPerSecond: number;
  /** Counts a connection until it closes. A repeated call does nothing. Throws QuotaExceeded. `replaced` is about to be closed for it. */
  connect(socket: Socket, replaced?: Socket): void;
  /** For a send that has been taken. Returns how many milliseconds the connection must wait before its next one. */
  charge(sent: Sent): number;
  /** For a connection that holds back one send at a time. */
  pace(sent: Sent): Pause;
  /** For requests, of which a client can have many open. Throws QuotaExceeded, and counts nothing, if the pause would be long. */
  admit(sent: Sent): Pause;
}

export interface Quotas {
  /** Undefined for a user without limits. */
  of(user: string): Quota | undefined;
  /** The configured limits on bytes. The user is null for the default. */
  byteRates(): readonly { readonly user: string | null; readonly bytesPerSecond: number }[];
}

export function sentOf<Message>(messages: readonly Message[], bytesOf: (message: Message) => number): Sent {
  return { messages: messages.length, bytes: messages.reduce((sum, one) => sum + bytesOf(one), 0) };
}
