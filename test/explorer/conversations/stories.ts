/* Stories are conversations that share the restarts of a broker of their own. That broker is removed, so they need not clean up. */
import { Violation } from '../compare.ts';
import { toViolation } from '../invariants.ts';
import { Talk } from './talk.ts';

/**
 * At its first `yield`, the state passes through the journal's replay and then a checkpoint. At the second, a replay
 * continues that checkpoint, and ten minutes pass. Each ends all clients.
 */
export type Story = AsyncGenerator<undefined, void>;

export async function tell(
  outer: Talk,
  config: object,
  stories: readonly ((t: Talk) => Story)[],
): Promise<void> {
  const own = outer.withOwnBroker();
  const { world } = own;
  const running = stories.map(
    (story) => [story.name, story(new Talk(world, story.name.toLowerCase()))] as const,
  );
  const proceed = async (when: string): Promise<void> => {
    for (const [name, story] of running)
      await story.next().catch((error: unknown) => {
        const { verdict, message } = toViolation(error);
        throw new Violation(verdict, `${name}, ${when}: ${message}`);
      });
  };
  const restart = async (signal: NodeJS.Signals): Promise<void> => {
    await world.broker.syncSettlements();
    await world.broker.stop(signal);
    world.cutClients();
    await world.broker.start(config);
  };
  await world.broker.start(config);
  await proceed('at first');
  await restart('SIGKILL');
  await restart('SIGTERM');
  await proceed('after a kill and a restart');
  await restart('SIGKILL');
  await own.advance(10);
  await proceed('after the second kill');
}
