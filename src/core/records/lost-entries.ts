import { ownedCopy } from '../../base/memory/owned-bytes.ts';
import type { BrokerError } from '../errors.ts';
import type { Position } from '../ports/journal.ts';

/** An entry that is written again if its commit fails, with its callbacks. */
export interface Lasting {
  readonly entry: Uint8Array;
  readonly synced: boolean;
  /**
   * The entry is a patient send's, so nobody waits for its commit yet. The sender waits for a consumer's ack, and appends a
   * synced entry if it stops waiting for that.
   */
  readonly isPatient?: boolean;
  readonly slots?: readonly number[];
  /** Called with the payload's position each time the entry is written. */
  readonly placed?: (position: Position) => void;
  readonly size?: number;
  readonly commit: () => void;
  /** Fails the waiting callers, because the retry may never happen. May be called more than once. */
  readonly refused?: (error: BrokerError) => void;
}

/** How many entries are retried first after a failure, to test whether the journal accepts writes. */
export const FIRST_TRY = 16;

/**
 * Entries whose commit failed but whose changes are already applied in memory, so they must be written before
 * anything else. A journal may keep failing for hours, so retries start with a few entries and double the
 * number after each successful commit.
 */
export class LostEntries {
  #entries: Lasting[] = [];
  /** The entries of the failure that is being reported, newest first. */
  #lately: Lasting[] = [];
  #most = FIRST_TRY;
  /** Total size of the entries. */
  bytes = 0;

  get size(): number {
    return this.#entries.length + this.#lately.length;
  }

  /** Called newest first. Copies the entry, because the journal may still use the original buffer. */
  add(lasting: Lasting): void {
    this.#lately.push({ ...lasting, entry: ownedCopy(lasting.entry) });
    this.bytes += lasting.entry.length;
  }

  /** Ends the report of a failure. Its entries go before those already waiting, which were not retried. */
  tell(): void {
    this.#most = FIRST_TRY;
    this.#gather();
  }

  #gather(): void {
    if (this.#lately.length === 0) return;
    this.#entries = this.#lately.reverse().concat(this.#entries);
    this.#lately = [];
  }

  /** Takes the entries for the next retry. */
  takeSome(): Lasting[] {
    return this.#take(this.#most);
  }

  takeAll(): Lasting[] {
    return this.#take(Infinity);
  }

  #take(most: number): Lasting[] {
    this.#gather();
    const taken = this.#entries.splice(0, most);
    this.bytes -= bytesOf(taken);
    return taken;
  }

  /** Fails the callers that wait for these entries. The entries stay queued. */
  refuse(error: BrokerError): void {
    this.#gather();
    for (const { refused } of this.#entries) refused?.(error);
  }

  putBack(entries: readonly Lasting[]): void {
    this.#entries = entries.concat(this.#entries);
    this.bytes += bytesOf(entries);
  }

  /** Called when the entries from `takeSome` were committed. */
  succeeded(): void {
    this.#most *= 2;
  }
}

function bytesOf(entries: readonly Lasting[]): number {
  return entries.reduce((sum, { entry }) => sum + entry.length, 0);
}
