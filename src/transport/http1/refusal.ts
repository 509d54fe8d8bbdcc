/** The statuses with which a request is refused before it reaches a handler. */
export type RefusalStatus = 400 | 408 | 414 | 417 | 431 | 501 | 505;

/** The input is not an acceptable request. The bytes after it cannot be trusted, so the connection ends. */
export class HttpRefusal extends Error {
  readonly status: RefusalStatus;

  constructor(status: RefusalStatus, reason: string) {
    super(reason);
    this.name = 'HttpRefusal';
    this.status = status;
  }
}
