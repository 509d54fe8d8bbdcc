import type { BodyBudget, BodyClaim, BodySender } from '../../../base/body-budget.ts';
import type { ContentHost } from '../wire/command-reader.ts';
import type { MethodName } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import type { ConnectionInput } from '../../../transport/net/connection-input.ts';

/** What the budget needs of a connection. */
export interface BudgetedLine {
  readonly running: boolean;
  readonly input: ConnectionInput;
  closeConnection(error: ReplyError, culprit: MethodName | undefined): void;
}

/**
 * Charges a connection's partly received messages to the memory budget. AMQP has no retryable
 * error, so a publisher is paused while the budget is full.
 */
export class ContentBudget implements ContentHost, BodySender {
  readonly #bodies: BodyBudget;
  readonly #line: BudgetedLine;

  constructor(bodies: BodyBudget, line: BudgetedLine) {
    this.#bodies = bodies;
    this.#line = line;
  }

  get running(): boolean {
    return this.#line.running;
  }

  get isPaused(): boolean {
    return this.#line.input.isPaused;
  }

  claim(): BodyClaim {
    return this.#bodies.claim(this);
  }

  onOverBudget(): void {
    this.#line.input.set('request-memory', true);
  }

  resume(): void {
    this.#line.input.set('request-memory', false);
  }

  evict(): void {
    const error = new ReplyError(506, 'a message body arrived too slowly and was dropped; publish it again');
    this.#line.closeConnection(error, 'basic.publish');
  }
}
