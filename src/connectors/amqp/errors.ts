import { BrokerError, type ErrorKind } from '../../core/errors.ts';
import { chosenError, dropsConnection } from '../../core/ports/faults.ts';
import { REPLY_NAMES, ReplyError, type ReplyCode } from './wire/reply.ts';
import type { Refusal } from '../../transport/publishes/publish-ledger.ts';
import { refusalCauseOf, type RefusalCause } from '../../transport/publishes/refusal-causes.ts';

/**
 * The reply code for each kind of broker error. Operations that know RabbitMQ's exact text throw a
 * ReplyError themselves.
 */
export const REPLY_OF_KIND: Readonly<Record<ErrorKind, ReplyCode>> = {
  'not-found': 404,
  'already-exists': 406,
  'invalid-argument': 406,
  precondition: 406,
  'lease-lost': 406,
  limit: 406,
  forbidden: 403,
  unauthenticated: 403,
  // 506 and 320 close the connection, so clients reconnect and retry, which is right for these two
  // kinds.
  unavailable: 506,
  draining: 320,
  internal: 541,
};

/** The errors that an `error` fault can name. */
export const FAULT_ERRORS: Readonly<Record<string, ReplyCode>> = Object.fromEntries(
  ([320, 403, 404, 405, 406, 506, 530, 541] as const).map((code) => [REPLY_NAMES[code], code]),
);

/** Converts any caught value to an AMQP error. The text of an internal error is not revealed. */
export function replyErrorOf(caught: unknown): ReplyError {
  if (caught instanceof ReplyError) return caught;
  const error = BrokerError.from(caught);
  const text = error.kind === 'internal' ? 'internal error' : error.message;
  // 320 is what RabbitMQ sends when an operator closes a connection.
  const code = dropsConnection(error) ? 320 : (chosenError(error, FAULT_ERRORS) ?? REPLY_OF_KIND[error.kind]);
  return new ReplyError(code, text, { cause: error });
}

const CAUSE_OF_CODE: Readonly<Partial<Record<ReplyCode, RefusalCause>>> = {
  320: 'stopping',
  403: 'access-denied',
  404: 'missing-target',
  504: 'link-ended',
  506: 'unavailable',
};

/** Why a publish was refused, for whatever its checks have thrown. */
export function publishRefusalCauseOf(caught: unknown): RefusalCause {
  if (!(caught instanceof ReplyError)) return refusalCauseOf(caught);
  if (caught.cause instanceof BrokerError) return refusalCauseOf(caught.cause);
  if (caught.setting === 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE') return 'too-large';
  return CAUSE_OF_CODE[caught.code] ?? 'invalid-message';
}

/** For an error that ends the publish's channel or connection. */
export function unansweredRefusalOf(caught: unknown): Refusal {
  return { cause: publishRefusalCauseOf(caught), isAnswered: false };
}

/**
 * Whether the error only means that this node cannot serve at the moment. Clients reconnect, and no
 * operator is needed.
 */
export function isTransient({ code }: ReplyError): boolean {
  return code === REPLY_OF_KIND.unavailable || code === REPLY_OF_KIND.draining;
}

/** Closes a channel whose deliveries a leader has taken back, so that no acknowledgement is ignored in silence. */
export function deliveriesLost(cause: BrokerError, isTransactional: boolean): ReplyError {
  const text =
    "unacknowledged messages were requeued, because this node lost contact with their queue's leader; they will be delivered again";
  return new ReplyError(406, isTransactional ? `${text}, and the open transaction was rolled back` : text, {
    cause,
  });
}
