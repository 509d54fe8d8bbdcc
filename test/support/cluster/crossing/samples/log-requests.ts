import { Loan } from '../../../../../src/base/memory/loan.ts';
// A value for every field of the tables in src/cluster/remote/fields/log-requests.ts.
import { channel, nothing, signal, MESSAGE, CALL, CONNECTION, WINDOW, WINDOW_VALUES } from '../values.ts';
import { request, type SampleList } from '../ways.ts';

export const LOG_REQUESTS: SampleList = [
  [
    'APPEND_OPTIONS',
    {
      cross: request('append', (p, options) => p.append([MESSAGE], options), [], 1),
      base: {},
      values: { createMissing: true, call: CALL },
    },
  ],
  [
    'LOG_READ_REQUEST',
    {
      cross: request('readLog', (p, one) => p.readLog(one), [], 0),
      base: { channel, fromSequence: 1, max: 1 },
      values: {
        channel: 'other',
        fromSequence: 2,
        max: 3,
        maxBytes: 4,
        consumer: 'ann',
        connection: CONNECTION,
      },
    },
  ],
  [
    'SUBSCRIBE_REQUEST',
    {
      cross: request('subscribe', (p, one) => p.subscribe(one), {}, 0),
      base: { channel, start: { from: 'new' } },
      values: {
        channel: 'other',
        start: { from: 'time', time: 1 },
        durable: 'd',
        createMissing: true,
        consumer: 'ann',
        connection: CONNECTION,
        copiedFrom: 'c',
        unacknowledged: () => 2,
      },
    },
  ],
  [
    'BATCH_READ_REQUEST',
    {
      cross: request('read', (p, one) => p.batches.read(one), {}, 0),
      base: { channel, offset: 0, maxBytes: 1, atLeastOne: false, committedOnly: false },
      values: {
        channel: 'other',
        offset: 2,
        before: 3,
        maxBytes: 4,
        atLeastOne: true,
        committedOnly: true,
        allocate: nothing,
        loan: new Loan(1),
      },
    },
  ],
  [
    'BATCH_WAIT_REQUEST',
    {
      cross: request('wait', (p, one) => p.batches.wait(one), undefined, 0),
      base: { positions: [], committedOnly: false, waitMs: 0 },
      values: { positions: [{ channel, offset: 1 }], committedOnly: true, window: 'w', waitMs: 2, signal },
    },
  ],
  [
    'WINDOW_LEASE_REQUEST',
    {
      cross: request('lease', (p, one) => p.batches.lease(one), undefined, 0),
      base: {
        ...WINDOW,
        fetch: 1,
        maxRecords: 1,
        isExact: false,
        cohortSize: 1,
        maxBytes: 1,
        atLeastOne: false,
      },
      values: {
        ...WINDOW_VALUES,
        fetch: 2,
        maxRecords: 3,
        isExact: true,
        cohortSize: 4,
        maxBytes: 5,
        atLeastOne: true,
        connection: CONNECTION,
      },
    },
  ],
  [
    'WINDOW_SETTLE_REQUEST',
    {
      cross: request('settle', (p, one) => p.batches.settle(one), undefined, 0),
      base: { ...WINDOW, settlements: [] },
      values: { ...WINDOW_VALUES, settlements: [{ first: 1, end: 2, outcomes: ['accept'] }] },
    },
  ],
];
