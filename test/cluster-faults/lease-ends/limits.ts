/* Each protocol's delivery limit, with a real client that takes one message at a time. */
import { randomUUID } from 'node:crypto';
import { amqp, type AmqpDelivery } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Client, ConsumeOptions, Protocol } from '../../support/uniform-clients/client.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs, sqsFifo } from '../../support/uniform-clients/sqs.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import type { BrokerNode } from '../../support/deployments/deployment.ts';

/** Pub/Sub allows no lower limit. */
const PUB_SUB_DELIVERIES = 5;
const SESSION = 'key';

export interface Receiver {
  /** Whether it has got the message, which it then holds. */
  take(waitMs: number): Promise<boolean>;
  /** Tells the broker that it could not handle the message. */
  fail(): Promise<void>;
  /** Gives the message back without calling that a failure. Only with `Limit.returns`. */
  release(): Promise<void>;
  close(): Promise<void>;
  /** Drops the connection. */
  cut(): void;
}

export interface Limit {
  readonly name: string;
  /** The name of the connector whose clients it is for. */
  readonly connector: string;
  /** How many deliveries the message gets. */
  readonly deliveries: number;
  /** `deadline`: a lease outlasts its connection. `both`: it ends with either. */
  readonly leaseEndsWith: 'deadline' | 'connection' | 'both';
  readonly returns?: true;
  /** How long one receive waits for a message that is due, if a short wait could change how its delivery ends. */
  readonly pollMs?: number;
  /** Undefined for a log. */
  readonly queueOf?: (name: string) => string;
  /** Creates what has the limit, and sends one message to it. */
  create(node: BrokerNode, name: string, leaseMs: number): Promise<void>;
  /** With `isPushed`, the broker may send the message without being asked. */
  open(node: BrokerNode, name: string, options: OpenOptions): Promise<Receiver>;
  /** `gone`: the limit has removed the message. `unknown`: only a receive can tell whether it is ready. */
  stateOf(node: BrokerNode, name: string): Promise<'ready' | 'held' | 'gone' | 'unknown'>;
}

export interface OpenOptions extends Pick<ConsumeOptions, 'leaseMs'> {
  readonly isPushed?: boolean;
  /** The receiver will be cut this long after it has asked. */
  readonly givesUpMs?: number;
}

async function withClient<C extends Client>(
  protocol: Protocol<C>,
  node: BrokerNode,
  use: (client: C) => Promise<unknown>,
): Promise<void> {
  const client = await protocol.connect(node);
  await use(client).finally(() => client.close());
}

async function receiverOf(client: Client, name: string, options: object): Promise<Receiver> {
  const { isPushed, ...rest } = options as OpenOptions;
  const consumer = await client.consume(name, { prefetch: isPushed ? 1 : 0, ...rest });
  let held: Awaited<ReturnType<typeof consumer.take>> = [];
  return {
    take: async (waitMs) => (held = await consumer.take(1, waitMs)).length > 0,
    fail: () => consumer.release(held),
    release: () => consumer.release(held),
    close: () => client.close(),
    cut: () => client.cut(),
  };
}

function limitOf(protocol: Protocol, connector: string, deliveries = 2): Limit {
  return {
    name: protocol.name,
    connector,
    deliveries,
    leaseEndsWith: protocol.guarantees.hasLease ? 'deadline' : 'connection',
    queueOf: protocol.channelOf,
    create: (node, name, leaseMs) =>
      withClient(protocol, node, async (client) => {
        const deadLetter = { name: `${name}-dead`, maxDeliveries: deliveries };
        await client.create(deadLetter.name);
        await client.create(name, { leaseMs, deadLetter });
        await client.send(name, [{ body: 'job', deadLetter }]);
      }),
    open: async (node, name, options) => receiverOf(await protocol.connect(node), name, options),
    async stateOf(node, name) {
      const path = `/api/v1/queues/${encodeURIComponent(protocol.channelOf(name))}`;
      const queue = await node.get<Record<'ready' | 'delayed' | 'inFlight' | 'bytes', number>>(path);
      if (queue?.ready === 1) return 'ready';
      return queue !== undefined && queue.delayed + queue.inFlight + queue.bytes === 0 ? 'gone' : 'held';
    },
  };
}

/** AMQP 0-9-1, AMQP 1.0 and STOMP read the same quorum queue, whose limit counts redeliveries. */
function quorumLimitOf(protocol: Protocol): Limit {
  const limit = limitOf(protocol, 'amqp');
  const queueArguments = { 'x-queue-type': 'quorum', 'x-delivery-limit': limit.deliveries - 1 };
  return {
    ...limit,
    create: (node, name) =>
      withClient(amqp, node, async (client) => {
        await client.channel.assertQueue(name, { arguments: queueArguments });
        await client.send(name, [{ body: 'job' }]);
      }),
  };
}

const amqpLimit: Limit = {
  ...quorumLimitOf(amqp),
  returns: true,
  async open(node, name, { isPushed }) {
    const client = await amqp.connect(node);
    const consumer = await client.consume(name, { prefetch: isPushed ? 1 : 0 });
    let held: AmqpDelivery[] = [];
    return {
      take: async (waitMs) => (held = (await consumer.take(1, waitMs)) as AmqpDelivery[]).length > 0,
      async fail() {
        client.channel.reject(held[0]!.raw, true);
        await client.channel.checkQueue(name);
      },
      release: () => consumer.release(held),
      close: () => client.close(),
      cut: () => client.cut(),
    };
  },
};

/** A subscription gets a message again as soon as it has requeued it, so this one fails by disconnecting. */
const stompLimit: Limit = {
  ...quorumLimitOf(stomp),
  async open(node, name) {
    const client = await stomp.connect(node);
    let receiver: Promise<Receiver> | undefined;
    return {
      take: async (waitMs) =>
        (await (receiver ??= receiverOf(client, name, { isPushed: true }))).take(waitMs),
      fail: () => client.close(),
      release: () => client.close(),
      close: () => client.close(),
      cut: () => client.cut(),
    };
  },
};

/** After an empty receive, the SDK closes its link unless it reads an answer within 200 ms. That loses a session, or a delivery on its way. */
const serviceBusLimit: Limit = { ...limitOf(serviceBus, 'service-bus'), pollMs: 60_000 };

const sessionLimit: Limit = {
  ...serviceBusLimit,
  name: 'Service Bus session',
  create: (node, name, leaseMs) =>
    withClient(serviceBus, node, async (client) => {
      const lockDuration = `PT${leaseMs / 1000}S`;
      await client.admin.createQueue(name, { requiresSession: true, maxDeliveryCount: 2, lockDuration });
      await client.send(name, [{ body: 'job', key: SESSION }]);
    }),
  async open(node, name, options) {
    const client = await serviceBus.connect(node);
    try {
      return await receiverOf(client, name, { ...options, session: SESSION });
    } catch (error) {
      client.cut();
      throw error;
    }
  },
};

/** In a cluster, a receive with an attempt id is forwarded whole to its queue's leader. */
const attemptLimit: Limit = {
  ...limitOf(sqsFifo, 'aws'),
  name: 'sqs-fifo with an attempt id',
  async open(node, name, options) {
    const client = await sqsFifo.connect(node);
    client.sqs.middlewareStack.add(
      (next) => (call) => next({ ...call, input: { ...call.input, ReceiveRequestAttemptId: randomUUID() } }),
      { step: 'initialize' },
    );
    return receiverOf(client, name, options);
  },
};

/** The library finishes its open calls when it is closed, so a Pull that should give up needs a deadline. */
const pubSubLimit: Limit = {
  ...limitOf(pubSub, 'gcp', PUB_SUB_DELIVERIES),
  async open(node, name, { givesUpMs, ...options }) {
    const client = await pubSub.connect(node);
    const receiver = await receiverOf(client, name, options);
    if (givesUpMs === undefined) return receiver;
    const request = { subscription: subscriptionOf(name), maxMessages: 1 };
    await client.subscriber.getSubscription(request);
    const take = () => client.subscriber.pull(request, { retry: null, timeout: givesUpMs }).then(() => true);
    return { ...receiver, take };
  },
};

export const QUEUE_LIMITS: readonly Limit[] = [
  limitOf(sqs, 'aws'),
  limitOf(sqsFifo, 'aws'),
  attemptLimit,
  pubSubLimit,
  serviceBusLimit,
  sessionLimit,
  amqpLimit,
  quorumLimitOf(amqp10),
  stompLimit,
  limitOf(native, 'native'),
];
