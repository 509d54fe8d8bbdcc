import type { OutgoingMessage } from '../../../../src/core/message.ts';
import type { QueueSettings } from '../../../../src/core/queue-types.ts';
import { NOTHING } from '../../../../src/core/queue/state/bounds.ts';
import { STALLED_AFTER_MS } from '../../../../src/core/queue/state/pauses.ts';
import { BODY_BYTES, DEAD } from './world.ts';

export const LIMIT = 2;
/** How far the clock moves during the pause. A receiver that is blocked for longer has stalled. */
export const PAUSE_MS = STALLED_AFTER_MS - 1;

/** One way in which a queue drops or refuses messages. */
export interface Rule {
  readonly settings: Partial<QueueSettings>;
  readonly policy?: OutgoingMessage['policy'];
  /** The messages have different priorities. */
  readonly hasPriorities?: true;
  /** `requeue`: messages are sent, and during the pause another receiver returns one. */
  readonly arrival?: 'dead letters' | 'requeue';
}

const deadLetter = { target: { channel: DEAD }, reasons: ['overflow', 'expired'] } as const;

const OVERFLOWS: readonly QueueSettings['overflow'][] = Object.values({
  'drop-head': 'drop-head',
  reject: 'reject',
  'reject-dead-letter': 'reject-dead-letter',
} satisfies { [Mode in QueueSettings['overflow']]: Mode });

const EXPIRIES: readonly QueueSettings['expiry'][] = [
  undefined,
  ...Object.values({ front: 'front', 'priority-front': 'priority-front' } satisfies {
    [Mode in NonNullable<QueueSettings['expiry']>]: Mode;
  }),
];

function overflowRules(overflow: QueueSettings['overflow']): [string, Rule][] {
  const settings = { overflow, deadLetter, maxLength: LIMIT };
  return [
    [`${overflow} by count`, { settings }],
    [`${overflow} by bytes`, { settings: { overflow, deadLetter, maxLengthBytes: LIMIT * BODY_BYTES } }],
    [`${overflow} of dead letters`, { settings, arrival: 'dead letters' }],
  ];
}

function expiryRules(expiry: QueueSettings['expiry']): [string, Rule][] {
  const settings = { deadLetter, ...(expiry && { expiry }) };
  const where = expiry === undefined ? '' : `, with expiry '${expiry}'`;
  return [
    [`a queue's TTL of 0${where}`, { settings: { ...settings, messageTtlMs: NOTHING } }],
    [`a message's TTL of 0${where}`, { settings, policy: { expirationMs: 0 } }],
    [`a queue's short TTL that ends meanwhile${where}`, { settings: { ...settings, messageTtlMs: 50 } }],
    [`a message's short TTL that ends meanwhile${where}`, { settings, policy: { expirationMs: 50 } }],
  ];
}

export const RULES: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  ...OVERFLOWS.flatMap(overflowRules),
  ...EXPIRIES.flatMap(expiryRules),
  ['a TTL of 0 for dead letters', { settings: { messageTtlMs: NOTHING }, arrival: 'dead letters' }],
  ['drop-head with priorities', { settings: { maxLength: LIMIT, maxPriority: 2 }, hasPriorities: true }],
  [
    'a TTL of 0 with priorities',
    { settings: { messageTtlMs: NOTHING, maxPriority: 2 }, hasPriorities: true },
  ],
  ['drop-head after a requeue', { settings: { maxLength: LIMIT, deadLetter }, arrival: 'requeue' }],
]);
