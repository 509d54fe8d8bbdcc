import type { Socket } from 'node:net';
import { OVER_BUDGET_TEXT } from '../../base/body-budget.ts';

/** An HTTP request whose headers have arrived, in any HTTP version. Nothing of its body has been read yet. */
export interface HeadRequest {
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  /** The connection, for the peer's address and certificate. Not for reading or writing. */
  readonly socket: Socket;
  readonly answered: boolean;
  /** Value of the first field of this name, which is given in lower case. */
  header(name: string): string | undefined;
  /** Adds headers (name, value, name, value…) to the answer, whoever sends it later. */
  addHeaders(headers: readonly string[]): void;
  /** Sends the answer. `headers` is name, value, name, value…; Content-Length is added. A second call does nothing. */
  reply(status: number, headers: readonly string[], body: string | Uint8Array): void;
}

/**
 * Runs for every request, WebSocket upgrades included, before its body is buffered. If the step replies, the body is discarded and
 * the handler never sees the request. If it returns a promise, the body is not read until the promise settles. An exception or a
 * rejection is logged and answered with an empty 500.
 */
export type HeadStep<Request extends HeadRequest = HeadRequest> = (
  request: Request,
) => Promise<void> | undefined;

/** A step that runs `first`, and then `second` unless `first` has replied. */
export function inOrder<Request extends HeadRequest>(
  first: HeadStep<Request>,
  second: HeadStep<Request>,
): HeadStep<Request> {
  return (request) => {
    const pending = first(request);
    if (pending !== undefined) return pending.then(() => (request.answered ? undefined : second(request)));
    return request.answered ? undefined : second(request);
  };
}

/** The answer to a request for whose body there is no memory, where the protocol has no error format of its own. */
export function replyOverBudget(request: HeadRequest): void {
  request.reply(503, ['Content-Type', 'text/plain; charset=UTF-8', 'Retry-After', '1'], OVER_BUDGET_TEXT);
}
