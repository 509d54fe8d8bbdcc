import { JetStreamApiError } from '@nats-io/jetstream';
import type { KvEntry } from '@nats-io/kv';
import { describe, expect, it } from 'vitest';
import { claimKey, claimNameOf, claimRecordOf, isConflict, signOf } from './bucket.js';

const entry = (text: string, operation = 'PUT'): KvEntry => ({ operation, string: () => text }) as KvEntry;

describe('what the bucket holds', () => {
  it('comes back as it was', () => {
    for (const record of [
      { owner: 'n1', term: 2, epoch: 3 },
      { term: 0, epoch: 3 },
    ])
      expect(claimRecordOf(entry(JSON.stringify(record)))).toEqual(record);
    expect(signOf(entry('{"term":2,"about":{"lag":1}}'))).toEqual({ term: 2, about: { lag: 1 } });
    expect(claimNameOf(claimKey('a.b *>ü'))).toBe('a.b *>ü');
  });

  it('keeps owner and epoch of a claim from before there were terms', () => {
    expect(claimRecordOf(entry('{"owner":"n1","epoch":3,"beat":9}'))).toEqual({
      owner: 'n1',
      term: 0,
      epoch: 3,
    });
  });

  it('is not read out of anything else', () => {
    for (const text of ['', 'x', 'null', '{}', '{"epoch":"1","owner":2,"term":"1"}']) {
      expect(claimRecordOf(entry(text))).toEqual({ term: 0, epoch: 0 });
      expect(signOf(entry(text))?.term).toBe(0);
    }
    expect([signOf(null), signOf(entry('{"term":1}', 'DEL'))]).toEqual([undefined, undefined]);
  });
});

it.each([
  [10071, true],
  [10164, true],
  [10077, false],
])("JetStream's error %i is a lost compare-and-set: %s", (code, expected) => {
  expect(isConflict(new JetStreamApiError({ code: 400, err_code: code, description: '' }))).toBe(expected);
});
