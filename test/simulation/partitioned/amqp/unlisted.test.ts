import { expect, it } from 'vitest';
import { MEMBERSHIP } from '../../../../src/connectors/amqp/topology/sharing.ts';
import { CONTROLLER } from '../../../../src/core/ports/peer-partitions.ts';
import { Closed, Connection } from './client.ts';
import type { Workload } from './workloads/index.ts';
import { AmqpWorld } from './world.ts';

it('refuses a connection whose node is taken off the list during the handshake', async () => {
  let outcome: unknown;
  class LateHandshake implements Workload {
    readonly #world: AmqpWorld;

    constructor(world: AmqpWorld) {
      this.#world = world;
    }

    async setUp({ host: inUse }: Connection): Promise<void> {
      const world = this.#world;
      const host = world.serving.find((one) => one !== inUse && one !== world.leaderOf(CONTROLLER))!;
      const isListed = (): boolean => host.listed.includes(host.id);
      // The controller's leader lists the node again at its next tick, which may come too early.
      do {
        while (!isListed()) await world.calls.pause(5);
        const connection = new Connection(world, host, 0);
        await world.calls.pause(5);
        await world.change({ do: 'put', ...MEMBERSHIP, value: host.listed.filter((id) => id !== host.id) });
        outcome = await connection.open('/').catch((error: unknown) => error instanceof Closed && error.code);
        await connection.close();
      } while (isListed());
      await world.recovered();
    }

    start(): void {}
  }
  await new AmqpWorld({ seed: 5, only: LateHandshake }).run();
  expect(outcome).toBe(320);
});
