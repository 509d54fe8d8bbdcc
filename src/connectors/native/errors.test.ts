import { status } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { BrokerError, type ErrorKind } from '../../core/errors.ts';
import { kubeMqCode, TEXTS } from './error-texts.ts';
import { CallError, NATIVE_STATUS, nativeStatus, nativeText } from './errors.ts';
import { httpStatus } from './rest/envelope.ts';
import { decodeStatus, encodeStatus } from '../kit/forwarding/grpc/records.ts';

describe('errors of the native API', () => {
  it.each<[ErrorKind, status, string]>([
    ['not-found', status.NOT_FOUND, 'why'],
    ['already-exists', status.ALREADY_EXISTS, 'why'],
    ['invalid-argument', status.INTERNAL, 'why'],
    ['precondition', status.FAILED_PRECONDITION, 'why'],
    ['lease-lost', status.FAILED_PRECONDITION, 'why'],
    ['limit', status.RESOURCE_EXHAUSTED, 'why'],
    ['forbidden', status.PERMISSION_DENIED, 'why'],
    ['unauthenticated', status.UNAUTHENTICATED, TEXTS.unauthenticated],
    ['unavailable', status.UNAVAILABLE, 'why'],
    ['draining', status.UNAVAILABLE, TEXTS.shutdown],
    ['internal', status.INTERNAL, 'why'],
  ])('%s', (kind, code, details) => {
    expect(nativeStatus(new BrokerError(kind, 'why'))).toMatchObject({ code, details });
  });

  it('has a row for every kind', () => {
    expect(Object.keys(NATIVE_STATUS)).toHaveLength(11);
  });

  it("reports bad input with KubeMQ's text", () => {
    expect(nativeStatus(CallError.input(TEXTS.clientId))).toMatchObject({
      code: status.INTERNAL,
      details: 'Error 101: invalid clientID value, cannot be empty',
    });
  });

  it("tells KubeMQ's errors apart by their number alone", () => {
    const texts = [
      TEXTS.clientId,
      TEXTS.requestTimeout,
      TEXTS.accessDenied,
      'Error 412: no',
      `Queue '${TEXTS.accessDenied}'`,
    ];
    expect(texts.map(kubeMqCode)).toEqual([
      'bad-input',
      'request-timeout',
      'access-denied',
      'access-denied',
      undefined,
    ]);
  });

  it.each([
    [new Error('EIO'), 500],
    [new BrokerError('internal', 'Reworded', { errorCode: 'unexpected' }), 500],
    [CallError.input('Internal error'), 400],
  ])('answers %s with HTTP status %i, also from another node', (error, expected) => {
    expect(httpStatus(nativeStatus(error))).toBe(expected);
    expect(httpStatus(decodeStatus(encodeStatus(nativeStatus(error))))).toBe(expected);
  });

  it('hides the text of an internal error', () => {
    expect(nativeText(new Error('/secret/path: EIO'))).toBe('Internal error');
  });
});
