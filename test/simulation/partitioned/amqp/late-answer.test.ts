import { expect, it, vi } from 'vitest';
import type { Connection } from './client.ts';
import type { Workload } from './workloads/index.ts';
import { AmqpWorld } from './world.ts';

it('keeps no binding that another node has deleted before the answer to its creation arrives', async () => {
  const queue = 'short-lived';
  const route = { exchange: 'amq.direct', routingKey: queue };
  let outcome: unknown;
  class LateAnswer implements Workload {
    readonly #world: AmqpWorld;

    constructor(world: AmqpWorld) {
      this.#world = world;
    }

    async setUp(connection: Connection): Promise<void> {
      const world = this.#world;
      const { clients } = world;
      const { access } = connection.host.member.node;
      await clients.declare(connection, queue);
      const change = access.change.bind(access);
      const spy = vi.spyOn(access, 'change').mockImplementation(async (changes) => {
        const answer = await change(changes);
        const put = changes.find((one) => one.do === 'put' && one.kind === 'amqp.binding');
        // The locks of a frozen node end, so another node can remove the binding.
        if (put?.do === 'put') await change([{ do: 'remove', kind: put.kind, key: put.key }]);
        return answer;
      });
      await connection.ask('queue.bind', { queue, ...route });
      spy.mockRestore();
      ({ outcome } = await clients.publish(await clients.confirming(connection), { ...route, routes: [] }));
      await connection.ask('queue.delete', { queue });
    }

    start(): void {}
  }
  await new AmqpWorld({ seed: 5, only: LateAnswer }).run();
  expect(outcome).toBe('returned');
});
