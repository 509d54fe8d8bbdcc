import { BrokerError, kindForClient, type ErrorKind } from '../../core/errors.ts';
import { MqttError, REASON } from './wire/reasons.ts';
import { QuotaExceeded } from '../kit/quotas/quota.ts';
import { chosenError } from '../../core/ports/faults.ts';
import type { ClientFailure } from '../../core/ports/setbacks.ts';
import { isBrokersDoing } from '../kit/reconnect.ts';

/** The packets that can carry a failure. Each has its own set of reason codes. */
type Answer = 'connack' | 'puback' | 'suback' | 'disconnect';

function inAll(reason: number): Record<Answer, number> {
  return { connack: reason, puback: reason, suback: reason, disconnect: reason };
}

const UNAVAILABLE = { ...inAll(REASON.implementationSpecificError), connack: REASON.serverUnavailable };

const REASONS: Readonly<Record<ErrorKind, Record<Answer, number>>> = {
  forbidden: inAll(REASON.notAuthorized),
  unauthenticated: { ...inAll(REASON.notAuthorized), connack: REASON.badUserNameOrPassword },
  limit: inAll(REASON.quotaExceeded),
  unavailable: { ...UNAVAILABLE, disconnect: REASON.serverBusy },
  draining: { ...UNAVAILABLE, disconnect: REASON.serverShuttingDown },
  'invalid-argument': { ...inAll(REASON.topicNameInvalid), suback: REASON.topicFilterInvalid },
  'not-found': inAll(REASON.unspecifiedError),
  'already-exists': inAll(REASON.unspecifiedError),
  precondition: inAll(REASON.implementationSpecificError),
  'lease-lost': inAll(REASON.unspecifiedError),
  internal: inAll(REASON.unspecifiedError),
};

const BY_THE_BROKER: readonly number[] = [
  REASON.administrativeAction,
  REASON.serverShuttingDown,
  REASON.serverUnavailable,
  REASON.serverBusy,
];

/** The errors that an `error` fault can name. */
export const FAULT_ERRORS: Readonly<Record<string, number>> = {
  'Unspecified error': REASON.unspecifiedError,
  'Implementation specific error': REASON.implementationSpecificError,
  'Not authorized': REASON.notAuthorized,
  'Quota exceeded': REASON.quotaExceeded,
};

/** The reason code and the text with which an answer reports an error. */
export function mqttErrorOf(caught: unknown, answer: Answer): MqttError {
  if (caught instanceof MqttError) return caught;
  if (caught instanceof QuotaExceeded) return new MqttError(REASON.quotaExceeded, caught.message);
  const error = BrokerError.from(caught);
  return new MqttError(
    chosenError(error, FAULT_ERRORS) ?? REASONS[kindForClient(error)][answer],
    error.message,
  );
}

/** How the list of problems counts an error that ends a connection. Undefined if the client is not to blame, or is a refused sender. */
export function failureCauseOf(
  caught: unknown,
  reason: number,
  isConnected: boolean,
): ClientFailure['cause'] | undefined {
  if (isBrokersDoing(caught) || isInternalError(caught) || BY_THE_BROKER.includes(reason)) return undefined;
  if (reason === REASON.sessionTakenOver) return 'takeover';
  if (reason === REASON.keepAliveTimeout) return 'silence';
  if (reason !== REASON.notAuthorized && reason !== REASON.badUserNameOrPassword) return 'error';
  return isConnected ? undefined : 'refused-login';
}

/** Whether the error is a defect of the broker, which must be logged. */
export function isInternalError(caught: unknown): boolean {
  return !(caught instanceof MqttError) && BrokerError.from(caught).kind === 'internal';
}

/** Throws `invalid-argument` if there is a problem, which is the end of a sentence. */
export function refuseProblem(what: string, text: string, problem: string | undefined): void {
  if (problem !== undefined) throw new BrokerError('invalid-argument', `The ${what} '${text}' ${problem}`);
}
