import type { ClientFacts, ListedClient, Wants, Suffice } from '../model/clients.ts';
import { countsOf } from '../model/message-counts.ts';
import { resourceKey } from '../topology/records.ts';
import type { Topology } from '../topology/topology.ts';
import type { SessionServices } from '../channel/host.ts';
import { recount } from '../channel/remote-queue.ts';
import type { RemoteStats } from '../shovels/running.ts';
import { NODE_CALLS, type Counters, type NodeStats } from './calls.ts';
import type { NodeList } from './node-list.ts';

type Parts = Pick<SessionServices, 'broker' | 'topology'>;

/** Gives the management API the clients and the counters of the other nodes. */
export class ClusterStats implements RemoteStats {
  readonly #nodes: NodeList;
  readonly #parts: Parts;
  /** What each node has contributed to this node's counters. */
  readonly #merged = new WeakMap<Counters, Map<string, Counters>>();

  constructor(nodes: NodeList, parts: Parts) {
    this.#nodes = nodes;
    this.#parts = parts;
  }

  refresh(): Promise<unknown> {
    const { broker, topology } = this.#parts;
    const channels = topology.vhosts.all.flatMap(({ queues }) =>
      Array.from(queues.values(), (one) => one.channel),
    );
    return Promise.all([this.clients(new URLSearchParams(), {}), recount(broker, channels)]);
  }

  async clients(query: URLSearchParams, wants: Wants, suffice?: Suffice): Promise<readonly ListedClient[]> {
    const { answers } = await NODE_CALLS.askAll(
      this.#nodes.peers,
      ['figures', { query: query.toString(), wants }],
      this.#nodes.audience<NodeStats>(suffice && ((some) => suffice(some.flatMap((one) => one.clients)))),
    );
    const clients = [...answers].flatMap(([node, stats]) => {
      this.#merge(node, stats.counters);
      return stats.clients.map((facts) => ({
        ...facts,
        close: (reason: string) => NODE_CALLS.ask(this.#nodes.peers, node, ['close', [facts.id, reason]]),
      }));
    });
    this.#noteClients(clients);
    return clients;
  }

  #noteClients(clients: readonly ClientFacts[]): void {
    const { topology } = this.#parts;
    for (const vhost of topology.vhosts.all) {
      vhost.elsewhere = { connections: 0, channels: 0 };
      for (const queue of vhost.queues.values()) queue.consumersElsewhere = 0;
    }
    for (const client of clients) {
      const vhost = topology.vhosts.known(client.vhost);
      if (vhost === undefined) continue;
      vhost.elsewhere.connections++;
      vhost.elsewhere.channels += client.channelCount;
      for (const queue of client.consumers.flatMap((one) => vhost.queues.get(one.queue) ?? []))
        queue.consumersElsewhere = (queue.consumersElsewhere ?? 0) + 1;
    }
  }

  ownCounters(): NodeStats['counters'] {
    const all: Record<string, Counters> = {};
    for (const [name, totals] of countersIn(this.#parts.topology, {})) {
      const others = [...(this.#merged.get(totals)?.values() ?? [])];
      // Every node counts each deleted queue itself.
      const own = Object.entries(totals)
        .filter(([key]) => key !== 'queuesDeleted')
        .map(([key, total]) => [key, others.reduce((rest, one) => rest - (one[key] ?? 0), total)] as const)
        .filter(([, count]) => count > 0);
      if (own.length > 0) all[name] = Object.fromEntries(own);
    }
    return all;
  }

  #merge(node: string, reported: NodeStats['counters']): void {
    for (const [name, totals] of countersIn(this.#parts.topology, reported)) {
      const counts = reported[name];
      if (counts === undefined) continue;
      const byNode = this.#merged.get(totals) ?? new Map<string, Counters>();
      const known = byNode.get(node) ?? {};
      this.#merged.set(totals, byNode.set(node, known));
      for (const [key, count] of Object.entries(counts)) {
        const added = Math.max(count - (known[key] ?? 0), 0);
        known[key] = (known[key] ?? 0) + added;
        totals[key] = (totals[key] ?? 0) + added;
      }
    }
  }
}

/** Creates the counters that are `needed`, because a queue or an exchange gets them only when it is used. */
function* countersIn(
  topology: Topology,
  needed: NodeStats['counters'],
): Iterable<readonly [string, Counters]> {
  const entry = (name: string, counters: object): readonly [string, Counters] => [name, counters as Counters];
  for (const vhost of topology.vhosts.all) {
    const place = resourceKey(vhost.name, '');
    yield entry(`vhost ${place}`, vhost.counts);
    yield entry(`churn ${place}`, vhost.churn);
    yield entry(`exchange ${place}`, vhost.defaultExchangeCounts);
    for (const exchange of vhost.exchanges.values()) {
      const name = `exchange ${place}${exchange.name}`;
      if (exchange.counts !== undefined || name in needed)
        yield entry(name, (exchange.counts ??= { in: 0, out: 0 }));
    }
    for (const queue of vhost.queues.values()) {
      const name = `queue ${place}${queue.name}`;
      if (queue.counts !== undefined || name in needed) yield entry(name, countsOf(queue));
    }
  }
}
