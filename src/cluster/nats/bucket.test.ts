import { JetStreamApiError } from '@nats-io/jetstream';
import type { KvEntry } from '@nats-io/kv';
import { describe, expect, it } from 'vitest';
import { leadershipKey, nameInLeadershipKey, leadershipRecordOf, isConflict, heartbeatOf } from './bucket.ts';

const entry = (text: string, operation = 'PUT'): KvEntry => ({ operation, string: () => text }) as KvEntry;

describe('the records in the KV bucket', () => {
  it('are read back unchanged', () => {
    for (const record of [
      { owner: 'n1', term: 2, epoch: 3 },
      { term: 0, epoch: 3 },
    ])
      expect(leadershipRecordOf(entry(JSON.stringify(record)))).toEqual(record);
    expect(heartbeatOf(entry('{"term":2,"about":{"lag":1}}'))).toEqual({ term: 2, about: { lag: 1 } });
    expect(nameInLeadershipKey(leadershipKey('a.b *>ü'))).toBe('a.b *>ü');
  });

  it('keep the leader and epoch of a record that was written without a term', () => {
    expect(leadershipRecordOf(entry('{"owner":"n1","epoch":3,"beat":9}'))).toEqual({
      owner: 'n1',
      term: 0,
      epoch: 3,
    });
  });

  it('are not parsed from invalid values', () => {
    for (const text of ['', 'x', 'null', '{}', '{"epoch":"1","owner":2,"term":"1"}']) {
      expect(leadershipRecordOf(entry(text))).toEqual({ term: 0, epoch: 0 });
      expect(heartbeatOf(entry(text))?.term).toBe(0);
    }
    expect([heartbeatOf(null), heartbeatOf(entry('{"term":1}', 'DEL'))]).toEqual([undefined, undefined]);
  });
});

it.each([
  [10071, true],
  [10164, true],
  [10077, false],
])("JetStream's error %i is a compare-and-set conflict: %s", (code, expected) => {
  expect(isConflict(new JetStreamApiError({ code: 400, err_code: code, description: '' }))).toBe(expected);
});
