import type { BrokerError } from '../../errors.js';
import type { OutgoingMessage } from '../../message.js';
import type { AcksAlong } from './acks-along.js';

/** Log events that are written in the journal entry of a send: see `SendOptions.append`. */
export interface EventsAlong {
  /** Their estimated size in the entry. */
  readonly bytes: number;
  /** The slots of the copies that fan out to queues. */
  readonly slots: readonly number[];
  /** Writes the events into the open entry. If this throws, the entry is abandoned. */
  write(): void;
  /** Called once the entry's journal position is known. */
  place(position: number): void;
  commit(): void;
  lose(error: BrokerError): void;
}

/** Prepares events for the entry of a send. Throws `not-found` and the errors of an append. */
export type AppendAlong = (events: readonly OutgoingMessage[]) => EventsAlong;

/** What the entry of a send holds besides its messages. */
export interface Along {
  readonly acks: AcksAlong | undefined;
  readonly events: EventsAlong | undefined;
}

export const NOTHING_ALONG: Along = { acks: undefined, events: undefined };
