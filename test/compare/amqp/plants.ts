import { byAccomplice, type Plant } from '../planted.ts';
import type { Message, Step, Table } from './steps.ts';
import { suite } from './suite.ts';

const QUORUM = { 'x-queue-type': 'quorum' };

const declare = (args: Table = {}, name = '@q0'): Step => ({ do: 'queue', channel: 0, name, args });
const get = (queue = '@q0'): Step => ({ do: 'get', channel: 1, queue });
const consume = (tag: string): Step => ({ do: 'consume', channel: 1, queue: '@q0', tag });
const requeue = (index: number, multiple?: true): Step => ({
  do: 'settle',
  channel: 1,
  settlements: [{ how: 'nack', index, multiple, requeue: true }],
});

function publish(bodies: string, fields: Partial<Message> = {}): Step {
  const messages = bodies.split(' ').map((body) => ({ body, key: '@q0', ...fields }));
  return { do: 'publish', channel: 0, exchange: '', messages };
}

const tamper = (step: Step) => byAccomplice((server, options) => suite.open(server, options), [step]);
const stealHead = (queue = '@q0') => tamper({ do: 'get', channel: 0, queue, noAck: true });

const SHARED_PREFETCH: readonly Step[] = [
  declare(),
  publish('m1 m2 m3 m4'),
  get(),
  { do: 'qos', channel: 1, count: 1, global: true },
  consume('c1'),
];

export const PLANTS: readonly Plant<Step>[] = [
  {
    entry: "a quorum queue's limit is exact",
    steps: [
      declare({ ...QUORUM, 'x-max-length': 2, 'x-overflow': 'reject-publish' }),
      publish('m1 m2'),
      publish('m3'),
    ],
    tamper: stealHead(),
    finds: ['lost', 'm1'],
  },
  {
    entry: 'what a new shared prefetch counts',
    steps: SHARED_PREFETCH,
    tamper: stealHead(),
    finds: ['lost', 'm3'],
  },
  {
    entry: 'what a new shared prefetch counts',
    steps: SHARED_PREFETCH,
    tamper: tamper(publish('m2')),
    finds: ['repeated', 'm2'],
  },
  {
    entry: 'a settlement for a deleted queue has no effect',
    steps: [
      ...[declare(), publish('m1'), get()],
      { do: 'delete', channel: 0, name: '@q0' },
      ...[declare(), publish('m2 m3'), get()],
      requeue(0),
    ],
    tamper: tamper(publish('m2')),
    finds: ['repeated', 'm2'],
  },
  {
    entry: 'a dead-letter routing key removes CC',
    steps: [
      declare({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': '@d0', 'x-max-length': 1 }),
      declare({}, '@d0'),
      publish('m1 m2 m3', { headers: { CC: ['@q1'] } }),
      get('@d0'),
    ],
    tamper: stealHead('@d0'),
    finds: ['lost', 'm2'],
  },
  {
    entry: "several consumers' messages are requeued in the order of their delivery",
    steps: [
      ...[declare(QUORUM), consume('c1'), consume('c2'), publish('m1'), publish('m2'), publish('m3')],
      { do: 'cancel', channel: 1, tag: 'c1' },
      { do: 'cancel', channel: 1, tag: 'c2' },
      requeue(2, true),
      { do: 'consume', channel: 0, queue: '@q0', tag: 'c3', noAck: true },
    ],
    tamper: tamper(publish('m3')),
    finds: ['repeated', 'm3'],
  },
];
