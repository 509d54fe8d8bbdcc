/* Deletes AMQP queues while messages are on their way to them. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Channel } from 'amqplib';
import { amqp, type AmqpClient } from '../../support/uniform-clients/amqp.ts';
import { History } from '../../support/history/history.ts';
import { Violation } from '../compare.ts';
import type { Retirement } from '../race-script.ts';
import type { World } from '../world/world.ts';
import { conclude, isAtRest } from './accounts.ts';
import { WAYS, type Scene, type Send } from './ways.ts';

/** Of each way and queue. With `if-empty`, a queue that never stops getting messages might never be deleted. */
const MESSAGES_MAX = 4;

async function consume({ channel }: AmqpClient, queue: string, history: History): Promise<void> {
  await channel.consume(queue, (raw) => {
    if (raw === null) return;
    history.consume({ body: raw.content });
    channel.ack(raw);
  });
}

async function openChannel({ connection }: AmqpClient): Promise<Channel> {
  return (await connection.createChannel()).on('error', () => undefined);
}

/** Resolves with the number of messages that the broker says it has dropped, or undefined if it refuses. Either closes the channel. */
async function tryToDelete(channel: Channel, queue: string, ifEmpty: boolean): Promise<number | undefined> {
  try {
    const { messageCount } = await channel.deleteQueue(queue, { ifEmpty });
    await channel.close();
    return messageCount;
  } catch (error) {
    if (ifEmpty && String(error).includes('PRECONDITION_FAILED')) return undefined;
    throw error;
  }
}

/** Declares the exchange and its fallback queue, and returns the function that deletes all that the scene has declared. */
async function setScene(
  world: World,
  { name, isMandatory }: Retirement,
  client: AmqpClient,
): Promise<[Scene, () => Promise<unknown>]> {
  const { channel } = client;
  const history = new History(name);
  const queues: string[] = [];
  const exchanges: string[] = [];
  const declareQueue = async (suffix: string, args: object = {}): Promise<string> => {
    queues.push(`${name}-${suffix}`);
    return (await channel.assertQueue(`${name}-${suffix}`, { arguments: args })).queue;
  };
  const declareExchange = async (suffix: string, type: string, args: object = {}): Promise<string> => {
    exchanges.push(`${name}-${suffix}`);
    return (await channel.assertExchange(`${name}-${suffix}`, type, { arguments: args })).exchange;
  };
  let exchange = '';
  if (!isMandatory) {
    const fallback = await declareQueue('fallback');
    await channel.bindQueue(fallback, await declareExchange('fallback', 'fanout'), '');
    await consume(client, fallback, history);
    exchange = await declareExchange('entry', 'fanout', { 'alternate-exchange': fallback });
  }
  const removeAll = (): Promise<unknown> =>
    Promise.all([
      ...queues.map((one) => client.remove(one)),
      ...exchanges.map((one) => client.removeExchange(one)),
    ]);
  return [{ world, history, exchange, declareQueue, declareExchange }, removeAll];
}

/** A count does not say which messages it covers, so it must match the number of those that have not come. */
async function account(world: World, history: History, dropped: number): Promise<void> {
  const { name, counts } = history;
  await world.untilNo(async () => {
    const { missing } = history;
    if (missing.length > dropped)
      return new Violation(
        'lost',
        `${name}: the deletions counted ${dropped}, but these never came: ${missing.join(' ')}`,
      );
    return (await isAtRest(world, name))
      ? undefined
      : new Violation('restless', `${name} still has messages`);
  });
  const absent = counts.sent - counts.received;
  if (dropped > absent)
    throw new Violation(
      'misreported',
      `${name}: the deletions counted ${dropped}, but only ${absent} did not come`,
    );
  for (const number of history.missing) history.removed(number);
  conclude(history);
}

export async function retire(world: World, step: Retirement): Promise<void> {
  const { name, ifEmpty = false } = step;
  const { broker } = world;
  const controller = { login: broker.login, port: (listener: string) => broker.controller.port(listener) };
  const reader = await world.connect(amqp);
  const operator = await world.connect({
    connect: (endpoint) => amqp.connect(step.isRemote ? controller : endpoint),
  });
  const [scene, removeAll] = await setScene(world, step, reader);
  const senders = await Promise.all(step.ways.map((way) => WAYS[way](scene, way)));
  let dropped = 0;
  for (const [i, afterMs] of step.afterMs.entries()) {
    const queue = `${name}-${i}`;
    await reader.create(queue);
    if (ifEmpty) await consume(reader, queue, scene.history);
    if (scene.exchange !== '') await reader.channel.bindQueue(queue, scene.exchange, '');
    let unused: Channel | undefined = await openChannel(operator);
    let count: number | undefined;
    const deleting = async (): Promise<void> => {
      if (afterMs > 0) await sleep(afterMs);
      await world.until(`the deletion of ${queue}`, async () => {
        const channel = unused ?? (await openChannel(operator));
        unused = undefined;
        count = await tryToDelete(channel, queue, ifEmpty);
        return count !== undefined;
      });
      dropped += count!;
    };
    const sending = async (send: Send): Promise<void> => {
      if (afterMs < 0) await sleep(-afterMs);
      for (let sent = 0; sent < MESSAGES_MAX && count === undefined; sent++) await send(queue);
    };
    await Promise.all([deleting(), ...senders.map(sending)]);
  }
  await account(world, scene.history, dropped);
  await removeAll();
  world.cutClients();
}
