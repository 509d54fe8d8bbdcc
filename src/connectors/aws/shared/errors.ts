import { BrokerError, type ErrorKind } from '../../../core/errors.ts';
import { AwsError, type AwsErrorKind } from '../wire/error.ts';
import { chosenError } from '../../../core/ports/faults.ts';

function modelled(type: string, code: string, status = 400): AwsErrorKind {
  return { type, code, status, modelled: true };
}

function common(type: string, code: string, status: number): AwsErrorKind {
  return { type, code, status, modelled: false };
}

function sqs(name: string, status = 400): AwsErrorKind {
  return modelled(name, `AWS.SimpleQueueService.${name}`, status);
}

/** The errors of AWS's request framework, which both services share. */
export const COMMON_ERRORS = {
  accessDenied: common('AccessDeniedException', 'AccessDenied', 403),
  internalFailure: common('InternalFailure', 'InternalFailure', 500),
  incompleteSignature: common('IncompleteSignatureException', 'IncompleteSignature', 400),
  invalidAction: common('InvalidAction', 'InvalidAction', 400),
  invalidParameterValue: common('InvalidParameterValueException', 'InvalidParameterValue', 400),
  invalidRequest: common('InvalidRequest', 'InvalidRequest', 400),
  missingAuthenticationToken: common(
    'MissingAuthenticationTokenException',
    'MissingAuthenticationToken',
    403,
  ),
  missingParameter: common('MissingRequiredParameterException', 'MissingParameter', 400),
  requestTooLarge: common('RequestEntityTooLargeException', 'RequestEntityTooLarge', 413),
  serialization: common('SerializationException', 'MalformedInput', 400),
  signatureDoesNotMatch: common('InvalidSignatureException', 'SignatureDoesNotMatch', 403),
  serviceUnavailable: common('ServiceUnavailable', 'ServiceUnavailable', 503),
  throttling: common('ThrottlingException', 'Throttling', 400),
  unknownOperation: common('UnknownOperationException', 'UnknownOperationException', 404),
  unrecognizedClient: common('UnrecognizedClientException', 'InvalidClientTokenId', 403),
} as const;

export const SQS_ERRORS = {
  batchEntryIdsNotDistinct: sqs('BatchEntryIdsNotDistinct'),
  batchRequestTooLong: sqs('BatchRequestTooLong'),
  emptyBatchRequest: sqs('EmptyBatchRequest'),
  invalidAddress: modelled('InvalidAddress', 'InvalidAddress', 404),
  invalidAttributeName: modelled('InvalidAttributeName', 'InvalidAttributeName'),
  invalidAttributeValue: modelled('InvalidAttributeValue', 'InvalidAttributeValue'),
  invalidBatchEntryId: sqs('InvalidBatchEntryId'),
  invalidMessageContents: modelled('InvalidMessageContents', 'InvalidMessageContents'),
  overLimit: modelled('OverLimit', 'OverLimit', 403),
  purgeQueueInProgress: sqs('PurgeQueueInProgress', 403),
  queueDeletedRecently: sqs('QueueDeletedRecently'),
  queueDoesNotExist: modelled('QueueDoesNotExist', 'AWS.SimpleQueueService.NonExistentQueue'),
  queueNameExists: modelled('QueueNameExists', 'QueueAlreadyExists'),
  resourceNotFound: modelled('ResourceNotFoundException', 'ResourceNotFoundException', 404),
  receiptHandleIsInvalid: modelled('ReceiptHandleIsInvalid', 'ReceiptHandleIsInvalid'),
  tooManyEntriesInBatchRequest: sqs('TooManyEntriesInBatchRequest'),
} as const;

export const SNS_ERRORS = {
  authorizationError: modelled('AuthorizationErrorException', 'AuthorizationError', 403),
  batchEntryIdsNotDistinct: modelled('BatchEntryIdsNotDistinctException', 'BatchEntryIdsNotDistinct'),
  batchRequestTooLong: modelled('BatchRequestTooLongException', 'BatchRequestTooLong'),
  emptyBatchRequest: modelled('EmptyBatchRequestException', 'EmptyBatchRequest'),
  endpointDisabled: modelled('EndpointDisabledException', 'EndpointDisabled'),
  filterPolicyLimitExceeded: modelled('FilterPolicyLimitExceededException', 'FilterPolicyLimitExceeded', 403),
  internalError: modelled('InternalErrorException', 'InternalError', 500),
  invalidBatchEntryId: modelled('InvalidBatchEntryIdException', 'InvalidBatchEntryId'),
  invalidParameter: modelled('InvalidParameterException', 'InvalidParameter'),
  invalidState: modelled('InvalidStateException', 'InvalidState'),
  notFound: modelled('NotFoundException', 'NotFound', 404),
  optedOut: modelled('OptedOutException', 'OptedOut'),
  parameterValueInvalid: modelled('InvalidParameterValueException', 'ParameterValueInvalid'),
  replayLimitExceeded: modelled('ReplayLimitExceededException', 'ReplayLimitExceeded', 403),
  resourceNotFound: modelled('ResourceNotFoundException', 'ResourceNotFound', 404),
  subscriptionLimitExceeded: modelled('SubscriptionLimitExceededException', 'SubscriptionLimitExceeded', 403),
  tagLimitExceeded: modelled('TagLimitExceededException', 'TagLimitExceeded'),
  tooManyEntriesInBatchRequest: modelled(
    'TooManyEntriesInBatchRequestException',
    'TooManyEntriesInBatchRequest',
  ),
  topicLimitExceeded: modelled('TopicLimitExceededException', 'TopicLimitExceeded', 403),
  validation: modelled('ValidationException', 'ValidationError'),
  verification: modelled('VerificationException', 'VerificationException'),
} as const;

export type Service = 'sqs' | 'sns' | 'sts';

/** Each service's error for each kind of core error. `unavailable` and `draining` map to errors that every SDK retries. */
export const ERROR_OF_KIND: Readonly<Record<Service, Readonly<Record<ErrorKind, AwsErrorKind>>>> = {
  sqs: {
    'not-found': SQS_ERRORS.queueDoesNotExist,
    'already-exists': SQS_ERRORS.queueNameExists,
    'invalid-argument': COMMON_ERRORS.invalidParameterValue,
    // A concurrent change won, so the same call may succeed when it is retried.
    precondition: COMMON_ERRORS.serviceUnavailable,
    'lease-lost': SQS_ERRORS.receiptHandleIsInvalid,
    limit: SQS_ERRORS.overLimit,
    forbidden: COMMON_ERRORS.accessDenied,
    unauthenticated: COMMON_ERRORS.unrecognizedClient,
    unavailable: COMMON_ERRORS.serviceUnavailable,
    draining: COMMON_ERRORS.serviceUnavailable,
    internal: COMMON_ERRORS.internalFailure,
  },
  sns: {
    'not-found': SNS_ERRORS.notFound,
    'already-exists': SNS_ERRORS.invalidParameter,
    'invalid-argument': SNS_ERRORS.invalidParameter,
    precondition: COMMON_ERRORS.serviceUnavailable,
    'lease-lost': SNS_ERRORS.invalidParameter,
    // The SDKs would retry SNS's `Throttled`, but the same request fails again.
    limit: SNS_ERRORS.invalidParameter,
    forbidden: SNS_ERRORS.authorizationError,
    unauthenticated: COMMON_ERRORS.unrecognizedClient,
    unavailable: COMMON_ERRORS.serviceUnavailable,
    draining: COMMON_ERRORS.serviceUnavailable,
    internal: SNS_ERRORS.internalError,
  },
  // The only STS operation does not call the core.
  sts: {
    'not-found': COMMON_ERRORS.invalidParameterValue,
    'already-exists': COMMON_ERRORS.invalidParameterValue,
    'invalid-argument': COMMON_ERRORS.invalidParameterValue,
    precondition: COMMON_ERRORS.serviceUnavailable,
    'lease-lost': COMMON_ERRORS.invalidParameterValue,
    limit: COMMON_ERRORS.serviceUnavailable,
    forbidden: COMMON_ERRORS.accessDenied,
    unauthenticated: COMMON_ERRORS.unrecognizedClient,
    unavailable: COMMON_ERRORS.serviceUnavailable,
    draining: COMMON_ERRORS.serviceUnavailable,
    internal: COMMON_ERRORS.internalFailure,
  },
};

/** The errors that an `error` fault can name: the common ones and these. The SDKs differ in whether they show the type or the code. */
export function faultErrorsWith(own: readonly AwsErrorKind[]): Readonly<Record<string, AwsErrorKind>> {
  return Object.fromEntries(
    [...Object.values(COMMON_ERRORS), ...own].flatMap((kind) =>
      [kind.type, kind.code].map((name) => [name, kind] as const),
    ),
  );
}

export const FAULT_ERRORS: Readonly<Record<Service, Readonly<Record<string, AwsErrorKind>>>> = {
  sqs: faultErrorsWith([
    ...Object.values(SQS_ERRORS),
    common('InternalError', 'InternalError', 500),
    modelled('RequestThrottled', 'RequestThrottled', 403),
    modelled('KmsAccessDenied', 'KMS.AccessDeniedException'),
    modelled('KmsThrottled', 'KMS.ThrottlingException'),
  ]),
  sns: faultErrorsWith([
    ...Object.values(SNS_ERRORS),
    modelled('ThrottledException', 'Throttled', 429),
    modelled('KMSAccessDeniedException', 'KMSAccessDenied'),
    modelled('KMSThrottlingException', 'KMSThrottling'),
  ]),
  sts: {},
};

/** Converts a caught value to an error of the service. The message of an internal error is not passed on. */
export function toAwsError(service: Service, caught: unknown): AwsError {
  if (caught instanceof AwsError) return caught;
  const error = BrokerError.from(caught);
  if (error.errorCode === 'storage-quota')
    return new AwsError(service === 'sqs' ? SQS_ERRORS.overLimit : COMMON_ERRORS.throttling, error.message);
  const kind = chosenError(error, FAULT_ERRORS[service]) ?? ERROR_OF_KIND[service][error.kind];
  if (service === 'sqs' && error.kind === 'not-found') return queueDoesNotExist();
  return new AwsError(
    kind,
    error.kind === 'internal' ? 'The request failed on the server side.' : error.message,
  );
}

export function queueDoesNotExist(): AwsError {
  const text = 'The specified queue does not exist';
  return new AwsError(SQS_ERRORS.queueDoesNotExist, `${text}.`, `${text} for this wsdl version.`);
}

export function missingParameter(name: string): AwsError {
  return new AwsError(COMMON_ERRORS.missingParameter, `The request must contain the parameter ${name}.`);
}

export function invalidParameterValue(message: string): AwsError {
  return new AwsError(COMMON_ERRORS.invalidParameterValue, message);
}

/** SQS's standard error for an invalid parameter value. */
export function invalidValue(value: string, parameter: string, reason: string): AwsError {
  return invalidParameterValue(`Value ${value} for parameter ${parameter} is invalid. Reason: ${reason}`);
}

/** SNS's standard error, `Invalid parameter: …`. */
export function invalidSnsParameter(what: string): AwsError {
  return new AwsError(SNS_ERRORS.invalidParameter, `Invalid parameter: ${what}`);
}

/** Whether the broker as a whole has failed, so that the same call may succeed later. */
export function isTransient(error: unknown): boolean {
  const { kind } = BrokerError.from(error);
  return kind === 'unavailable' || kind === 'draining' || kind === 'internal';
}
