// The values that the samples are made of.

export const channel = 'q' as never;
export const nothing = (): undefined => undefined;
export const signal = Object.assign(new AbortController().signal, { isTheCallers: true });
export const MESSAGE = { channel, body: Buffer.from('body') };
export const TOKEN = { channel, sequence: 1, attempt: 1 };
export const LOCK = { queue: channel, group: 'q.g.a' as never, id: 'lock' };
export const CALL = { session: 'session', number: 7, floor: 3 };
export const REPORT = { event: 'moved', target: 'other' };
export const CONNECTION = { id: 'amqp-1', address: '127.0.0.1:5' };
export const LEASE = { kind: 'lease', leaseMs: 1 } as const;
export const RECEIVE = { channel, max: 1, waitMs: 0, dispatchMode: LEASE };
export const CONSUME = { channel, dispatchMode: LEASE, credit: 1, onDeliveries: nothing, onCancel: nothing };
export const CONSUMER = { active: true, grant: nothing, cancel: nothing };
export const SETTLE = { tokens: [], settlement: { kind: 'ack' } } as const;
export const SETTLED = { refused: [] };
export const TAKE = { channel, orders: [], inFlight: 'leave', reason: 'move', client: 'ann' };
export const ORDER = { sequence: 1, enqueuedAt: 1 };
export const BROWSE = { channel, select: { state: 'any', after: 0 }, max: 1, maxBytes: 1 } as const;
export const PAGE = { messages: [], last: undefined, newest: 1 };
export const WINDOW = { channel, window: 'w', holder: 'h' };

export const RECEIVER = { consumer: 'ann', connection: CONNECTION, isIntermediary: true };
export const TOKEN_VALUES = { channel: 'other', sequence: 5, attempt: 2 };
export const LEASE_VALUE = { kind: 'lease', leaseMs: 500 };
export const LEASE_END = { cause: 'recalled', counting: 'only-failures' };
export const WINDOW_VALUES = { channel: 'other', window: 'v', holder: 'g', node: 'node', call: CALL };
export const CONTENT = {
  body: Buffer.from('another'),
  id: 'id',
  clientId: 'ann',
  note: 'note',
  metadata: 'metadata',
  tags: new Map([['a', 'b']]),
  origin: { protocol: 'amqp', bytes: Buffer.from('origin') },
  policy: { delayMs: 5 },
  priority: 3,
};
export const PEEKED = {
  channel,
  sequence: 1,
  message: 'body',
  enqueuedAt: 1,
  receiveCount: 1,
  expiresAt: 0,
  delayedTo: 0,
  reRoutedFrom: '',
  maxReceiveCount: 0,
};
export const PEEKED_VALUES = {
  ...TOKEN_VALUES,
  message: 'another',
  enqueuedAt: 6,
  receiveCount: 7,
  expiresAt: 8,
  delayedTo: 9,
  reRoutedFrom: 'source',
  maxReceiveCount: 10,
  firstReceivedAt: 11,
};
export const REPLACEMENT = { base: { body: MESSAGE.body }, values: CONTENT };
