/* What the steps of `route-script.ts` do to the broker. */
import { setTimeout as sleep } from 'node:timers/promises';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { SCHEMAS } from '../model/routes/schemas.ts';
import type { World } from './world.ts';

/** Long enough for a waiting route to try again. */
const HOLD_MS = 300;

export async function registerSchemas({ broker }: World): Promise<void> {
  for (const [i, [subject, schema]] of Object.entries(SCHEMAS).entries()) {
    const id = await broker.register(subject, schema);
    if (id !== i + 1) throw new Error(`The schema of ${subject} has the id ${id} instead of ${i + 1}`);
  }
}

/** Gives a route the chance to fill the room of messages that then come back. */
export function holdAndLeave(world: World, queue: string): Promise<void> {
  return world.use(amqp, async (client) => {
    await client.channel.get(queue);
    await client.channel.get(queue);
    await sleep(HOLD_MS);
    await client.close();
  });
}
