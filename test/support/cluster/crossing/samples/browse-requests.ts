// A value for every field of the tables in src/cluster/remote/fields/browse-requests.ts.
import { channel, TOKEN, TAKE, ORDER, BROWSE, PAGE, CONTENT, REPLACEMENT } from '../values.ts';
import { request, type SampleList } from '../ways.ts';

export const BROWSE_REQUESTS: SampleList = [
  [
    'PEEK_OPTIONS',
    {
      cross: request('peek', (p, options) => p.peek(channel, 1, options), [], 2),
      base: {},
      values: { state: 'delayed', maxBytes: 1 },
    },
  ],
  [
    'PURGE_SCOPE',
    {
      cross: request('purge', (p, scope) => p.purge(channel, scope), {}, 1),
      base: { ready: false, delayed: false, inFlight: false },
      values: { ready: true, delayed: true, retries: true, inFlight: true, client: 'ann' },
    },
  ],
  [
    'BROWSE_REQUEST',
    {
      cross: request('browse', (p, one) => p.browse(one), PAGE, 0),
      base: BROWSE,
      values: { channel: 'other', select: { refs: [ORDER] }, max: 2, maxBytes: 3 },
    },
  ],
  [
    'INSPECT_REQUEST',
    {
      cross: request('inspect', (p, one) => p.inspect(one), {}, 0),
      base: { channel },
      values: {
        channel: 'other',
        ids: ['a'],
        sharedIds: ['b'],
        ready: [{ channel, sequence: 1 }],
        withReceivers: true,
        withGroups: true,
      },
    },
  ],
  [
    'TAKE_REQUEST',
    {
      cross: request('take', (p, one) => p.take(one), [], 0),
      base: TAKE,
      values: { channel: 'other', orders: [ORDER], inFlight: 'take', reason: 'delete', client: 'bob' },
    },
  ],
  [
    'TAKE_ORDER',
    {
      cross: request('take', (p, order) => p.take({ ...TAKE, orders: [order] }), [], 0, 'orders', 0),
      base: ORDER,
      values: {
        sequence: 2,
        enqueuedAt: 3,
        to: 'other',
        replacement: CONTENT,
        priority: 4,
        limit: { maxReceiveCount: 5 },
        isPriorityGiven: true,
      },
    },
  ],
  [
    'REPLACEMENT',
    {
      cross: request(
        'take',
        (p, replacement) => p.take({ ...TAKE, orders: [{ ...ORDER, replacement }] }),
        [],
        0,
        'orders',
        0,
        'replacement',
      ),
      ...REPLACEMENT,
    },
  ],
  [
    'REPLACEMENT',
    {
      cross: request(
        'commit',
        (p, replacement) => p.commit({ settlements: [{ token: TOKEN, outcome: 'ack', replacement }] }),
        { sent: [] },
        0,
        'settlements',
        0,
        'replacement',
      ),
      ...REPLACEMENT,
    },
  ],
];
