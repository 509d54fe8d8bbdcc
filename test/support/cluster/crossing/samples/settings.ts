// A value for every field of the tables in src/cluster/remote/fields/settings.ts.
import { channel } from '../values.ts';
import { setting, type SampleList } from '../ways.ts';

export const SETTINGS: SampleList = [
  [
    'QUEUE_SETTINGS',
    {
      cross: setting('queue'),
      base: {},
      values: {
        durable: false,
        maxPriority: 1,
        ordering: { lowest: 0, highest: 9, normal: 4 },
        maxLength: 2,
        maxLengthBytes: 3,
        overflow: 'reject',
        messageTtlMs: 4,
        expiry: 'front',
        standsInFor: { kind: 'topic', id: 't' },
        owner: 'ann',
        isInternal: true,
        retentionMs: 5,
        orderedDelayMsMax: 6,
        orderedDelayRaisedAt: 7,
        deadLetter: { target: { route: 'r' }, reasons: [] },
        expiredLeaseTo: 'origin',
        dueTo: 'origin',
        backoff: { minMs: 8, maxMs: 9 },
        dedupWindowMs: 10,
        subChannelMarks: ['.g.'],
        subChannels: 'fair',
        groupKey: { protocol: 'amqp', defaultKey: '' },
        pausedAt: 7,
      },
    },
  ],
  [
    'ORDERING_SETTINGS',
    {
      cross: setting('queue', 'ordering'),
      base: {},
      values: { lowest: 1, highest: 2, normal: 3, priorityTurns: 4, countsDelayed: true },
    },
  ],
  [
    'DEAD_LETTER_SETTINGS',
    {
      cross: setting('queue', 'deadLetter'),
      base: {},
      values: {
        target: { channel },
        maxReceiveCount: 1,
        ignoresEarlierDeliveries: true,
        reasons: ['expired'],
        inOrder: true,
        atLeastOnce: true,
      },
    },
  ],
  ['BACKOFF_SETTINGS', { cross: setting('queue', 'backoff'), base: {}, values: { minMs: 1, maxMs: 2 } }],
  [
    'GROUP_KEY_SETTINGS',
    {
      cross: setting('queue', 'groupKey'),
      base: {},
      values: { protocol: 'amqp', attribute: 'a', defaultKey: 'k' },
    },
  ],
  [
    'LOG_SETTINGS',
    {
      cross: setting('log'),
      base: {},
      values: {
        retentionMs: 1,
        retentionCount: 2,
        retentionBytes: 3,
        inherited: true,
        partOf: 'other',
        batchFormat: 'kafka',
        pausedAt: 7,
      },
    },
  ],
];
