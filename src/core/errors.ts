/**
 * What can go wrong, in words no protocol owns. Each connector maps every kind to its own wire's codes in one table.
 *
 * - `limit`: a named bound was reached; trying again unchanged fails again.
 * - `unavailable`: not now (no space, shutting down, not the leader); the same call may succeed later.
 * - `lease-lost`: the token no longer owns its message; nothing was changed.
 */
export type ErrorKind =
  | 'not-found'
  | 'already-exists'
  | 'invalid-argument'
  | 'precondition'
  | 'lease-lost'
  | 'limit'
  | 'forbidden'
  | 'unauthenticated'
  | 'unavailable'
  | 'draining'
  | 'internal';

/**
 * Tells apart errors of one kind, where a caller acts on the difference. Codes travel between nodes, so never rename one.
 *
 * - `fenced`: see `CONTROLLER_FENCE` (`unavailable`).
 * - `message-too-large`: one message exceeds the store's limit, in whatever batch it is sent.
 * - `missing-channel`: the message may suggest other names. `detail` is the message without them.
 * - `missing-service`: the other node has no such service, because it is older or still starting.
 * - `no-room`: a transfer does not fit into a queue: now (`limit`), or even if that were empty (`invalid-argument`). `detail` may name the queue.
 * - `not-admitted`: a resource alarm or a backlog has refused the call, so it has certainly had no effect (`unavailable`).
 * - `outcome-unknown`: the call may have had its effect (`unavailable`, `draining`).
 * - `queue-deleted`: the queue of some outbox messages is gone. `detail` lists their numbers.
 * - `queue-full`: a partition has no room for some outbox messages. `detail` lists their numbers.
 * - `rewind-too-large`: a rewind would restore more events than it may (`limit`).
 * - `storage-quota`: a send would reach a channel whose storage quota is used up (`unavailable`).
 * - `unexpected`: something other than a BrokerError was thrown.
 * - `version-conflict`: a compare-and-set of the registry failed. `detail` names the entry.
 */
export type ErrorCode =
  | 'fenced'
  | 'leader-gone'
  | 'message-too-large'
  | 'missing-channel'
  | 'missing-service'
  | 'no-room'
  | 'not-admitted'
  | 'outcome-unknown'
  | 'queue-deleted'
  | 'queue-full'
  | 'rewind-too-large'
  | 'storage-quota'
  | 'stream-aborted'
  | 'unexpected'
  | 'version-conflict';

export interface BrokerErrorOptions extends ErrorOptions {
  readonly errorCode?: ErrorCode | undefined;
  readonly detail?: string | undefined;
}

export const NOT_ADMITTED: BrokerErrorOptions = { errorCode: 'not-admitted' };
export const OUTCOME_UNKNOWN: BrokerErrorOptions = { errorCode: 'outcome-unknown' };

/** The one error class of the broker. `message` is for people; programs decide by `kind` and `errorCode`. */
export class BrokerError extends Error {
  readonly kind: ErrorKind;
  /** Not named `code`, by which Node's system errors are recognized. */
  readonly errorCode: ErrorCode | undefined;
  readonly detail: string | undefined;

  constructor(kind: ErrorKind, message: string, options?: BrokerErrorOptions) {
    super(message, options);
    this.name = 'BrokerError';
    this.kind = kind;
    this.errorCode = options?.errorCode;
    this.detail = options?.detail;
  }

  /** Whatever was caught, as a BrokerError; the original stays as `cause` for logs and never reaches a wire. */
  static from(caught: unknown): BrokerError {
    if (caught instanceof BrokerError) return caught;
    return new BrokerError('internal', 'Internal error', { cause: caught, errorCode: 'unexpected' });
  }
}

/** The kind that a client is told. The broker's own senders wait for a storage quota, but a client must not take it for an outage. */
export function kindForClient({ kind, errorCode }: BrokerError): ErrorKind {
  return errorCode === 'storage-quota' ? 'limit' : kind;
}

/** Whether the error only means that this node cannot serve now, so that the client should try again, here or on another node. */
export function isOutage(caught: unknown): boolean {
  return (
    caught instanceof BrokerError && (kindForClient(caught) === 'unavailable' || caught.kind === 'draining')
  );
}

/** A `limit` that the request exceeds by itself, so that it fails however long the client waits. Clients must not be told to retry it. */
export class TooLarge extends BrokerError {
  constructor(message: string, options?: BrokerErrorOptions) {
    super('limit', message, options);
  }
}

export function invalidArgument(message: string): BrokerError {
  return new BrokerError('invalid-argument', message);
}

export function shuttingDown(): BrokerError {
  return new BrokerError('draining', 'The broker is shutting down');
}

/** Replaces `shuttingDown` on a cluster node that closes its connections only to start again. */
export function rejoining(): BrokerError {
  return new BrokerError(
    'draining',
    'This node lost contact with its cluster and is rejoining it. Try again',
  );
}

/** The message of whatever was caught. */
export function describeError(caught: unknown): string {
  // Node reports a host whose addresses all fail without a message of its own.
  if (caught instanceof AggregateError && caught.message === '')
    return caught.errors.map(describeError).join('; ');
  return caught instanceof Error ? caught.message : String(caught);
}
