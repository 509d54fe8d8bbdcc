import type { DeliveryState } from './delivery-state.ts';
import type { ErrorInfo } from './types/errors.ts';

const LOST: ErrorInfo = {
  condition: 'amqp:transaction:rollback',
  description:
    'A message or settlement of the transaction was not taken, because its link or delivery had ended',
};

interface Parts {
  /** The messages that have begun to arrive and have no outcome yet. */
  readonly pending: Set<object>;
  readonly waiters: (() => void)[];
  refusal: ErrorInfo | undefined;
}

/**
 * Follows what a client does in the open transactions of its connection, on every link and in every dialect. A client need not wait for
 * the outcomes before it commits, so the coordinator asks here whether all parts were taken. Each `state` is the one that the client
 * sent, and is ignored unless it names an open transaction.
 */
export class TransactionParts {
  /** By id in hex. */
  readonly #open = new Map<string, Parts>();

  open(id: string): void {
    this.#open.set(id, { pending: new Set(), waiters: [], refusal: undefined });
  }

  close(id: string): void {
    for (const wake of this.#open.get(id)?.waiters ?? []) wake();
    this.#open.delete(id);
  }

  /** Resolves when all messages have their outcome or the transaction is closed, with the first refusal if there was one. */
  async firstRefusal(id: string): Promise<ErrorInfo | undefined> {
    const parts = this.#open.get(id);
    if (parts !== undefined && parts.pending.size > 0)
      await new Promise<void>((resolve) => parts.waiters.push(resolve));
    return parts?.refusal;
  }

  begin(state: DeliveryState, message: object): void {
    this.#partsOf(state)?.pending.add(message);
  }

  end(state: DeliveryState, message: object, answer: DeliveryState): void {
    const parts = this.#partsOf(state);
    if (parts?.pending.delete(message) !== true) return;
    const outcome = answer.kind === 'transactional' ? answer.outcome : answer;
    if (outcome?.kind !== 'accepted')
      this.refuse(state, outcome?.kind === 'rejected' ? outcome.error : undefined);
    if (parts.pending.size === 0) for (const wake of parts.waiters.splice(0)) wake();
  }

  refuse(state: DeliveryState | undefined, error: ErrorInfo = LOST): void {
    const parts = this.#partsOf(state);
    if (parts !== undefined) parts.refusal ??= error;
  }

  #partsOf(state: DeliveryState | undefined): Parts | undefined {
    return state?.kind === 'transactional' ? this.#open.get(state.transactionId.toString('hex')) : undefined;
  }
}
