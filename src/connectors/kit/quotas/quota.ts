import type { Socket } from 'node:net';
import { BrokerError } from '../../../core/errors.ts';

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
  readonly bytesPerSecond: number;
  /** Counts a connection until it closes. A repeated call does nothing. Throws QuotaExceeded. `replaced` is about to be closed for it. */
  connect(socket: Socket, replaced?: Socket): void;
  /** For a send that has been taken. Returns how many milliseconds the connection must wait before its next one. */
  charge(sent: Sent): number;
  /** For a connection that holds back one send at a time. */
  pace(sent: Sent): Pause;
  /** For requests, of which a client can have many open. Throws QuotaExceeded, and counts nothing, if the pause would be long. */
  admit(sent: Sent): Pause;
}

/** Whom a rate is for. `null` stands for each name without a rate of its own. Clients that differ only in an absent part share the rate. */
export interface QuotaSubject {
  readonly user?: string | null | undefined;
  /** The name that a client gives itself, in a protocol that has quotas for it. */
  readonly application?: string | null | undefined;
}

export type Direction = 'send' | 'receive';
/** In bytes a second. */
export type ByteRates = { readonly [Name in Direction]?: number | undefined };

export interface RateEntry {
  readonly subject: QuotaSubject;
  readonly rates: ByteRates;
}

export interface Quotas {
  /** Undefined for a user without limits. The answer changes with the stored rates. */
  of(user: string, application?: string, direction?: Direction): Quota | undefined;
  /** The configured and the stored limits on bytes. */
  byteRates(): readonly RateEntry[];
  /** Leaves out the configured ones. */
  storedRates(subject: QuotaSubject): ByteRates;
  /** Stores the given rates, and removes those that are undefined. Rejects for a configured one, and above one. The caller checks the right, and audits. */
  changeRates(change: RateEntry, validateOnly: boolean): Promise<void>;
}

export function sentOf<Message>(messages: readonly Message[], bytesOf: (message: Message) => number): Sent {
  return { messages: messages.length, bytes: messages.reduce((sum, one) => sum + bytesOf(one), 0) };
}
