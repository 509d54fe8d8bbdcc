// A value for every field of the tables in src/cluster/remote/fields/answers.ts.
import { BrokerError } from '../../../../../src/core/errors.ts';
import { channel, MESSAGE, RECEIVE, SETTLE, BROWSE, PAGE, PEEKED, PEEKED_VALUES } from '../values.ts';
import { answer, type Fields, type SampleList } from '../ways.ts';

export const ANSWERS: SampleList = [
  [
    'SEND_RESULT',
    {
      cross: answer(
        'send',
        (p) => p.send([MESSAGE], { form: 'send' }),
        (one) => [one],
        0,
      ),
      base: {
        ok: false,
        error: new BrokerError('limit', 'Full'),
        channel,
        id: 'a',
        sequence: 1,
        enqueuedAt: 1,
        expiresAt: 0,
        delayedTo: 0,
        duplicate: false,
      },
      values: {
        ok: true,
        channel: 'other',
        id: 'b',
        sequence: 2,
        enqueuedAt: 3,
        expiresAt: 4,
        delayedTo: 5,
        duplicate: true,
      },
      beside: Object.fromEntries(
        ['channel', 'id', 'sequence', 'enqueuedAt', 'expiresAt', 'delayedTo', 'duplicate'].map((key) => [
          key,
          { ok: true },
        ]),
      ),
    },
  ],
  [
    'APPEND_RESULT',
    {
      cross: answer(
        'append',
        (p) => p.append([MESSAGE]),
        (one) => [one],
        0,
      ),
      base: { sequence: 1, id: 'a', storedAt: 1 },
      values: { sequence: 2, id: 'b', storedAt: 3 },
    },
  ],
  [
    'SETTLE_RESULT',
    {
      cross: answer(
        'settle',
        (p) => p.settle(SETTLE),
        (one) => one,
      ),
      base: { refused: [0] },
      values: { refused: [1, 2], kept: [0], replayed: [0] },
    },
  ],
  [
    'DELIVERY',
    {
      cross: answer(
        'receive',
        (p) => p.receive(RECEIVE),
        (one) => [one],
        0,
      ),
      base: { ...PEEKED, attempt: 1, redelivered: false, firstReceivedAt: 1 },
      values: { ...PEEKED_VALUES, redelivered: true, leaseEndsAt: 12 },
    },
  ],
  [
    'PEEKED_MESSAGE',
    {
      cross: answer(
        'peek',
        (p) => p.peek(channel, 1),
        (one) => [one],
        0,
      ),
      base: PEEKED,
      values: PEEKED_VALUES,
    },
  ],
  [
    'BROWSED_MESSAGE',
    {
      cross: answer(
        'browse',
        (p) => p.browse(BROWSE),
        (one) => ({ ...PAGE, messages: [one] }),
        'messages',
        0,
      ),
      base: { ...PEEKED, state: 'ready', attempt: 0 },
      values: { ...PEEKED_VALUES, state: 'delayed' },
    },
  ],
  [
    'BROWSE_PAGE',
    {
      // Its messages are given, and returned, as their sequences.
      cross: async (crossing, { messages, ...page }) => {
        const message = new crossing.leader.MessageView(new Uint8Array(1), new Map());
        const browsed = (messages as number[]).map((sequence) => ({ ...PEEKED, message, sequence }));
        const got = await answer(
          'browse',
          (p) => p.browse(BROWSE),
          (one) => one,
        )(crossing, { ...page, messages: browsed });
        return { ...got, messages: (got?.['messages'] as Fields[]).map((one) => one['sequence']) };
      },
      base: PAGE,
      values: { messages: [2, 3], last: 4, newest: 5 },
    },
  ],
  [
    'LOG_EVENT',
    {
      cross: answer(
        'readLog',
        (p) => p.readLog({ channel, fromSequence: 1, max: 1 }),
        (one) => [one],
        0,
      ),
      base: { channel, sequence: 1, storedAt: 1, message: 'body' },
      values: { channel: 'other', sequence: 2, storedAt: 3, message: 'another' },
    },
  ],
];
