// Every call of the broker that acts on a lease or a lock. The tables take their keys from the product's types, so a new call does not
// compile until it has a case here.
import type { BatchLogs } from '../../../src/core/batch-types.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { CommittedOutcome } from '../../../src/core/commit-types.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { requeue } from '../../../src/core/lease-ends.ts';
import type { GroupLock, GroupLocks } from '../../../src/core/lock-types.ts';
import type { LeaseToken, Settlement } from '../../../src/core/queue-types.ts';
import type { WindowName, WindowOutcome } from '../../../src/core/window-types.ts';

export const LEASE_MS = 10_000;
/** Longer than any test's pause. */
export const RENEWAL_MS = 1_000_000;

/** What a client holds: a message, a locked group with one message, or the first record of a window. */
export interface Held {
  readonly token: LeaseToken;
  readonly lock: GroupLock;
  readonly window: WindowName;
  /** An empty queue. */
  readonly target: ChannelName;
}

export interface LeaseCall {
  readonly on: readonly ('message' | 'lock' | 'window')[];
  /** Resolves with whether the call was accepted. Undefined if its answer does not say. */
  make(broker: Broker, held: Held): Promise<boolean | undefined>;
}

/** The methods with an argument that names leases. */
type OnLeases<T> = {
  [K in keyof T]-?: T[K] extends (first: infer A, second: infer B) => unknown
    ? [Extract<keyof NonNullable<A> | keyof NonNullable<B>, 'tokens' | 'acks' | 'settlements'>] extends [
        never,
      ]
      ? never
      : K
    : never;
}[keyof T];

const ON_MESSAGES = ['message', 'lock'] as const;

function unlessLost(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    (caught: unknown) => {
      if (BrokerError.from(caught).kind === 'lease-lost') return false;
      throw caught;
    },
  );
}

function settle(settlementOf: (held: Held) => Settlement): LeaseCall {
  return {
    on: ON_MESSAGES,
    async make(broker, held) {
      const { refused } = await broker.settle({ tokens: [held.token], settlement: settlementOf(held) });
      return refused.length === 0;
    },
  };
}

function commit(outcome: CommittedOutcome): LeaseCall {
  return {
    on: ON_MESSAGES,
    make: (broker, { token }) => unlessLost(broker.commit({ settlements: [{ token, ...outcome }] })),
  };
}

function sendWithAck(form: 'move' | 'transaction'): LeaseCall {
  return {
    on: ON_MESSAGES,
    async make(broker, { token, target }) {
      const copy = { channel: target, body: Buffer.from('copy') };
      return unlessLost(
        broker.send([copy], { form, acks: [token], allOrNothing: true, onlyAsLeader: false }),
      );
    },
  };
}

function onLock(make: (broker: Broker, lock: GroupLock) => Promise<boolean | undefined>): LeaseCall {
  return { on: ['lock'], make: (broker, { lock }) => make(broker, lock) };
}

function inWindow(outcome: WindowOutcome): LeaseCall {
  const settlements = [{ first: 0, end: 1, outcomes: [outcome] }];
  return {
    on: ['window'],
    make: async ({ batches }, { window }) =>
      (await batches.settle({ ...window, holder: 'member', settlements })) === undefined,
  };
}

const OF_BROKER = {
  settle: {
    ack: settle(() => ({ kind: 'ack' })),
    nack: settle(() => requeue('recalled')),
    reject: settle(() => ({ kind: 'reject' })),
    extend: settle(() => ({ kind: 'extend', leaseMs: RENEWAL_MS })),
    move: settle(({ target }) => ({ kind: 'move', channel: target })),
  } satisfies Record<Settlement['kind'], LeaseCall>,
  commit: {
    ack: commit({ outcome: 'ack' }),
    nack: commit({ outcome: 'nack', cause: 'recalled' }),
    reject: commit({ outcome: 'reject' }),
    park: commit({ outcome: 'park' }),
    state: onLock((broker, lock) =>
      unlessLost(broker.commit({ states: [{ lock, bytes: Buffer.from('a') }] })),
    ),
  } satisfies Record<CommittedOutcome['outcome'] | 'state', LeaseCall>,
  send: { 'as a move': sendWithAck('move'), 'as a transaction': sendWithAck('transaction') },
} satisfies Record<OnLeases<Broker>, unknown>;

const OF_LOCKS = {
  renew: onLock(({ groupLocks }, lock) => unlessLost(groupLocks.renew(lock, RENEWAL_MS))),
  release: onLock(({ groupLocks }, lock) => groupLocks.release(lock).then(() => undefined)),
  stateOf: onLock(({ groupLocks }, lock) => unlessLost(groupLocks.stateOf(lock))),
} satisfies Record<Exclude<keyof GroupLocks, 'acquire' | 'list'>, LeaseCall>;

const OF_BATCHES = {
  settle: {
    accept: inWindow('accept'),
    skip: inWindow('skip'),
    release: inWindow('release'),
    reject: inWindow('reject'),
    renew: inWindow('renew'),
    interrupt: inWindow('interrupt'),
  } satisfies Record<WindowOutcome, LeaseCall>,
} satisfies Record<OnLeases<BatchLogs>, unknown>;

export const LEASE_CALLS: readonly (readonly [name: string, call: LeaseCall])[] = Object.entries<
  Record<string, LeaseCall>
>({ ...OF_BROKER, groupLocks: OF_LOCKS, window: OF_BATCHES.settle }).flatMap(([method, calls]) =>
  Object.entries(calls).map(([name, call]) => [`${method} ${name}`, call] as const),
);
