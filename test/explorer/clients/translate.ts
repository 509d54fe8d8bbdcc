/* Takes the steps `send` and `receive` with any client of the rig. */
import type {
  Client as RigClient,
  Consumer,
  Delivery,
  Message as RigMessage,
  Transaction,
} from '../../support/uniform-clients/client.ts';
import type { Received } from '../compare.ts';
import type { Model } from '../model/model.ts';
import {
  MINUTE_MS,
  outcomeOf,
  POSTPONE_MINUTES,
  type Message,
  type Outcome,
  type Resource,
} from '../script.ts';
import type { Connector, World } from '../world/world.ts';
import { answer, together, type Answer, type Receiving, type Sending } from './client.ts';
import { decode, encode } from './messages.ts';

/** More than a script ever puts into one queue. */
export const ALL = 1000;
const LEASE_MS = 5 * MINUTE_MS;

type Messenger = Omit<RigClient, 'create' | 'remove'> & { begin?(): Promise<Transaction> };

/** Where one client differs from the plain translation. */
export interface Dialect<C extends Messenger> {
  readonly protocol: Connector<C>;
  /** The client's name for a resource. */
  nameOf?(name: string, model: Model): string;
  encode?(message: Message, to: Resource, index: number): RigMessage;
  decode?(delivery: Delivery): Received;
  /** Default: a consumer that fetches nothing ahead. */
  consume?(client: C, name: string, receiving: Receiving, world: World): Promise<Consumer>;
  /** Defers a message, receives it again and acknowledges it. Returns the second delivery. */
  defer?(consumer: Consumer, delivery: Delivery): Promise<Delivery>;
}

async function send<C extends Messenger>(
  dialect: Dialect<C>,
  world: World,
  step: Sending,
): Promise<Answer[]> {
  const { model } = world;
  const name = dialect.nameOf?.(step.to, model) ?? step.to;
  const messages = step.messages.map((one, i) => dialect.encode?.(one, model.get(step.to), i) ?? encode(one));
  if (step.ending !== undefined)
    return world.use(dialect.protocol, async (client) => {
      const transaction = await client.begin!();
      return together(step, async () => {
        await transaction.send(name, messages);
        if (step.ending === 'commit' || step.ending === 'rollback') await transaction[step.ending]();
      });
    });
  if (step.isBatch) {
    const result = await world.use(dialect.protocol, (client) => answer(client.send(name, messages)));
    return messages.map(() => result);
  }
  const answers: Answer[] = [];
  // A refusal may end the connection, so the next message gets a new one.
  while (answers.length < messages.length)
    await world.use(dialect.protocol, async (client) => {
      for (const message of messages.slice(answers.length)) {
        answers.push(await answer(client.send(name, [message])));
        if (answers.at(-1) !== true) return;
      }
    });
  return answers;
}

async function receive<C extends Messenger>(
  dialect: Dialect<C>,
  world: World,
  client: C,
  receiving: Receiving,
): Promise<void> {
  const { from, outcomes, count, received } = receiving;
  const name = dialect.nameOf?.(from.name, world.model) ?? from.name;
  const consumer = await (dialect.consume?.(client, name, receiving, world) ??
    client.consume(name, { prefetch: 0, leaseMs: LEASE_MS }));
  const convert = (delivery: Delivery): Received => dialect.decode?.(delivery) ?? decode(delivery);
  const held: Delivery[] = [];
  const withOutcome = (outcome: Outcome, first = 0): Delivery[] =>
    held.filter((_, i) => i >= first && outcomeOf(outcomes, received[i]!) === outcome);
  // A group's next messages come only after an acknowledgement.
  const admit = async (deliveries: readonly Delivery[]): Promise<void> => {
    held.push(...deliveries);
    received.push(...deliveries.map(convert));
    const acked = withOutcome('ack', held.length - deliveries.length);
    if (acked.length > 0) await consumer.ack(acked);
  };
  await world.until('messages', async () => {
    await admit(await consumer.take(receiving.isPartial ? count - received.length : ALL, 0));
    return received.length >= count;
  });
  await consumer.stop?.();
  await admit(consumer.untaken?.() ?? []);
  if (outcomes.includes('postpone'))
    await consumer.postpone!(withOutcome('postpone'), POSTPONE_MINUTES * MINUTE_MS);
  // Such a client is shared, and has no other outcomes.
  if (dialect.protocol.guarantees?.settlesAnywhere) return consumer.release(withOutcome('release'));

  for (const [i, delivery] of held.entries()) {
    const outcome = outcomeOf(outcomes, received[i]!);
    if (outcome === 'release') await consumer.release([delivery]);
    if (outcome === 'reject') await consumer.reject!([delivery]);
    if (outcome === 'defer') received[i] = convert(await dialect.defer!(consumer, delivery));
  }
  const ending = (['commit', 'rollback'] as const).find((one) => outcomes.includes(`ack-${one}`));
  if (ending) {
    const transaction = await client.begin!();
    await transaction.ack!(withOutcome(`ack-${ending}`));
    await transaction[ending]();
  }
  if (!outcomes.includes('cut')) await client.close();
}

export function translate<C extends Messenger>(dialect: Dialect<C>) {
  return {
    send: (world: World, step: Sending) => send(dialect, world, step),
    receive: (world: World, receiving: Receiving) =>
      world.use(dialect.protocol, (client) => receive(dialect, world, client, receiving)),
  };
}

/** Reads a log from its beginning, until at least `count` messages have come. */
export async function takeFromLog(
  world: World,
  client: Messenger,
  name: string,
  count: number,
): Promise<Delivery[]> {
  const consumer = await client.consume(name, { prefetch: ALL, from: 0 });
  const taken: Delivery[] = [];
  await world.until(
    `the messages of ${name}`,
    async () => taken.push(...(await consumer.take(ALL, 0))) >= count,
  );
  await consumer.stop?.();
  return [...taken, ...(consumer.untaken?.() ?? [])];
}
