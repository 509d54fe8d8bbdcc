import { replyErrorOf } from '../errors.ts';

/** An error response: its status, and the `error` and `reason` fields of RabbitMQ's body. */
export class HttpError extends Error {
  readonly status: number;
  readonly word: string;

  constructor(status: number, word: string, reason: string, options?: ErrorOptions) {
    super(reason, options);
    this.name = 'HttpError';
    this.status = status;
    this.word = word;
  }
}

export const notFound = (): HttpError => new HttpError(404, 'Object Not Found', 'Not Found');
export const badRequest = (reason: string): HttpError => new HttpError(400, 'bad_request', reason);
export const notAuthorised = (reason: string): HttpError => new HttpError(401, 'not_authorised', reason);

/**
 * Converts any caught value to an HTTP error. AMQP reply codes map to the statuses that RabbitMQ's
 * API uses.
 */
export function httpErrorOf(caught: unknown): HttpError {
  if (caught instanceof HttpError) return caught;
  if (caught instanceof RangeError || caught instanceof SyntaxError || caught instanceof URIError)
    return badRequest(caught.message);
  const error = replyErrorOf(caught);
  switch (error.code) {
    case 404:
      return notFound();
    case 403:
      return notAuthorised(error.replyText);
    case 506:
    case 320:
      return new HttpError(503, 'unavailable', error.message);
    case 541:
      return new HttpError(500, 'internal_error', 'internal error', { cause: error.cause });
    default:
      return badRequest(error.message);
  }
}
