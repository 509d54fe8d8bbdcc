import { describe, expect, it } from 'vitest';
import { BrokerError } from '../../../core/errors.ts';
import type { ErrorKind } from '../../../core/errors.ts';
import { toAwsError } from './errors.ts';
import type { Service } from './errors.ts';
import { AwsError } from '../wire/error.ts';

describe('the AWS error for each kind of core error', () => {
  it.each<[Service, ErrorKind, string, number]>([
    ['sqs', 'not-found', 'AWS.SimpleQueueService.NonExistentQueue', 400],
    ['sqs', 'already-exists', 'QueueAlreadyExists', 400],
    ['sqs', 'invalid-argument', 'InvalidParameterValue', 400],
    ['sqs', 'precondition', 'ServiceUnavailable', 503],
    ['sqs', 'lease-lost', 'ReceiptHandleIsInvalid', 400],
    ['sqs', 'limit', 'OverLimit', 403],
    ['sqs', 'forbidden', 'AccessDenied', 403],
    ['sqs', 'unauthenticated', 'InvalidClientTokenId', 403],
    ['sqs', 'unavailable', 'ServiceUnavailable', 503],
    ['sqs', 'draining', 'ServiceUnavailable', 503],
    ['sqs', 'internal', 'InternalFailure', 500],
    ['sns', 'not-found', 'NotFound', 404],
    ['sns', 'already-exists', 'InvalidParameter', 400],
    ['sns', 'invalid-argument', 'InvalidParameter', 400],
    ['sns', 'precondition', 'ServiceUnavailable', 503],
    ['sns', 'lease-lost', 'InvalidParameter', 400],
    ['sns', 'limit', 'InvalidParameter', 400],
    ['sns', 'forbidden', 'AuthorizationError', 403],
    ['sns', 'unauthenticated', 'InvalidClientTokenId', 403],
    ['sns', 'unavailable', 'ServiceUnavailable', 503],
    ['sns', 'draining', 'ServiceUnavailable', 503],
    ['sns', 'internal', 'InternalError', 500],
  ])('%s %s: %s, %i', (service, kind, code, status) => {
    const error = toAwsError(service, new BrokerError(kind, 'why'));
    expect([error.kind.code, error.kind.status]).toEqual([code, status]);
  });

  it('hides the message of an internal error', () => {
    const error = toAwsError('sqs', new Error('secret path'));
    expect(error.kind.code).toBe('InternalFailure');
    expect(error.message).not.toContain('secret');
  });

  it('passes AWS errors through, and reports a missing queue in both protocols', () => {
    const error = toAwsError('sqs', new BrokerError('not-found', 'x'));
    expect(error.message).toBe('The specified queue does not exist.');
    expect(error.queryMessage).toBe('The specified queue does not exist for this wsdl version.');
    const own = new AwsError(error.kind, 'mine');
    expect(toAwsError('sns', own)).toBe(own);
  });
});
