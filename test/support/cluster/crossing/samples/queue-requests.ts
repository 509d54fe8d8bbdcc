// A value for every field of the tables in src/cluster/remote/fields/queue-requests.ts.
import {
  channel,
  nothing,
  signal,
  MESSAGE,
  TOKEN,
  LOCK,
  CALL,
  REPORT,
  LEASE,
  RECEIVE,
  CONSUME,
  CONSUMER,
  SETTLE,
  SETTLED,
  RECEIVER,
  TOKEN_VALUES,
  LEASE_VALUE,
  LEASE_END,
  CONTENT,
} from '../values.ts';
import { request, type Samples, type SampleList } from '../ways.ts';

const LOCK_VALUES = { queue: 'other', group: 'q.g.b', id: 'next' };

export const QUEUE_REQUESTS: SampleList = [
  ...[
    request('send', (p, one) => p.send([one], { form: 'send' }), [], 0, 0),
    request('send', (p, one) => p.send([], { form: 'send', append: [one] }), [], 1, 'append', 0),
    request('append', (p, one) => p.append([one]), [], 0, 0),
    request('commit', (p, one) => p.commit({ sends: [one] }), { sent: [] }, 0, 'sends', 0),
  ].map((cross): [string, Samples] => [
    'OUTGOING_MESSAGE',
    {
      cross,
      base: MESSAGE,
      values: {
        ...CONTENT,
        channel: 'other',
        transient: true,
        dedupId: 'once',
        copyOf: MESSAGE,
        provenance: { source: 'topic' },
        past: { deliveries: 2, reRoutedFrom: '' },
      },
    },
  ]),
  [
    'MESSAGE_POLICY',
    {
      cross: request(
        'send',
        (p, policy) => p.send([{ ...MESSAGE, policy }], { form: 'send' }),
        [],
        0,
        0,
        'policy',
      ),
      base: {},
      values: { delayMs: 1, dueAt: 2, expirationMs: 3, maxReceiveCount: 4, maxReceiveQueue: 'dead' },
    },
  ],
  [
    'SEND_OPTIONS',
    {
      cross: request('send', (p, options) => p.send([MESSAGE], options), [], 1),
      base: { form: 'send' },
      values: {
        form: 'shovel',
        createMissing: true,
        allOrNothing: true,
        acks: [TOKEN],
        append: [MESSAGE],
        together: true,
        positions: [{ channel, durable: 'd', first: 1, last: 2 }],
        mayDrop: [channel],
        call: CALL,
        early: true,
        partOf: { hasRoom: true },
        onlyAsLeader: true,
      },
      beside: {
        early: { call: CALL },
        acks: { form: 'move', acks: [] },
        positions: { form: 'log-transfer' },
        mayDrop: { form: 'log-transfer' },
      },
    },
  ],
  ...[
    request('settle', (p, token) => p.settle({ ...SETTLE, tokens: [token] }), SETTLED, 0, 'tokens', 0),
    request(
      'commit',
      (p, token) => p.commit({ settlements: [{ token, outcome: 'ack' }] }),
      { sent: [] },
      0,
      'settlements',
      0,
      'token',
    ),
  ].map((cross): [string, Samples] => ['LEASE_TOKEN', { cross, base: TOKEN, values: TOKEN_VALUES }]),
  [
    'SEND_ACK',
    {
      cross: request(
        'send',
        (p, ack) => p.send([], { form: 'queue-transfer', allOrNothing: false, mayDrop: [], acks: [ack] }),
        [],
        1,
        'acks',
        0,
      ),
      base: TOKEN,
      values: { ...TOKEN_VALUES, report: REPORT },
    },
  ],
  [
    'RECEIVE_REQUEST',
    {
      cross: request('receive', (p, one) => p.receive(one), [], 0),
      base: RECEIVE,
      values: {
        ...RECEIVER,
        channel: 'other',
        max: 2,
        maxBytes: 3,
        waitMs: 4,
        dispatchMode: LEASE_VALUE,
        createMissing: true,
        perSubChannelMax: 5,
        inFlightMax: 6,
        lock: LOCK,
        isMove: true,
        groupBatches: true,
        selector: () => true,
        signal,
      },
      beside: { isMove: { isIntermediary: true } },
    },
  ],
  [
    'CONSUME_REQUEST',
    {
      cross: request('consume', (p, one) => p.consume(one), CONSUMER, 0),
      base: CONSUME,
      values: {
        ...RECEIVER,
        channel: 'other',
        dispatchMode: LEASE_VALUE,
        credit: 2,
        creditBytes: 3,
        priority: 4,
        exclusive: true,
        single: true,
        takesOver: true,
        rejoinsLast: true,
        perSubChannelMax: 5,
        profile: { prefetch: 6 },
        selectorSource: 'a = 1',
        place: { id: 7, since: 8 },
        early: true,
        isAckedOnArrival: true,
        groupBatches: true,
        selector: () => true,
        pendingCredit: () => 9,
        onDeliveries: () => 10,
        onCancel: () => 11,
        onReattach: () => 12,
        whenReturned: () => undefined,
      },
    },
  ],
  [
    'CONSUMER_PROFILE',
    {
      cross: request('consume', (p, profile) => p.consume({ ...CONSUME, profile }), CONSUMER, 0, 'profile'),
      base: { prefetch: 1 },
      values: { prefetch: 2, pause: nothing, heldFor: nothing, unacknowledged: () => 1 },
    },
  ],
  [
    'SETTLE_REQUEST',
    {
      cross: request('settle', (p, one) => p.settle(one), SETTLED, 0),
      base: SETTLE,
      values: {
        tokens: [TOKEN],
        settlement: { kind: 'reject' },
        durable: true,
        late: true,
        report: REPORT,
        call: CALL,
        inOrder: 'wait',
        findsReplayed: true,
      },
    },
  ],
  [
    'SETTLEMENT',
    {
      cross: request(
        'settle',
        (p, settlement) => p.settle({ tokens: [], settlement }),
        SETTLED,
        0,
        'settlement',
      ),
      base: { kind: 'nack', to: 'origin', cause: 'failed' },
      values: {
        ...LEASE_END,
        kind: 'reject',
        to: 'tail',
        delayMs: 1,
        leaseMs: 2,
        channel: 'other',
        priorities: { 1: 2 },
      },
      beside: {
        counting: { cause: 'returned' },
        leaseMs: { kind: 'extend' },
        channel: { kind: 'move' },
        priorities: { kind: 'move', channel },
      },
    },
  ],
  [
    'COMMIT',
    {
      cross: request('commit', (p, one) => p.commit(one), { sent: [] }, 0),
      base: {},
      values: {
        settlements: [{ token: TOKEN, outcome: 'park' }],
        sends: [MESSAGE],
        cancellations: [{ channel, sequence: 1 }],
        states: [{ lock: LOCK, bytes: Buffer.from('state') }],
        call: CALL,
      },
    },
  ],
  [
    'COMMITTED_SETTLEMENT',
    {
      cross: request(
        'commit',
        (p, one) => p.commit({ settlements: [one] }),
        { sent: [] },
        0,
        'settlements',
        0,
      ),
      base: { token: TOKEN, outcome: 'ack' },
      values: {
        ...LEASE_END,
        token: TOKEN_VALUES,
        outcome: 'park',
        delayMs: 1,
        replacement: MESSAGE,
        report: REPORT,
      },
      beside: {
        cause: { outcome: 'nack', cause: 'failed' },
        counting: { outcome: 'nack', cause: 'returned' },
      },
    },
  ],
  [
    'PARKED_REQUEST',
    {
      cross: request('receiveParked', (p, one) => p.receiveParked(one).catch(nothing), [], 0),
      base: { channel, sequences: [], dispatchMode: LEASE },
      values: { ...RECEIVER, channel: 'other', sequences: [1], dispatchMode: LEASE_VALUE, lock: LOCK },
    },
  ],
  [
    'GROUP_LOCK',
    {
      cross: request('receive', (p, lock) => p.receive({ ...RECEIVE, lock }), [], 0, 'lock'),
      base: LOCK,
      values: LOCK_VALUES,
    },
  ],
  ...[
    request('renew', (p, lock) => p.groupLocks.renew(lock, 1), 1, 0),
    request('release', (p, lock) => p.groupLocks.release(lock), undefined, 0),
    request('stateOf', (p, lock) => p.groupLocks.stateOf(lock), undefined, 0),
  ].map((cross): [string, Samples] => ['GROUP_LOCK', { cross, base: LOCK, values: LOCK_VALUES }]),
  [
    'ACQUIRE_REQUEST',
    {
      cross: request('acquire', (p, one) => p.groupLocks.acquire(one), undefined, 0),
      base: { channel, lockMs: 1, waitMs: 0 },
      values: { ...RECEIVER, channel: 'other', group: 'q.g.a', lockMs: 2, waitMs: 3, signal },
    },
  ],
  [
    'GROUP_LIST_REQUEST',
    {
      cross: request('list', (p, one) => p.groupLocks.list(one), [], 0),
      base: { channel, skip: 0, max: 1 },
      values: { channel: 'other', stateSetAfter: 2, skip: 3, max: 4 },
    },
  ],
  [
    'CLAIM',
    {
      // The attachment reports its own number of the last batch, which is 0 here.
      cross: async (crossing, claim) => {
        const got = await request('reclaim', (p, one) => p.reclaim(one), undefined, 0)(crossing, claim);
        return 'received' in claim ? got : { ...got, received: undefined };
      },
      base: { node: 'a', held: [], settled: [], locks: [] },
      values: {
        node: 'b',
        held: [TOKEN],
        leased: [{ ...TOKEN, endsAt: 2 }],
        settled: [SETTLE],
        locks: [{ ...LOCK, endsAt: 3 }],
        underLocks: [TOKEN],
        entries: [{ queue: channel, bytes: Buffer.from('entry') }],
        received: 0,
      },
    },
  ],
];
