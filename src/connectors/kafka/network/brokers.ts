import { createHash } from 'node:crypto';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { ClusterLayout, ClusterNodes, Endpoint } from '../../kit/cluster-nodes.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { KafkaConfig } from '../config.ts';
import { advertisedEndpoint } from './advertised.ts';
import { listenersOf } from './listeners.ts';

/** For each log, the nodes through which one client's share sessions fetch it. */
export type ServingNodes = ReadonlyMap<ChannelName, readonly string[]>;

interface KafkaBroker extends Endpoint {
  readonly nodeId: number;
}

/** The cluster as one client is told it. */
export interface ClusterView {
  readonly clusterId: string;
  readonly brokers: readonly KafkaBroker[];
  readonly controller: KafkaBroker;
  /** For a group id or a transactional id. Any other broker would forward its requests. */
  coordinatorOf(key: string): KafkaBroker;
  /** The id of the broker that the client should use for a partition. Any other would serve it too. */
  leaderOf(log: ChannelName): number;
}

/** The ids of a cluster's brokers have six digits. */
const FIRST_ID = 100_000;
const IDS = 900_000;

export class Brokers {
  readonly #config: KafkaConfig;
  readonly #nodes: ClusterNodes | undefined;

  constructor(config: KafkaConfig, nodes?: ClusterNodes) {
    this.#config = config;
    this.#nodes = nodes;
  }

  /** `serving` has the nodes that the client must go on using for a log, as long as they are listed. */
  viewOf(connection: Parameters<typeof advertisedEndpoint>[1], serving?: ServingNodes): ClusterView {
    const { nodeId, clusterId } = this.#config;
    const own = advertisedEndpoint(this.#config, connection);
    const listener = listenersOf(this.#config).find(({ name }) => name === connection.listener);
    // Without an advertised host, nobody knows how this client could reach the other nodes.
    if (this.#nodes !== undefined && listener !== undefined && listener.advertisedHost !== '')
      return { clusterId, ...viewOfCluster(this.#nodes.layoutOf(listener.name), own, serving) };
    const self = { nodeId, ...own };
    return {
      clusterId,
      brokers: [self],
      controller: self,
      coordinatorOf: () => self,
      leaderOf: () => nodeId,
    };
  }

  /** Clients join the lists of all brokers, so each lists only the groups and transactions that it coordinates. A node that is no broker lists all. */
  listFilterOf(connection: Parameters<typeof advertisedEndpoint>[1]): (key: string) => boolean {
    const view = this.viewOf(connection);
    const own = addressOf(advertisedEndpoint(this.#config, connection));
    const self = view.brokers.find((broker) => addressOf(broker) === own);
    return (key) => self === undefined || view.coordinatorOf(key).nodeId === self.nodeId;
  }
}

/** Each address is one broker, so nodes behind a load balancer look like one. `own` is listed if no node is, as when the last one stops. */
function viewOfCluster(
  layout: ClusterLayout,
  own: Endpoint,
  serving: ServingNodes | undefined,
): Omit<ClusterView, 'clusterId'> {
  const byAddress = brokersAt(layout.endpoints.size > 0 ? [...layout.endpoints.values()] : [own]);
  const brokers = [...byAddress.values()].sort((a, b) => a.nodeId - b.nodeId);
  const byNode = new Map<string | undefined, KafkaBroker | undefined>();
  for (const [node, endpoint] of layout.endpoints) byNode.set(node, byAddress.get(addressOf(endpoint)));
  // A leader that clients cannot reach, or none, has a substitute that forwards. All nodes choose the same one.
  const substituteFor = (name: string): KafkaBroker =>
    brokers[brokers.length > 1 ? hashOf(name) % brokers.length : 0] as KafkaBroker;
  // Clients with one name may use several nodes for a log. They are all told the same one, and the leader if possible.
  const nodeFor = (log: ChannelName): string | undefined => {
    const leader = layout.leaderOf({ log });
    const used = serving?.get(log)?.filter((node) => byNode.has(node)) ?? [];
    return used.length === 0 || used.some((node) => node === leader) ? leader : used.toSorted()[0];
  };
  return {
    brokers,
    controller: byNode.get(layout.leaderOf(ON_CONTROLLER)) ?? substituteFor(''),
    coordinatorOf: (key) => byNode.get(layout.leaderOf({ key })) ?? substituteFor(key),
    leaderOf: (log) => (byNode.get(nodeFor(log)) ?? substituteFor(log)).nodeId,
  };
}

/** An id comes from the address, because a node has nothing else that survives its restart. If two collide, the later address moves up. */
function brokersAt(endpoints: readonly Endpoint[]): ReadonlyMap<string, KafkaBroker> {
  const distinct = new Map(endpoints.map((endpoint) => [addressOf(endpoint), endpoint]));
  const taken = new Set<number>();
  const brokers = new Map<string, KafkaBroker>();
  for (const [address, { host, port }] of [...distinct].sort(([a], [b]) => (a < b ? -1 : 1))) {
    let nodeId = FIRST_ID + (hashOf(address) % IDS);
    while (taken.has(nodeId)) nodeId++;
    taken.add(nodeId);
    brokers.set(address, { nodeId, host, port });
  }
  return brokers;
}

function addressOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}

function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE();
}
