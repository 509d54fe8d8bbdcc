import type { Json, ResponseName } from '../api/responses/json.ts';

type Evidence<Name extends ResponseName> = Omit<Json<Name>, 'error' | 'message'>;

/** What a test expected did not happen. */
export class ExpectationFailed extends Error {
  override readonly name = 'ExpectationFailed';
  readonly kind: 'timeout' | 'unexpected-message';
  /** The evidence, as JSON fields. */
  readonly details:
    | Evidence<'WaitTimeout'>
    | Evidence<'IdleTimeout'>
    | Evidence<'ConsumerTimeout'>
    | Evidence<'UnexpectedMessage'>;

  constructor(kind: ExpectationFailed['kind'], message: string, details: ExpectationFailed['details']) {
    super(message);
    this.kind = kind;
    this.details = details;
  }
}
