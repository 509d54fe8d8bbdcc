import { describe, expect, it } from 'vitest';
import { readBatchResponse } from './batch-response.ts';

const IDS = new Set(['a', 'b']);
const REPORT = ['ReportBatchItemFailures' as const];
const ONE_FAILED = '{"batchItemFailures":[{"itemIdentifier":"b"}]}';

describe('readBatchResponse', () => {
  it.each(['', 'null', '{}', '{"batchItemFailures":null}', '{"batchItemFailures":[]}'])(
    'takes %j as a success',
    (text) => expect(readBatchResponse(text, IDS, REPORT)).toEqual({ failed: new Set() }),
  );

  it.each([
    '{"batchItemFailures":"b"}',
    '{"batchItemFailures":["b"]}',
    '{"batchItemFailures":[{"id":"b"}]}',
    '{"batchItemFailures":[{"itemIdentifier":null}]}',
    '{"batchItemFailures":[{"itemIdentifier":""}]}',
    '{"batchItemFailures":[{"itemIdentifier":"a"},{"itemIdentifier":"c"}]}',
  ])('fails the whole batch for %s', (text) => {
    expect(readBatchResponse(text, IDS, REPORT)).toHaveProperty('reason');
    expect(readBatchResponse(text, IDS, undefined)).toHaveProperty('reason');
  });

  it('requires JSON only with ReportBatchItemFailures', () => {
    expect(readBatchResponse('OK', IDS, REPORT)).toHaveProperty('reason');
    expect(readBatchResponse('OK', IDS, undefined)).toEqual({ failed: new Set() });
  });

  it('returns the reported ids, unless functionResponseTypes is empty', () => {
    expect(readBatchResponse(ONE_FAILED, IDS, undefined)).toEqual({ failed: new Set(['b']) });
    expect(readBatchResponse(ONE_FAILED, IDS, [])).toEqual({ failed: new Set() });
  });
});
