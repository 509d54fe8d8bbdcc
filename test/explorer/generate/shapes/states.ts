/* Systems that bring messages into every state, and then do what depends on that state. They share restarts and the clock. */
import { ABILITIES } from '../../model/abilities.ts';
import type { Message, Outcome, Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { create, send, settle, type System } from '../directed.ts';
import { entryOf, ordinary, setPaused, subscribe } from '../exercise.ts';
import { WAYS } from './ways.ts';

const JUMPS = [5, 5, 10];

/** An operation meets acknowledged, leased, postponed, returned, delayed and new messages. */
function* mixed(b: Builder, kind: string, operation?: 'purge' | 'delete'): System {
  const name = create(b, kind);
  for (const outcome of ['ack', 'hold', 'postpone', 'release'] as const) {
    if (outcome === 'hold' && kind === 'native-queue') continue;
    send(b, name);
    settle(b, name, outcome);
  }
  send(b, name, kind === 'pubsub-subscription' ? [{}] : [{ delayMinutes: 15 }, { delayMinutes: 5 }, {}]);
  if (operation) b.add({ do: operation, name });
  if (operation === 'delete') b.add({ do: 'create', ...b.model.deleted.get(name)! });
  send(b, name);
  yield;
  send(b, name);
}

/** One message is on its last delivery and one on its first when their leases run out. A restart in between spares the last. */
function* lastLease(b: Builder): System {
  const name = create(b, 'sqs-queue', { deadLetter: b.create('sqs-queue'), maxDeliveries: 2 });
  send(b, name);
  settle(b, name, 'release');
  send(b, name);
  settle(b, name, 'hold');
  yield;
  yield;
  settle(b, name, 'release');
}

/** Messages with different numbers of deliveries reach their limit, and get all attempts again after a redrive. */
function* counted(b: Builder, kind: string, settings: Settings = {}): System {
  const deadLetter = kind.startsWith('servicebus') ? undefined : b.create(kind, settings);
  const name = create(b, kind, { ...settings, deadLetter, maxDeliveries: 2 });
  const from = deadLetter ?? b.model.childOf(b.model.get(name));
  const message = settings.isGrouped ? { key: 'k1' } : {};
  b.several([2], () => {
    send(b, name, [message]);
    settle(b, name, 'release');
  });
  send(b, name, [message]);
  yield;
  settle(b, name, 'release');
  settle(b, from, 'release');
  if (kind !== 'amqp-queue') b.add({ do: 'redrive', from });
  settle(b, name, 'release');
}

/** A group waits for its first message, and the others go on. */
function* blocked(b: Builder, kind: string, outcome: Outcome): System {
  const name = create(b, kind, { isGrouped: true, retryMinutes: outcome === 'release' ? 5 : undefined });
  send(b, name, [{ key: 'k1' }]);
  settle(b, name, outcome);
  for (let round = 0; round < 3; round++) {
    send(b, name, [{ key: 'k1' }, { key: 'k2' }, { key: 'k3' }]);
    settle(b, name, 'ack');
    yield;
  }
}

/** An AMQP queue gives one message of each colour, also after they have come back. */
function* coloured(b: Builder, settings: Settings): System {
  const name = create(b, 'amqp-queue', { groups: 'ordered', groupsByColour: true, ...settings });
  const colours = (...names: string[]): Message[] => names.map((one) => ({ attributes: [['colour', one]] }));
  send(b, name, colours('red', 'red', 'blue', 'red'));
  settle(b, name, 'cut');
  yield;
  send(b, name, colours('green', 'green', 'blue'));
  settle(b, name, settings.retryMinutes ? 'ack' : 'release');
  yield;
  settle(b, name, 'reject');
}

function* retrying(b: Builder, kind: string, settings: Settings): System {
  const name = create(b, kind, { ...settings, retryMinutes: 5 });
  send(b, name, [{}, {}]);
  for (let round = 0; round < 3; round++) {
    settle(b, name, kind === 'amqp-queue' ? 'cut' : 'release');
    yield;
  }
}

/** Each client sets each of its timers, beside the queue's own. */
function* timed(b: Builder, kind: string, settings: Settings = {}): System {
  const name = create(b, kind, settings);
  const { senders, protocol } = b.model.kind(entryOf(b, name));
  for (const via of new Set(senders)) {
    if (ABILITIES[via].protocol !== protocol) continue;
    for (const timer of ABILITIES[via].timers ?? []) {
      if (timer === 'delayMinutes' && settings.ttlMinutes) continue;
      const times = via === 'sqs' ? [15, 0, 5, undefined] : [15, 5, undefined];
      send(
        b,
        name,
        times.map((minutes) => ({ [timer]: minutes })),
        via,
      );
    }
  }
  yield;
  yield;
  // A return does not restart a lifetime.
  if (protocol !== 'mqtt') settle(b, name, 'release');
}

/** An id outlives its message, and a duplicate does not extend its window. */
function* remembered(b: Builder, kind: string, settings: Settings): System {
  const name = b.create(kind, settings);
  const queue = kind.endsWith('topic') ? subscribe(b, name, true) : name;
  const sendIds = (...ids: string[]): void =>
    send(
      b,
      name,
      ids.map((id) => ({ id, key: 'k1' })),
    );
  sendIds('a');
  settle(b, b.model.get(queue).to ?? queue, 'ack');
  sendIds('b', 'b', 'a');
  for (let round = 0; round < 4; round++) {
    yield;
    sendIds('a', 'b', `c${round}`);
  }
}

/** Returned messages keep their place and their room. */
function* ranked(b: Builder, settings: Settings): System {
  const name = b.create('amqp-queue', { ...settings, deadLetter: b.create('amqp-queue') });
  for (let round = 0; round < 2; round++) {
    send(
      b,
      name,
      ['1', '5', '0', '9'].map((priority) => ({ priority, body: `#${round}${priority}` })),
    );
    settle(b, name, 'ack', 1);
    settle(b, name, 'release', 2);
    yield;
  }
}

/** One producer's transactions are read at once, as a backlog, and from the middle. */
function* aborted(b: Builder): System {
  const from = b.create('kafka-topic');
  const route = b.create('route', { from, to: b.create('native-queue'), route: { paused: true } });
  const change = (n: number, one: Message): Partial<Message> => ({ ...ordinary(n, one), time: undefined });
  for (const ending of ['commit', 'rollback', 'commit', 'abandon', undefined, 'rollback', 'commit'] as const)
    b.send(from, { count: 2, ending, change });
  b.add({ do: 'consume', from, group: 'g1', commits: true, count: 3 });
  yield;
  setPaused(b, route, false);
  for (const ending of ['rollback', 'commit'] as const) b.send(from, { count: 1, ending, change });
  b.add({ do: 'consume', from, group: 'g1', commits: true });
}

/** A log has lost its beginning, or loses it later. */
function* trimmed(b: Builder, kind: string, settings: Settings = {}): System {
  const name = b.create(kind, settings);
  send(b, name, [{}, {}]);
  if (!settings.ttlMinutes) b.add({ do: 'purge', name });
  for (let round = 0; round < 4; round++) {
    send(b, name);
    yield;
  }
}

/** A route has moved some messages, and has others before it. */
function* halfway(b: Builder, kind: string): System {
  const from = b.create(kind);
  const route = b.create('route', {
    from,
    to: b.create(b.pick(['amqp-queue', 'servicebus-queue', 'kafka-topic'])),
  });
  send(b, from, [{}, {}]);
  setPaused(b, route, true);
  send(b, from, [{}, {}]);
  yield;
  setPaused(b, route, false);
  send(b, from);
}

function* typed(b: Builder, kind: string, target: string): System {
  const from = b.create(kind);
  for (const route of [{ keepTypes: true }, {}]) b.create('route', { from, to: b.create(target), route });
  yield;
  send(b, from, [
    {
      attributes: [
        ['total', '-7', 'int'],
        ['zero', '0', 'int'],
      ],
    },
  ]);
}

function* snapshotted(b: Builder): System {
  const name = create(b, 'pubsub-subscription', { keepsAcked: true });
  send(b, name, [{}, {}, {}]);
  b.add({ do: 'receive', from: name, via: 'pubsub', outcomes: ['ack', 'hold', 'release'] });
  b.add({ do: 'snapshot', name });
  send(b, name);
  settle(b, name, 'ack');
  for (const to of ['snapshot', 'start'] as const) {
    yield;
    b.add({ do: 'seek', name, to });
    settle(b, name, 'ack');
  }
}

/** Returns that are no failures stay outside the delivery limit. */
function* uncounted(b: Builder): System {
  const name = b.create('amqp-queue', {
    type: 'quorum',
    maxDeliveries: 2,
    retryMinutes: 5,
    retries: 'failed',
  });
  send(b, name);
  b.several([2], () => settle(b, name, 'release'));
  yield;
  settle(b, name, 'cut');
}

/** Several queues share a stored message, and each is at another point with it. */
function* shared(b: Builder, kind: string): System {
  const topic = b.create(kind);
  const queues = b
    .several([3], () => b.model.get(subscribe(b, topic, true)))
    .map(({ name, to }) => to ?? name);
  send(b, topic, [{}, kind === 'mqtt-topic' ? { isRetained: true } : {}]);
  settle(b, queues[0]!, 'ack');
  settle(b, queues[1]!, 'cut');
  b.add({ do: 'delete', name: queues[2]! });
  yield;
  send(b, topic);
  if (kind === 'mqtt-topic') b.add({ do: 'subscribe', to: topic });
}

function* aliased(b: Builder): System {
  const alias = b.create('native-alias', { to: b.create('amqp-queue') });
  yield;
  send(b, alias);
}

export const GROUPS: Readonly<Record<string, (b: Builder) => System[]>> = {
  ...WAYS,
  waiting: (b) => [
    ...['sqs-queue', 'native-queue', 'pubsub-subscription'].flatMap((kind) => [
      mixed(b, kind),
      mixed(b, kind, 'purge'),
    ]),
    mixed(b, b.pick(['sqs-queue', 'native-queue']), 'delete'),
    blocked(b, 'sqs-queue', 'postpone'),
    blocked(b, 'pubsub-subscription', 'hold'),
    blocked(b, 'pubsub-subscription', 'release'),
    retrying(b, 'amqp-queue', { type: 'quorum' }),
    retrying(b, 'pubsub-subscription', {}),
  ],
  groups: (b) => [
    coloured(b, {}),
    coloured(b, { usesPolicy: true, deadLetter: b.create('amqp-queue') }),
    coloured(b, { type: 'quorum', maxDeliveries: 2, deadLetter: b.create('amqp-queue') }),
    coloured(b, { type: 'quorum', retryMinutes: 5 }),
    coloured(b, { groups: 'fair' }),
  ],
  limits: (b) => [
    ...['sqs-queue', 'native-queue', 'servicebus-queue'].map((kind) => counted(b, kind)),
    counted(b, 'sqs-queue', { isGrouped: true }),
    uncounted(b),
    lastLease(b),
    aliased(b),
    ...['amqp-exchange', 'mqtt-topic'].map((kind) => shared(b, kind)),
    counted(b, 'amqp-queue', { type: 'quorum' }),
    ...[{ type: 'priority' }, { maxLength: 4 }, { maxBytes: 12 }].map((settings) => ranked(b, settings)),
  ],
  timers: (b) => [
    ...['native-queue', 'servicebus-subscription', 'mqtt-session'].map((kind) => timed(b, kind)),
    timed(b, 'sqs-queue', { delayMinutes: 10 }),
    timed(b, 'amqp-queue', { ttlMinutes: 10, deadLetter: b.create('amqp-queue') }),
    timed(b, 'servicebus-queue', { ttlMinutes: 10, keepsExpired: true }),
    ...['sqs-queue', 'sns-topic'].map((kind) => remembered(b, kind, { isGrouped: true })),
    remembered(b, 'servicebus-queue', { deduplicates: true, windowMinutes: 15 }),
  ],
  logs: (b) => [
    aborted(b),
    snapshotted(b),
    ...[{}, { ttlMinutes: 15 }].map((settings) => trimmed(b, 'kafka-topic', settings)),
    trimmed(b, 'amqp-stream', { ttlMinutes: 15 }),
    ...['kafka-topic', 'native-log', 'amqp-exchange', 'servicebus-queue'].map((kind) => halfway(b, kind)),
    typed(b, 'amqp-exchange', 'sqs-queue'),
    typed(b, 'sns-topic', 'servicebus-queue'),
  ],
};

export function states(b: Builder, variety: string): void {
  const [group, isRestarted] = variety.split(' ') as [string, string?];
  const { isCluster } = b.model.setup;
  const all = GROUPS[group]!(b);
  // A cluster's steps are slower, and a script must end before its shortest timer does.
  const systems = isCluster ? [b.pick(all)] : all;
  const proceed = (): void => {
    for (const system of systems) system.next();
  };
  proceed();
  // The state passes through the journal's replay, and then through a checkpoint.
  if (isRestarted && !isCluster) for (const event of ['kill', 'restart'] as const) b.add({ do: event });
  proceed();
  for (const minutes of JUMPS) if (b.advance(minutes)) proceed();
}
