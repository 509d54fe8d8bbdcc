/* What AMQP 0-9-1, AMQP 1.0 and STOMP share: they reach the same queues and exchanges. */
import type { Client, Message, Protocol, QueueOptions } from './client.ts';

const EXCHANGES = '/exchanges/';

export const RABBITMQ_QUEUES = {
  guarantees: {
    order: 'connection',
    deduplicatesMs: 0,
    ack: 'unanswered',
    hasLease: false,
    outlivesLeaders: true,
    deadLetters: 'rejected',
  },
  channelOf: (name) => `amqp.default.${name}`,
} satisfies Partial<Protocol>;

/** A send goes to the queue of that name, or with `/exchanges/NAME` to an exchange, where the message's key routes it. */
export function routeOf(name: string, { key = '' }: Message): [exchange: string, key: string] {
  return name.startsWith(EXCHANGES) ? [name.slice(EXCHANGES.length), key] : ['', name];
}

export function queueArguments({ deadLetter }: QueueOptions = {}): Record<string, string> {
  return deadLetter ? { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': deadLetter.name } : {};
}

export interface ExchangeClient extends Client {
  /** Declares a headers exchange, and binds the queue to it. */
  bind(exchange: string, queue: string, headers: Readonly<Record<string, string>>): Promise<void>;
  removeExchange(exchange: string): Promise<void>;
}

export const exchangeOf = (name: string): string => `${name}-exchange`;

/** The same protocol with a headers exchange in front of each queue, which applies the queue's filter. */
export function throughExchange(protocol: Protocol<ExchangeClient>): Protocol {
  return {
    ...protocol,
    name: `${protocol.name}-exchange`,
    async connect(endpoint, signal) {
      const client = await protocol.connect(endpoint, signal);
      return {
        ...client,
        async create(name, options) {
          await client.create(name, options);
          await client.bind(exchangeOf(name), name, options?.filter ?? {});
        },
        async remove(name) {
          await client.remove(name);
          await client.removeExchange(exchangeOf(name));
        },
        send: (name, messages) => client.send(EXCHANGES + exchangeOf(name), messages),
      };
    },
  };
}
