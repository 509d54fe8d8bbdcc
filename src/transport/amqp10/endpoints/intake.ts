import type { Duplex } from 'node:stream';
import type { BodyBudget, BodyClaim, BodySender } from '../../../base/body-budget.js';
import type { Limits } from '../limits.js';
import { AmqpError, CONDITIONS } from '../types/errors.js';

/** Unfinished frames and messages are not counted against the budget up to the size of one read. */
const UNCOUNTED_BYTES = 64 * 1024;
/** What an unsettled delivery counts for besides its bytes, so that very many empty ones reach the limit too. */
const DELIVERY_OVERHEAD_BYTES = 256;

type Reason = 'dialect' | 'slice' | 'unsettled' | 'budget' | 'backlog';

export interface IntakeOwner {
  readonly limits: Limits;
  /** The budget has dropped the connection's unfinished messages. */
  evict(): void;
  /** The dialect has settled the last delivery that it had. */
  onAllSettled(): void;
}

/** Counts the memory that a connection's incoming messages take, and stops reading while there is a reason to. */
export class Intake implements BodySender {
  readonly #stream: Duplex;
  readonly #owner: IntakeOwner;
  readonly #claim: BodyClaim;
  readonly #reasons = new Set<Reason>();
  #partialBytes = 0;
  #unsettledBytes = 0;
  #isStopped = false;

  constructor(stream: Duplex, bodies: BodyBudget, owner: IntakeOwner) {
    this.#stream = stream;
    this.#owner = owner;
    this.#claim = bodies.claim(this);
  }

  /** Whether the broker is the cause of the pause. A backlog is the client's own doing. */
  get isPaused(): boolean {
    return this.#reasons.size > (this.#reasons.has('backlog') ? 1 : 0);
  }

  get hasUnsettled(): boolean {
    return this.#unsettledBytes > 0;
  }

  set(reason: Reason, applies: boolean): void {
    if (this.#isStopped || applies === this.#reasons.has(reason)) return;
    if (applies) this.#reasons.add(reason);
    else this.#reasons.delete(reason);
    if (this.#reasons.size > 0) this.#stream.pause();
    else this.#stream.resume();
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
    else if (!this.#claim.holdOrWait(bytes)) this.set('budget', true);
  }

  addUnsettled(bytes: number): void {
    this.#unsettledBytes += bytes + DELIVERY_OVERHEAD_BYTES;
    if (this.#unsettledBytes > this.#owner.limits.unsettledBytesMax) this.set('unsettled', true);
  }

  removeUnsettled(bytes: number): void {
    this.#unsettledBytes -= bytes + DELIVERY_OVERHEAD_BYTES;
    if (this.#reasons.size > 0 && this.#unsettledBytes <= this.#owner.limits.unsettledBytesMax)
      this.set('unsettled', false);
    if (this.#unsettledBytes === 0) this.#owner.onAllSettled();
  }

  resume(): void {
    this.set('budget', false);
  }

  evict(): void {
    this.#owner.evict();
  }

  /** The rest of the stream is read and discarded, so that the client gets to read the `close`. */
  stop(): void {
    this.#isStopped = true;
    this.#claim.release();
    this.#stream.resume();
  }
}
