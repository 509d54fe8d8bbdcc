import { Closed, type Connection } from '../client.ts';
import type { Host } from '../host.ts';
import type { QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const TENANT = 'tenant';
const EXCHANGE = 'counted';
const COUNTED: QueueModel = { name: 'counted' };
const CLOSE_MS = 1_000;

/** An operator limits a virtual host, and asks any node for what the management API shows. Each must answer for the whole cluster. */
export class Management implements Workload {
  readonly #world: AmqpWorld;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    const world = this.#world;
    await world.clients.declare(connection, COUNTED.name);
    await connection.ask('exchange.declare', { exchange: EXCHANGE, type: 'fanout', durable: true });
    await connection.ask('queue.bind', { queue: COUNTED.name, exchange: EXCHANGE });
    await world.on(connection.host, ({ limits }) => limits.put('vhost', TENANT, { 'max-connections': 2 }));
  }

  /** Leaves reports on the other nodes, which a fault makes stale. */
  start(): void {
    const world = this.#world;
    const { clients, calls, random } = world;
    const visit = async (connection: Connection): Promise<void> => {
      await (await connection.channel()).during(world.nap(random.below(1_500)));
    };
    const run = async (): Promise<void> => {
      while (!world.isEnding) {
        await clients.attempt(visit, { vhost: TENANT, refusal: 530 });
        await calls.pause(50);
      }
    };
    calls.supervise(run());
    clients.drain({ model: COUNTED, prefetch: 10 });
  }

  async check(): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    await world.calls.pause(1_600);
    const [first, second, third] = world.serving as [Host, Host, Host];
    await this.#checkCounters();
    const isAdmitted = await clients.attempt(
      (one) =>
        clients.attempt((other) => this.#checkTenant([one, other], third), {
          host: second,
          vhost: TENANT,
          refusal: 530,
        }),
      { host: first, vhost: TENANT, refusal: 530 },
    );
    if (isAdmitted !== true)
      world.violate('definitions', 'a client is refused below the limit on connections');
  }

  async #checkCounters(): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    let published = 0;
    for (const host of world.serving) {
      await clients.insist(
        async (connection) => {
          await clients.publish(await clients.confirming(connection), {
            exchange: EXCHANGE,
            routes: [[COUNTED]],
          });
        },
        { host },
      );
      published++;
      for (const asked of world.serving) {
        const count = await world.on(asked, async ({ topology, remoteStats }) => {
          await remoteStats!.refresh();
          return topology.vhosts.known('/')?.exchanges.get(EXCHANGE)?.counts?.in;
        });
        if (count !== published)
          world.violate('definitions', `${asked.id} counts ${count ?? 0} publishes, not ${published}`);
      }
    }
  }

  /** Two clients are connected to other nodes than `host`. */
  async #checkTenant([one, other]: readonly [Connection, Connection], host: Host): Promise<boolean> {
    const world = this.#world;
    const { clients } = world;
    const violate = (text: string): void => world.violate('definitions', text);
    if (await clients.attempt(async () => true, { host, vhost: TENANT, refusal: 530 }))
      violate('a third client exceeds the limit on connections');
    await one.ask('queue.declare', { queue: 'shared' });
    if ((await clients.inspect(other, 'shared')) === 404)
      violate("a virtual host's queue is unknown on another node");
    const channel = await one.channel();
    await world.on(host, async ({ topology, remoteStats }) => {
      const listed = (await remoteStats!.clients(new URLSearchParams(), {})).filter(
        ({ vhost }) => vhost === TENANT,
      );
      if (listed.length !== 2) violate(`${host.id} lists ${listed.length} of two connections`);
      const vhost = topology.vhosts.known(TENANT);
      if (vhost === undefined) violate(`${host.id} does not know a virtual host that has clients`);
      else if (world.random.chance(0.5)) await topology.deleteVhost(vhost);
      else await Promise.all(listed.map((client) => client.close('closed by the operator')));
    });
    await channel.during(world.calls.pause(CLOSE_MS)).then(
      () => violate(`${one.name} stays open although the operator has closed it`),
      (error: unknown) => (error instanceof Closed ? undefined : world.fail(error)),
    );
    await clients.insist((connection) => connection.ask('queue.delete', { queue: 'shared' }), {
      vhost: TENANT,
      refusal: 530,
    });
    return true;
  }
}
