import type { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { SendOutcome } from '../../queue-types.ts';
import type { PositionMove } from '../../send-types.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import type { AdmittedBatch } from './admitted-batch.ts';

/** Log events that are written in the journal entry of a send: see `SendOptions.append`. */
export interface PreparedEvents {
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

/** What a send takes from its source: acknowledgements, or the positions of logs. They take effect only if its entry becomes durable. */
export interface TransactionalSource {
  readonly takesEffect: 'when-durable';
  /** Whether it needs a journal entry. */
  readonly durable: boolean;
  /** Whether the source's message events come after those of the stored messages, because they link to those messages. */
  readonly isReportedLast: boolean;
  write(w: EntryWriter): void;
  /** Called when the entry is about to be appended. */
  begin(): void;
  commit(): void;
  lose(): void;
}

/** A source that changes in memory as soon as its entry is appended. That entry is therefore written again until it is durable. */
export interface ImmediateSource {
  readonly takesEffect: 'at-once';
  /** Whether it needs a journal entry. */
  readonly durable: boolean;
  /** How many changes it makes, for the estimate of the write backlog. */
  readonly size: number;
  write(w: EntryWriter): void;
  /** `base` is the position of the entry, or -1 if none was needed. */
  apply(base: number): void;
  /** The entry has been written again, `by` bytes further on. */
  shift(by: number): void;
  /** The entry is durable. */
  commit(): void;
}

/** Prepares the logs' part in the entry of a send. */
export interface LogPort {
  /** Throws `not-found` and the errors of an append. */
  events(events: readonly OutgoingMessage[], admitted: AdmittedBatch): PreparedEvents;
  /** Throws `lease-lost`. */
  positions(moves: readonly PositionMove[]): TransactionalSource;
}

/** What one journal entry stores and removes. See `Execution`. */
export interface Plan {
  /**
   * The outcome of each message. Each `Acceptance` is stored, and is replaced by a refusal if its queue is deleted before
   * the message arrives.
   */
  readonly outcomes: SendOutcome[];
  readonly source: TransactionalSource | ImmediateSource | undefined;
  /** The estimated size of content that the broker has already, and that the admission has therefore not measured. */
  readonly storedBytes: number;
}
