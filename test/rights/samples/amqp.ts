import { connect, type Channel } from 'amqplib';
import { AMQP_RIGHTS } from '../../../src/connectors/amqp/channel/rights.ts';
import { STOMP_RIGHTS } from '../../../src/connectors/amqp/stomp/rights.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { api, create } from '../http.ts';
import { audited, format, guarded, held, keep, open, step, type Protocol, type Step } from '../sample.ts';
import type { Caller } from '../scene.ts';

export const A = 'amqp.default.$a';
export const B = 'amqp.default.$b';
export const TEMPORARY = 'amqp.default.$temporary';

async function openChannel(caller: Caller): Promise<{ channel: Channel; errors: Error[] }> {
  const errors: Error[] = [];
  const client = await connect(`amqp://${caller.user}:${caller.password}@127.0.0.1:${caller.port('amqp')}`, {
    noDelay: true,
  });
  client.on('error', (error: Error) => errors.push(error));
  const closed = new Promise((resolve) => client.once('close', resolve));
  caller.track(
    () => Promise.race([closed, client.close()]),
    (client.connection as unknown as { stream: object }).stream,
  );
  return {
    channel: (await client.createChannel()).on('error', (error: Error) => errors.push(error)),
    errors,
  };
}

/** Calls a function of amqplib's channel. A round trip follows, because some methods have no answer. */
function amqp(operation: string, method: string, ...parameters: unknown[]): Step {
  return step(operation, parameters, async (caller, input) => {
    const { channel, errors } = await caller.reuse('amqp', () => openChannel(caller));
    try {
      const answer = await (channel as unknown as Record<string, (...all: unknown[]) => unknown>)[method]!(
        ...input,
      );
      await channel.prefetch(10);
      return answer;
    } catch (error) {
      throw errors[0] ?? error;
    }
  });
}

const idOf = (classId: number, methodId: number): number => (classId << 16) + methodId;
/** A method for which amqplib has no function. */
const rpc = (operation: string, id: number, fields = {}) => amqp(operation, 'rpc', id, fields, id + 1);
const declare = (name: string, options = {}) => amqp('queue.declare', 'assertQueue', name, options);
const declareExchange = (name: string, options = {}) =>
  amqp('exchange.declare', 'assertExchange', name, 'fanout', options);
const publish = (to: string, key: string, options = {}) =>
  amqp('basic.publish', 'publish', to, key, Buffer.from('x'), { messageId: '$secret', ...options });
const get = (name: string) => amqp('basic.get', 'get', name);
export const consume = (name: string, options = {}) =>
  amqp('basic.consume', 'consume', name, () => undefined, { consumerTag: 'tag', ...options });
const settle = (method: string) =>
  amqp(`basic.${method}`, method, { fields: { deliveryTag: 1 } }, false, false);
const select = rpc('tx.select', idOf(90, 10));
const commit = rpc('tx.commit', idOf(90, 20));

export const queue = (name: string) => create('amqp-queue', { name });
export const exchange = (name: string) => create('amqp-exchange', { name, type: 'fanout' });
const fill = (channel: string) => api(`POST queues/${channel}/publish`, { body: '$secret' });
export const filled = [queue('$a'), fill(A)];
export const ends = [queue('$a'), exchange('$b')];
export const bound = [...ends, create('amqp-binding', { source: '$b', destination: '$a', routingKey: 'k' })];
export const replyQueue = (exclusive: boolean) => [
  keep({ temporary: 'queue' }, declare('', { exclusive })),
  fill(TEMPORARY),
];
const exchanges = [exchange('$a'), exchange('$b')];
const bindExchange = amqp('exchange.bind', 'bindExchange', '$a', '$b', 'k');
const holding = [...filled, get('$a')];
const DIRECT_REPLY = 'amq.rabbitmq.reply-to';

export const AMQP: Protocol = {
  name: 'AMQP 0-9-1',
  operations: AMQP_RIGHTS,
  refusal:
    /ACCESS_REFUSED - (read|write|configure) access to (queue|exchange) '.*' in vhost '\/' refused for user|RESOURCE_LOCKED/,
  explain: (_, { channel }) => new RegExp(`'${channel.replace('amqp.default.', '')}`),
  samples: [
    guarded(`manage ${A}`, declare('$a')),
    guarded(`any ${A}`, declare('$a'), ...filled),
    guarded(`any ${A}`, amqp('queue.declare', 'checkQueue', '$a'), ...filled),
    guarded(`manage+read ${A}, write ${B}`, declare('$a', { deadLetterExchange: '$b' })),
    guarded(
      `manage+read ${A}, write ${B}`,
      declare('$a', { deadLetterExchange: '', deadLetterRoutingKey: '$b' }),
    ),
    guarded(`manage+read ${A}, write amqp.default.amq.default`, declare('$a', { deadLetterExchange: '' })),
    guarded(`manage ${A}`, amqp('queue.delete', 'deleteQueue', '$a'), ...filled),
    audited(guarded(`read ${A}`, amqp('queue.purge', 'purgeQueue', '$a'), ...filled)),
    guarded(`manage ${A}`, declareExchange('$a')),
    guarded(`any ${A}`, declareExchange('$a'), exchange('$a')),
    guarded(`any ${A}`, amqp('exchange.declare', 'checkExchange', '$a'), exchange('$a')),
    guarded(`manage+read ${A}, write ${B}`, declareExchange('$a', { alternateExchange: '$b' })),
    guarded(`manage ${B}`, amqp('exchange.delete', 'deleteExchange', '$b'), ...bound),
    guarded(`write ${A}, read ${B}`, amqp('queue.bind', 'bindQueue', '$a', '$b', 'k'), ...ends),
    guarded(`write ${A}, read ${B}`, amqp('queue.unbind', 'unbindQueue', '$a', '$b', 'k'), ...bound),
    guarded(`write ${A}, read ${B}`, bindExchange, ...exchanges),
    guarded(
      `write ${A}, read ${B}`,
      amqp('exchange.unbind', 'unbindExchange', '$a', '$b', 'k'),
      ...exchanges,
      bindExchange,
    ),
    guarded(`write ${A}`, publish('', '$a')),
    guarded(`write ${B}`, publish('$b', 'k'), ...bound),
    ...['CC', 'BCC'].map((header) =>
      guarded(`write ${A}, write ${B}`, publish('', '$a', { [header]: ['$b'] }), queue('$a'), queue('$b')),
    ),
    held(
      `write ${A}`,
      publish('', '$a', { replyTo: DIRECT_REPLY }),
      queue('$a'),
      consume(DIRECT_REPLY, { noAck: true }),
    ),
    held(`write ${A}`, publish('', '$a'), queue('$a'), select),
    ...[get, consume].flatMap((take) => [
      guarded(`read ${A}`, take('$a'), ...filled),
      guarded(`read ${TEMPORARY}`, take('$temporary'), ...replyQueue(false)),
      held(`read ${TEMPORARY}`, take('$temporary'), ...replyQueue(true)),
    ]),
    held(`read ${A}`, consume('$a'), declare('$a', { arguments: { 'x-queue-type': 'stream' } })),
    ...['ack', 'nack', 'reject'].map((method) => held(`read ${A}`, settle(method), ...holding)),
    held(`write ${A}`, commit, queue('$a'), select, publish('', '$a')),
    held(`write ${B}`, commit, ...bound, select, publish('$b', 'k')),
    held(`read ${A}`, commit, ...holding, select, settle('ack')),
    held('', rpc('tx.rollback', idOf(90, 30)), queue('$a'), select, publish('', '$a')),
    open(amqp('basic.cancel', 'cancel', 'tag'), queue('$a'), consume('$a')),
    open(amqp('basic.recover', 'recover'), ...holding),
    open(amqp('basic.recover-async', 'sendImmediately', idOf(60, 100), { requeue: true }), ...holding),
    ...[
      select,
      rpc('confirm.select', idOf(85, 10)),
      rpc('access.request', idOf(30, 10)),
      rpc('channel.flow', idOf(20, 20), { active: true }),
      amqp('basic.qos', 'prefetch', 1),
      amqp('queue.declare', 'checkQueue', DIRECT_REPLY),
      consume(DIRECT_REPLY, { noAck: true }),
      publish('', `${DIRECT_REPLY}.gone`),
    ].map((request) => open(request)),
  ],
};

/** Sends a frame, and resolves with the messages that came until its receipt, which are at least `count`. */
function stomp(command: string, headers: readonly string[] = [], count = 0): Step {
  return step(command, headers, async (caller, input) => {
    const client = await caller.reuse('stomp', async () => {
      const opened = await RawStomp.open(caller.port('stomp'));
      caller.track(() => opened.socket.destroy(), opened.socket);
      opened.send('CONNECT', [
        'accept-version:1.2',
        'host:/',
        `login:${caller.user}`,
        `passcode:${caller.password}`,
      ]);
      await opened.next();
      return opened;
    });
    // The receipt of a frame in a transaction would come only with the commit.
    if (command === 'SEND' && input.includes('transaction:t')) {
      client.send(command, input);
      return;
    }
    client.send(command, [...input, 'receipt:r']);
    const messages = [];
    for (let hasReceipt = false; !hasReceipt || messages.length < count;) {
      const frame = await client.next();
      if (frame.command === 'RECEIPT') hasReceipt = true;
      else if (frame.command === 'MESSAGE') messages.push(frame);
      else throw new Error(format([frame, ...messages]));
    }
    return messages;
  });
}

const subscribe = (destination: string, ...more: string[]) =>
  stomp('SUBSCRIBE', ['id:s', `destination:${destination}`, ...more]);
const received = [
  ...filled,
  keep(
    { receipt: '0.headers.ack' },
    stomp('SUBSCRIBE', ['id:s', 'destination:/amq/queue/$a', 'ack:client'], 1),
  ),
];
const begun = [
  queue('$a'),
  stomp('BEGIN', ['transaction:t']),
  stomp('SEND', ['destination:/amq/queue/$a', 'transaction:t']),
];

export const STOMP: Protocol = {
  name: 'STOMP',
  operations: STOMP_RIGHTS,
  refusal: /"ERROR".*(access.refused|resource.locked|cancelled subscription)/i,
  samples: [
    guarded(`write ${A}`, stomp('SEND', ['destination:/amq/queue/$a']), queue('$a')),
    guarded(`write ${A}`, stomp('SEND', ['destination:/queue/$a']), queue('$a')),
    guarded(`write ${B}`, stomp('SEND', ['destination:/exchange/$b/k']), ...bound),
    guarded('write amqp.default.amq.topic', stomp('SEND', ['destination:/topic/$a'])),
    guarded(`read ${A}`, subscribe('/queue/$a'), ...filled),
    guarded(`manage+read ${A}, write ${B}`, subscribe('/queue/$a', 'x-dead-letter-exchange:$b')),
    guarded(`read ${TEMPORARY}`, subscribe('/amq/queue/$temporary'), ...replyQueue(false)),
    ...['ACK', 'NACK'].map((command) => held(`read ${A}`, stomp(command, ['id:$receipt']), ...received)),
    held(`read ${A}`, stomp('UNSUBSCRIBE', ['id:s']), ...received),
    held(`write ${A}`, stomp('COMMIT', ['transaction:t']), ...begun),
    held('', stomp('ABORT', ['transaction:t']), ...begun),
    open(stomp('BEGIN', ['transaction:t'])),
    open(stomp('DISCONNECT'), ...begun),
  ],
};
