// The load that any client of the rig can make.
import type { Client, Consumer, Message, Protocol } from '../../test/support/uniform-clients/client.ts';
import { bodyText } from '../client/body.ts';
import type { Flow, Role } from './flow.ts';
import type { Load } from './load.ts';

export const PREFETCH = 200;
export const WAIT_MS = 20_000;
const DELIVERIES_MAX = 3;

interface QueueFlow<C extends Client> {
  readonly name: string;
  /** Sends a second, and the messages in each. */
  readonly perSecond: number;
  readonly batch: number;
  readonly role: Role;
  /** These replace the client's own methods. */
  readonly create?: (client: C, queue: string) => Promise<unknown>;
  readonly consume?: (client: C, queue: string) => Promise<Consumer>;
  readonly send?: (client: C, queue: string, messages: Message[], turn: number) => Promise<unknown>;
}

export const queueOf = (flow: string): string => `soak-${flow}`;

export function withFields<Fields>(messages: readonly Message[], fields: Fields): (Message & Fields)[] {
  return messages.map((message) => ({ ...message, ...fields }));
}

/** Adds a queue with a sender and a consumer, each on a client of its own. Returns the consumer's. */
export async function addQueue<C extends Client>(
  load: Load,
  protocol: Protocol<C>,
  options: QueueFlow<C>,
): Promise<C> {
  const { name, perSecond, batch, role, create, consume, send } = options;
  const queue = queueOf(name);
  const flow = load.flow(name);
  const sender = await protocol.connect(load.endpoint);
  const receiver = await protocol.connect(load.endpoint);
  const deadLetter = role === 'rejects' && { name: `${queue}-dead`, maxDeliveries: DELIVERIES_MAX };
  if (deadLetter) {
    await receiver.create(deadLetter.name);
    addConsumer(load, flow, await receiver.consume(deadLetter.name), 'reads-dead-letters');
  }
  await (create?.(receiver, queue) ?? receiver.create(queue, deadLetter ? { deadLetter } : {}));
  const consumer = await (consume?.(receiver, queue) ?? receiver.consume(queue, { prefetch: PREFETCH }));
  addConsumer(load, flow, consumer, role);
  load.every(name, perSecond, (turn) =>
    flow.send(batch, (messages) => send?.(sender, queue, messages, turn) ?? sender.send(queue, messages)),
  );
  return receiver;
}

/** It does not wait for its settlements, whose round trips would count as the latency of the next messages. */
function addConsumer(load: Load, flow: Flow, consumer: Consumer, role: Role): void {
  const { name } = flow.history;
  load.consume(name, async () => {
    const deliveries = await consumer.take(PREFETCH, WAIT_MS);
    flow.settle(consumer, deliveries, role).catch((error: unknown) => load.fail(name, error));
  });
}

/** Adds clients that connect, do one thing and leave. */
export function addVisitors<C extends Client>(
  load: Load,
  protocol: Protocol<C>,
  perSecond: number,
  visit: (client: C, turn: number) => Promise<unknown>,
): void {
  load.every(`short-lived ${protocol.name} client`, perSecond, async (turn) => {
    const client = await protocol.connect(load.endpoint);
    await visit(client, turn).finally(() => client.close());
  });
}

/** Adds queues that are deleted after one message, which a short-lived client has left unsettled. */
export async function addTemporaryQueues(load: Load, protocol: Protocol, prefix: string): Promise<void> {
  const owner = await protocol.connect(load.endpoint);
  addVisitors(load, protocol, 0.5, async (client, turn) => {
    const queue = queueOf(`${prefix}-${turn}`);
    await owner.create(queue);
    await client.send(queue, [{ body: bodyText() }]);
    const taken = await (await client.consume(queue)).take(1, WAIT_MS);
    await client.close();
    await owner.remove(queue);
    if (taken.length === 0) throw new Error(`The message in ${queue} did not arrive`);
  });
}
