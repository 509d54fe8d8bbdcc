/** Why a client's publish was not stored, and what that means for a message that the client acknowledges behind it (ADR-0100). */
import { BrokerError, TooLarge, type ErrorKind } from '../../core/errors.ts';
import { InjectedFault } from '../../core/ports/faults.ts';

/**
 * What a refusal means if the client gets an answer for that one publish. A refusal without such an answer always keeps the original.
 *
 * - `keeps`: the broker is the cause, and a later attempt can succeed. The original is kept even if its acknowledgement follows the answer.
 * - `keeps-until-answered`: every attempt would fail. A client that has the answer must be able to acknowledge the message and go on.
 * - `left-to-client`: correct programs meet it in normal operation, and keeping originals would repeat many of their messages.
 */
type WhenAnswered = 'keeps' | 'keeps-until-answered' | 'left-to-client';

export const REFUSAL_CAUSES = {
  'storage-quota': 'keeps',
  /** A resource alarm, a failed write, or a partition without a leader. */
  unavailable: 'keeps',
  stopping: 'keeps',
  'internal-error': 'keeps',
  /** Its link or session had ended, or ended before the publish was taken. */
  'link-ended': 'keeps',
  'invalid-message': 'keeps-until-answered',
  'too-large': 'keeps-until-answered',
  'missing-target': 'keeps-until-answered',
  'queue-full': 'left-to-client',
  'access-denied': 'left-to-client',
  'injected-fault': 'left-to-client',
} as const satisfies Record<string, WhenAnswered>;

export type RefusalCause = keyof typeof REFUSAL_CAUSES;

/** Whether the broker has refused for a reason of its own. The end of a link is only the consequence of something else. */
export function isBrokersDoing(cause: RefusalCause): boolean {
  return REFUSAL_CAUSES[cause] === 'keeps' && cause !== 'link-ended';
}

const CAUSE_OF_KIND: Readonly<Record<ErrorKind, RefusalCause>> = {
  'not-found': 'missing-target',
  'already-exists': 'invalid-message',
  'invalid-argument': 'invalid-message',
  precondition: 'invalid-message',
  'lease-lost': 'unavailable',
  limit: 'queue-full',
  forbidden: 'access-denied',
  unauthenticated: 'access-denied',
  unavailable: 'unavailable',
  draining: 'stopping',
  internal: 'internal-error',
};

/** The cause for whatever the core has thrown or returned. */
export function refusalCauseOf(caught: unknown): RefusalCause {
  const error = BrokerError.from(caught);
  if (error instanceof InjectedFault) return 'injected-fault';
  if (error.errorCode === 'storage-quota') return 'storage-quota';
  if (error instanceof TooLarge || error.errorCode === 'message-too-large') return 'too-large';
  return CAUSE_OF_KIND[error.kind];
}
