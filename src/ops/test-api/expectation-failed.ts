/** What a test expected did not happen. */
export class ExpectationFailed extends Error {
  override readonly name = 'ExpectationFailed';
  readonly kind: 'timeout' | 'unexpected-message';
  /** The evidence, as JSON fields. */
  readonly details: object;

  constructor(kind: ExpectationFailed['kind'], message: string, details: object) {
    super(message);
    this.kind = kind;
    this.details = details;
  }
}
