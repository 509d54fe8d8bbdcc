/* The steps that are commands on one channel. */
import type { Method } from '../../../src/connectors/amqp/wire/methods.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { describeDelivery, type ClientChannel } from './client-channel.ts';
import type { ChannelStep, StepOf } from './steps.ts';

const COMMON = { ticket: 0, nowait: false, passive: false, noLocal: false } as const;

type Answer = Promise<[Method, string] | undefined> | undefined;
export type Command = Exclude<ChannelStep, { do: 'open' | 'disconnect' | 'close' | 'work' }>;

export function declareArgs(step: Omit<StepOf<'queue'>, 'do' | 'channel'>) {
  return {
    ...COMMON,
    queue: step.name,
    durable: !step.transient,
    exclusive: !!step.exclusive,
    autoDelete: !!step.autoDelete,
    arguments: table(step.args ?? {}),
  };
}

function consume(client: ClientChannel, step: Omit<StepOf<'consume'>, 'do' | 'channel'>): Answer {
  const { queue, tag, priority } = step;
  client.consumers.set(tag, { queue, noAck: !!step.noAck });
  return client.channel.call('basic.consume', {
    ...COMMON,
    queue,
    consumerTag: tag,
    noAck: !!step.noAck,
    exclusive: !!step.exclusive,
    arguments: table(priority === undefined ? {} : { 'x-priority': priority }),
  });
}

function publish({ channel }: ClientChannel, { exchange, messages }: StepOf<'publish'>): void {
  for (const { body, padding = 0, key, headers, priority, expiration, mandatory, transient } of messages)
    channel.connection.raw.publish(key, body + '.'.repeat(padding), {
      channel: channel.number,
      exchange,
      mandatory: !!mandatory,
      properties: {
        deliveryMode: transient ? 1 : 2,
        ...(headers && { headers: table(headers) }),
        ...(priority !== undefined && { priority }),
        ...(expiration !== undefined && { expiration: String(expiration) }),
      },
    });
}

async function get(client: ClientChannel, { queue, noAck }: StepOf<'get'>): Promise<undefined> {
  const [method, content = ''] =
    (await client.channel.call('basic.get', { ticket: 0, queue, noAck: !!noAck })) ?? [];
  if (method?.name !== 'basic.get-ok') return;
  const line = `get:${describeDelivery(method.args, content)}`;
  client.receive({ queue, noAck: !!noAck }, method.args.deliveryTag, line);
  client.record(`basic.get-ok ${method.args.messageCount}`);
}

/** Sends the step's frames. Returns the answer if there is one to compare. */
export function send(client: ClientChannel, step: Command, isExchange: (name: string) => boolean): Answer {
  const { channel } = client;
  switch (step.do) {
    case 'queue':
      return channel.call('queue.declare', declareArgs(step));
    case 'exchange':
      return channel.call('exchange.declare', {
        ...declareArgs(step),
        exchange: step.name,
        type: step.type,
        internal: !!step.internal,
      });
    case 'bind':
    case 'unbind': {
      const { from, to, key } = step;
      const args = { ...COMMON, routingKey: key, arguments: table(step.args ?? {}) };
      return isExchange(to)
        ? channel.call(`exchange.${step.do}`, { ...args, source: from, destination: to })
        : channel.call(`queue.${step.do}`, { ...args, exchange: from, queue: to });
    }
    case 'delete': {
      const args = { ...COMMON, ifUnused: !!step.ifUnused, ifEmpty: !!step.ifEmpty };
      return isExchange(step.name)
        ? channel.call('exchange.delete', { ...args, exchange: step.name })
        : channel.call('queue.delete', { ...args, queue: step.name });
    }
    case 'purge':
      return channel.call('queue.purge', { ...COMMON, queue: step.name });
    case 'publish':
      publish(client, step);
      return undefined;
    case 'qos':
      return channel.call('basic.qos', { prefetchSize: 0, prefetchCount: step.count, global: !!step.global });
    case 'consume':
      return consume(client, step);
    case 'cancel':
      return channel.call('basic.cancel', { ...COMMON, consumerTag: step.tag });
    case 'get':
      return get(client, step);
    case 'settle':
      client.settleAll(step.settlements);
      return undefined;
    case 'recover':
      client.recover();
      if (!step.async) return channel.call('basic.recover', { requeue: true });
      channel.send('basic.recover-async', { requeue: true });
      return undefined;
    case 'flow':
      return channel.call('channel.flow', { active: !!step.active });
    case 'commit':
    case 'rollback':
      client.endTransaction(step.do === 'commit');
      return channel.call(`tx.${step.do}`, {});
  }
}
