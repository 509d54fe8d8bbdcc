import type { BodyBudget, BodyClaim, BodySender } from '../../../base/body-budget.ts';
import type { Limits } from '../limits.ts';
import { AmqpError, CONDITIONS } from '../types/errors.ts';
import type { ConnectionInput } from '../../net/connection-input.ts';

/** Unfinished frames and messages are not counted against the budget up to the size of one read. */
const UNCOUNTED_BYTES = 64 * 1024;
/** What an unsettled delivery counts for besides its bytes, so that very many empty ones reach the limit too. */
const DELIVERY_OVERHEAD_BYTES = 256;

export interface IntakeOwner {
  readonly limits: Limits;
  /** The budget has dropped the connection's unfinished messages. */
  evict(): void;
  /** The dialect has settled the last delivery that it had. */
  onAllSettled(): void;
}

/** Counts the memory that a connection's incoming messages take, and pauses its input at the limits. */
export class Intake implements BodySender {
  readonly #input: ConnectionInput;
  readonly #owner: IntakeOwner;
  readonly #claim: BodyClaim;
  #partialBytes = 0;
  #unsettledBytes = 0;
  #isStopped = false;

  constructor(input: ConnectionInput, bodies: BodyBudget, owner: IntakeOwner) {
    this.#input = input;
    this.#owner = owner;
    this.#claim = bodies.claim(this);
  }

  /** Whether the broker is the cause of the pause. Unread output is the client's own doing. */
  get isPaused(): boolean {
    return this.#input.reasons?.some((reason) => reason !== 'unread-output') === true;
  }

  get hasUnsettled(): boolean {
    return this.#unsettledBytes > 0;
  }

  /** Counts a part of a message that comes in several frames. */
  addPartial(bytes: number): void {
    const { messageBytesMax, unsettledBytesMax } = this.#owner.limits;
    const bytesMax = messageBytesMax + unsettledBytesMax;
    this.#partialBytes += bytes;
    if (this.#partialBytes <= bytesMax) return;
    const description = `The unfinished messages of this connection take more than ${bytesMax} bytes`;
    throw new AmqpError(CONDITIONS.resourceLimitExceeded, description);
  }

  /** Such a message is complete or dropped. The claim begins again, which the budget takes as progress. */
  removePartial(bytes: number): void {
    this.#partialBytes -= bytes;
    this.#claim.release();
  }

  /** Called after each read, with the bytes of the frame that it left unfinished. */
  hold(frameBytes: number): void {
    const bytes = frameBytes + this.#partialBytes;
    if (bytes <= UNCOUNTED_BYTES || this.#isStopped) this.#claim.release();
    else if (!this.#claim.holdOrWait(bytes)) this.#input.set('request-memory', true);
  }

  addUnsettled(bytes: number): void {
    this.#unsettledBytes += bytes + DELIVERY_OVERHEAD_BYTES;
    if (this.#unsettledBytes > this.#owner.limits.unsettledBytesMax) this.#input.set('pending-writes', true);
  }

  removeUnsettled(bytes: number): void {
    this.#unsettledBytes -= bytes + DELIVERY_OVERHEAD_BYTES;
    if (this.#input.isPaused && this.#unsettledBytes <= this.#owner.limits.unsettledBytesMax)
      this.#input.set('pending-writes', false);
    if (this.#unsettledBytes === 0) this.#owner.onAllSettled();
  }

  resume(): void {
    this.#input.set('request-memory', false);
  }

  evict(): void {
    this.#owner.evict();
  }

  /** The rest of the stream is read and discarded, so that the client gets to read the `close`. */
  stop(): void {
    this.#isStopped = true;
    this.#claim.release();
    this.#input.stopPausing();
  }
}
