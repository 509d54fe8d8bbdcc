import rhea, { type EventContext, type Message as RheaMessage } from 'rhea';
import { encode, Peer } from './amqp10-peer.ts';
import { PREFETCH, type Message, type Protocol } from './client.ts';
import { queueArguments, RABBITMQ_QUEUES, routeOf, type ExchangeClient } from './rabbitmq.ts';

/** Every condition but those of a broker that shuts down or cannot serve yet, and the refusals of the management node. */
const FINAL = /amqp:(?!connection:forced|link:detach-forced|resource-limit-exceeded)|status 4\d\d/;

export interface Amqp10Client extends ExchangeClient {
  readonly peer: Peer;
}

const queuePath = (name: string): string => `/queues/${encodeURIComponent(name)}`;

/** Attaches to RabbitMQ's management node, and returns a function that makes a request. */
async function openManagement(peer: Peer) {
  const link = { snd_settle_mode: 1, properties: { paired: true } } as const;
  const requests = peer.connection.open_sender({ ...link, name: 'management', target: '/management' });
  await peer.next(requests, 'sendable');
  // Both links must have the same name, and rhea keeps a session's links by name.
  const { links } = requests.session as unknown as { links: Record<string, unknown> };
  links['management-requests'] = requests;
  const replies = peer.connection.open_receiver({ ...link, name: 'management', source: '/management' });
  const waiting = new Map<unknown, (reply: RheaMessage) => void>();
  replies.on('message', ({ message }: EventContext) => waiting.get(message!.correlation_id)?.(message!));
  await peer.next(replies, 'receiver_open');
  let count = 0;
  return async (subject: string, to: string, body: object | null = null): Promise<void> => {
    const id = String(++count);
    requests.send({ message_id: id, subject, to, reply_to: '$me', body });
    const reply = await peer.lifetime.run(
      () => new Promise<RheaMessage>((resolve) => waiting.set(id, resolve)),
    );
    waiting.delete(id);
    if (Number(reply.subject) >= 400)
      throw new Error(`${subject} ${to} has status ${reply.subject!}: ${String(reply.body)}`);
  };
}

function createClient(peer: Peer, isAnonymous: boolean): Amqp10Client {
  let management: ReturnType<typeof openManagement> | undefined;
  const manage = async (method: string, path: string, body?: object): Promise<void> => {
    management ??= openManagement(peer);
    return (await management)(method, path, body);
  };

  async function send(name: string, message: Message): Promise<void> {
    const [exchange, key] = routeOf(name, message);
    const to =
      exchange === '' ? queuePath(key) : `/exchanges/${exchange}${key && `/${encodeURIComponent(key)}`}`;
    const sender = await peer.sender(isAnonymous ? undefined : to);
    const state = await peer.send(sender, encode(message, isAnonymous ? { to } : {}));
    if (rhea.message.is_accepted(state!['described']())) return;
    // A message without a route is released. So is one whose link then ends with an error, which a round trip shows.
    const session = peer.connection.create_session();
    session.begin();
    await peer.next(session, 'session_open');
    session.close();
    if (exchange === '') throw new Error('The message was released');
  }

  return {
    peer,
    create: (name, options) => manage('PUT', queuePath(name), { arguments: queueArguments(options) }),
    remove: (name) => manage('DELETE', queuePath(name)),
    async bind(source, queue, headers) {
      await manage('PUT', `/exchanges/${source}`, { type: 'headers' });
      await manage('POST', '/bindings', {
        source,
        destination_queue: queue,
        binding_key: '',
        arguments: headers,
      });
    },
    removeExchange: (exchange) => manage('DELETE', `/exchanges/${exchange}`),
    async send(name, messages) {
      await Promise.all(messages.map((message) => send(name, message)));
    },
    consume: (name, { prefetch = PREFETCH } = {}) =>
      peer.consume(queuePath(name), prefetch, () => manage('GET', queuePath(name))),
    close: () => peer.close(),
    cut: peer.lifetime.cut,
  };
}

/** AMQP 1.0 with RabbitMQ's addresses, and a link for each address. */
export const amqp10: Protocol<Amqp10Client> = {
  ...RABBITMQ_QUEUES,
  name: 'amqp10',
  listener: 'amqp',
  tlsListener: 'amqps',
  connect: async (endpoint, signal) => createClient(await Peer.open(endpoint, amqp10, signal), false),
  isRetryable: (error) => !FINAL.test(String(error)),
};

/** Sends on one link without a target. Each message names its address. */
export const amqp10Anonymous: Protocol<Amqp10Client> = {
  ...amqp10,
  name: 'amqp10-anonymous',
  connect: async (endpoint, signal) => createClient(await Peer.open(endpoint, amqp10, signal), true),
};
