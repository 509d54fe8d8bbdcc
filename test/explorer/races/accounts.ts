/* Records a race's messages in the rig's `History`, which gives the verdict. */
import type { Client, Consumer, Message } from '../../support/uniform-clients/client.ts';
import type { History } from '../../support/history/history.ts';
import { Violation } from '../compare.ts';
import { countQueues } from '../invariants.ts';
import type { World } from '../world/world.ts';

const TAKE_MAX = 500;

/** If the send rejects, its messages may arrive or not. */
export async function sendRecorded(
  history: History,
  count: number,
  send: (messages: Message[]) => Promise<unknown>,
): Promise<void> {
  const numbers = Array.from({ length: count }, () => history.send());
  await send(numbers.map((number) => ({ body: history.bodyOf(number) })));
  for (const number of numbers) history.confirm(number);
}

export function consumeAll(client: Client, queues: readonly string[]): Promise<Consumer[]> {
  return Promise.all(queues.map((queue) => client.consume(queue, { prefetch: TAKE_MAX, from: 0 })));
}

/** Acknowledges what these consumers get, until no confirmed message is missing. */
export async function collect(
  world: World,
  history: History,
  consumers: readonly Pick<Consumer, 'take' | 'ack'>[],
  record: 'deliver' | 'consume',
): Promise<void> {
  const timedOut = new Violation('lost', 'Messages are missing');
  await world
    .untilNo(async () => {
      for (const consumer of consumers)
        for (let got; history.missing.length > 0 && (got = await consumer.take(TAKE_MAX, 0)).length > 0;) {
          for (const { body } of got) history[record]({ body });
          await consumer.ack(got);
        }
      return history.missing.length > 0 ? timedOut : undefined;
    })
    .catch((error: unknown) => {
      if (error !== timedOut) throw error;
    });
  conclude(history);
}

/** Nothing more will arrive. */
export function conclude(history: History): void {
  history.emptied();
  const [first] = history.violations;
  if (first) throw new Violation(first.verdict, first.message);
}

/** Whether no message is in these AMQP queues or between partitions. A cluster's answers are not of one moment, so it asks twice. */
export async function isAtRest(world: World, name: string): Promise<boolean> {
  for (let i = 0; i < 2; i++) {
    const queues = [...(await countQueues(world)).values()].filter(({ channel }) => channel.includes(name));
    if (queues.some(({ ready, inFlight, delayed }) => ready + inFlight + delayed > 0)) return false;
    if ((await world.broker.countOutbox()) > 0) return false;
  }
  return true;
}
