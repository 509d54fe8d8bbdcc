import { contentFrames, methodFrame, table } from '../../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../../support/protocol-helpers/raw-amqp.ts';
import { onOwnConnection, counted, each, headers, list, until } from './probe.ts';
import type { Probe } from './probe.ts';

type Args = Parameters<typeof table>[0];

const quorum = (args: Args = {}) => ({
  durable: true,
  arguments: table({ 'x-queue-type': 'quorum', ...args }),
});

const deadLetterTo = (queue: string): Args => ({
  'x-dead-letter-exchange': '',
  'x-dead-letter-routing-key': queue,
});

/** Publishes one message and requeues it `times` times. */
async function requeueRepeatedly(one: RawAmqp, queue: string, times: number): Promise<string> {
  one.publish(queue, 'poison');
  let last = '';
  for (let tag = 1; tag <= times; tag++) {
    last = await until(one, queue, false);
    one.send(1, 'basic.nack', { deliveryTag: tag, multiple: false, requeue: true });
  }
  return last;
}

/** Dead-letters five messages of two bytes each into a queue with these bounds, and lists the bodies that it keeps. */
const deadLettersInto =
  (target: string, bounds: Args): Probe =>
  async (one) => {
    const [source, witness] = [`${target}.source`, `${target}.witness`];
    await one.exchange(target, 'fanout');
    await one.declare(target, { arguments: table(bounds) });
    await one.declare(witness);
    for (const queue of [target, witness]) await one.bind(queue, target, '');
    await one.declare(source, { arguments: table({ 'x-dead-letter-exchange': target }) });
    for (let tag = 1; tag <= 5; tag++) {
      one.publish(source, `m${String(tag)}`);
      await until(one, source, false);
      one.send(1, 'basic.reject', { deliveryTag: tag, requeue: false });
    }
    const answers = [await counted(one, witness, 5)];
    for (let i = 0; i < 3; i++) answers.push((await one.get(target)).replace(/ \{.*/, ''));
    return answers;
  };

/** Behaviour that changed, or was deprecated, between RabbitMQ 3.10 and RabbitMQ 4. */
export const RABBITMQ_4_PROBES: Readonly<Record<string, Probe>> = {
  'quorum queues: the default delivery limit': async (one) => {
    await one.declare('p.4dl.dead');
    await one.declare('p.4dl', quorum(deadLetterTo('p.4dl.dead')));
    const last = await requeueRepeatedly(one, 'p.4dl', 21);
    const source = await one.get('p.4dl');
    return [
      last,
      source,
      await (source === 'basic.get-empty' ? until(one, 'p.4dl.dead') : one.get('p.4dl.dead')),
    ];
  },
  'quorum queues: a delivery limit of -1 turns the default off': async (one) => {
    await one.declare('p.4nl', quorum({ 'x-delivery-limit': -1 }));
    return [await requeueRepeatedly(one, 'p.4nl', 25)];
  },
  'quorum queues: a delivery limit above the default': async (one) => {
    await one.declare('p.4hl', quorum({ 'x-delivery-limit': 30 }));
    return [await requeueRepeatedly(one, 'p.4hl', 25)];
  },
  'quorum queues: a closed connection counts as a delivery': async (one, { port }) => {
    await one.declare('p.4cc', quorum());
    one.publish('p.4cc', 'x');
    await onOwnConnection(port, (two) => until(two, 'p.4cc', false));
    return [await until(one, 'p.4cc')];
  },
  'quorum queues: message priorities': async (one) => {
    await one.declare('p.4pr', quorum());
    for (const priority of [0, 4, 5, 9]) one.publish('p.4pr', 'x', { properties: { priority } });
    await counted(one, 'p.4pr', 4);
    return each(
      one,
      Array.from({ length: 4 }, () => () => one.get('p.4pr')),
    );
  },
  'deprecated features: transient non-exclusive queues and global prefetch': (one) =>
    each(one, [
      () => one.declare('p.4dep'),
      () => one.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: true }),
      () => one.consume('p.4dep', 't'),
      () => one.declare('p.4dep.v1', { arguments: table({ 'x-queue-version': 1 }) }),
      () => one.declare('p.4dep.lazy', { arguments: table({ 'x-queue-mode': 'lazy' }) }),
      () => one.declare('p.4dep.master', { arguments: table({ 'x-queue-master-locator': 'client-local' }) }),
    ]),
  'a message above 16 MiB': async (one) => {
    const publish = { ticket: 0, exchange: '', routingKey: 'p.4none', mandatory: false, immediate: false };
    await one.call(1, 'confirm.select', { nowait: false });
    one.write(methodFrame(1, 'basic.publish', publish));
    one.write(contentFrames(1, Buffer.alloc(16 * 1024 * 1024 + 1)));
    return [await one.answer(60_000)];
  },
  'the smallest frame_max': async (_one, { port }) => {
    const answers: string[] = [];
    for (const frameMax of [4096, 8191, 8192]) {
      const raw = await RawAmqp.open(port, { frameMax });
      const answer = await raw.declare('p.4frames');
      answers.push(`${String(frameMax)}: ${answer.startsWith('queue.declare-ok') ? 'accepted' : 'refused'}`);
      await raw.close();
    }
    return answers;
  },
  'delivery modes other than 1 and 2': async (one) => {
    await one.declare('p.4dm');
    for (const deliveryMode of [0, 3]) one.publish('p.4dm', 'x', { properties: { deliveryMode } });
    return [await one.get('p.4dm'), await one.get('p.4dm')];
  },
  'the exchange type x-local-random': (one) => each(one, [() => one.exchange('p.4lr', 'x-local-random')]),
  'streams: a nack is credit, like an acknowledgement': async (one) => {
    await one.declare('p.4sn', { durable: true, arguments: table({ 'x-queue-type': 'stream' }) });
    for (const body of ['a', 'b', 'c']) one.publish('p.4sn', body, { properties: { deliveryMode: 2 } });
    await one.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: false });
    const answers = [await one.consume('p.4sn', 't', { arguments: table({ 'x-stream-offset': 'first' }) })];
    for (const [i, requeue] of [true, false].entries()) {
      answers.push(await one.answer());
      one.send(1, 'basic.nack', { deliveryTag: i + 1, multiple: false, requeue });
    }
    return [...answers, await one.answer()];
  },
  'permissions: topics in BCC': async (_one, { manage, another }) => {
    await manage('PUT', 'users/p.4bcc', { password: 'secret', tags: '' });
    await manage('PUT', 'permissions/%2F/p.4bcc', { configure: '.*', write: '.*', read: '.*' });
    await manage('PUT', 'topic-permissions/%2F/p.4bcc', { exchange: 'amq.topic', write: '^ok', read: '.*' });
    const two = await another({ user: ['p.4bcc', 'secret'] });
    await two.call(1, 'confirm.select', { nowait: false });
    const answers: string[] = [];
    for (const key of ['ok.b', 'no.b']) {
      two.publish('ok.a', 'x', { exchange: 'amq.topic', ...headers({ BCC: list(key) }) });
      answers.push(await two.answer());
    }
    await two.close();
    return answers;
  },
  'dead letters: a target with x-max-length and reject-publish': deadLettersInto('p.4b1', {
    'x-max-length': 2,
    'x-overflow': 'reject-publish',
  }),
  'dead letters: a target with x-max-length and drop-head': deadLettersInto('p.4b2', { 'x-max-length': 2 }),
  'dead letters: a target with x-max-length-bytes and reject-publish': deadLettersInto('p.4b3', {
    'x-max-length-bytes': 4,
    'x-overflow': 'reject-publish',
  }),
  'dead letters: a target with x-max-length-bytes and drop-head': deadLettersInto('p.4b4', {
    'x-max-length-bytes': 4,
  }),
};
