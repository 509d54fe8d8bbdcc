/* What differs between the versions of RabbitMQ. Each variety is a version, which the shape's row sets in the broker. */
import { isSince } from '../../model/rabbitmq.ts';
import type { Message, Outcome, Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { ordinary, readAll, RETURNS } from '../exercise.ts';

const quorumQueue = (b: Builder, settings: Settings = {}): string =>
  b.create('amqp-queue', { type: 'quorum', usesPolicy: b.maybe(true), ...settings });

function sendEach(b: Builder, to: string, messages: readonly Partial<Message>[]): void {
  const rest = [...messages];
  const change = (n: number, one: Message): Partial<Message> => ({
    ...ordinary(n, one),
    priority: undefined,
    ...rest.shift(),
  });
  b.add({ do: 'send', ...b.batch(b.model.get(to), { count: rest.length, ending: undefined, change }) });
}

function settle(b: Builder, from: string, outcome: Outcome, count?: number): void {
  b.add({ do: 'receive', from, via: 'amqp', outcomes: [outcome], count });
}

function priorities(b: Builder): void {
  const queue = quorumQueue(b);
  const drawn = b.several([4], () => b.pick([undefined, '0', '3', '4', '5', '9', '31', '40']));
  sendEach(
    b,
    queue,
    ['1', undefined, '9', '5', '7', ...drawn].map((priority) => ({ priority })),
  );
  b.receive(queue, b.pick([['ack'], RETURNS]), b.pick([3, 5]));
}

/** The messages of one group keep their order, whatever their priorities are. */
function prioritiesInGroup(b: Builder): void {
  const queue = quorumQueue(b, { groups: 'ordered' });
  sendEach(
    b,
    queue,
    b.several([4], () => ({ priority: b.pick([undefined, '0', '3', '9']) })),
  );
}

/** Requeued messages come first, in the order of their return, or last if nothing limits their deliveries. */
function requeues(b: Builder): void {
  const queue = quorumQueue(b);
  sendEach(b, queue, [{}, {}, {}, {}]);
  settle(b, queue, 'close', 3);
  settle(b, queue, 'cut', 1);
  settle(b, queue, 'release', 1);
}

/** Each way to return a message meets a limit of two deliveries. */
function countedDeliveries(b: Builder): void {
  const deadLetter = b.create('amqp-queue');
  for (const outcome of ['release', 'overstay', 'close'] as const) {
    const queue = quorumQueue(b, { maxDeliveries: 2, deadLetter });
    sendEach(b, queue, [{}, {}]);
    for (let i = 0; i < 3; i++) settle(b, queue, outcome);
  }
}

function defaultLimit(b: Builder): void {
  const queue = quorumQueue(b, { deadLetter: b.create('amqp-queue') });
  sendEach(b, queue, [{}]);
  for (let i = 0; i < 21; i++) settle(b, queue, isSince(b.model, 4.3) ? 'close' : 'release');
}

/** A message with a short time to live is behind one with a long time. */
function expiryAtHead(b: Builder): void {
  const deadLetter = b.create('amqp-queue');
  for (const type of [undefined, 'quorum']) {
    const queue = b.create('amqp-queue', { type, deadLetter });
    const other = isSince(b.model, 4.3) ? [{ ttlMinutes: 5, priority: '1' }] : [];
    sendEach(b, queue, [
      { ttlMinutes: 5 },
      { ttlMinutes: 15 },
      { ttlMinutes: 5 },
      {},
      { ttlMinutes: 5 },
      ...other,
    ]);
    b.advance();
    if (b.oneIn(2)) b.advance();
    else settle(b, queue, 'ack', 1);
  }
}

/** The only binding leads to an exchange without any. */
function alternateExchange(b: Builder): void {
  const alternate = b.create('amqp-exchange');
  b.create('amqp-binding', { from: alternate, to: b.create('amqp-queue') });
  const from = b.create('amqp-exchange', { type: 'direct', to: alternate });
  b.create('amqp-binding', { from, to: b.create('amqp-exchange'), key: 'k1' });
  sendEach(b, from, [{ key: 'k1' }, { key: 'k2' }]);
}

export function versions(b: Builder): void {
  b.add({ do: 'converse', about: 'versions versionedConsumers', name: b.newName('talk') });
  for (const part of [
    priorities,
    prioritiesInGroup,
    requeues,
    countedDeliveries,
    defaultLimit,
    expiryAtHead,
    alternateExchange,
  ]) {
    b.ifPossible(() => part(b));
    readAll(b);
  }
}
