import { partitionsFor } from '../../src/cluster/partitions/counts.ts';
import { startNats } from '../cluster/nats-servers.ts';
import { startCluster, type Cluster, type Shape } from '../cluster/nodes.ts';
import { nats as singleNats } from './nats.ts';
import { polymq } from './polymq.ts';
import type { Contender } from './server.ts';

/** The nodes compile their code and grow their heaps on the cores that also run the load. */
const WARM_UP_SECONDS = 50;

function absent(): string | undefined {
  return singleNats.absent() ?? polymq.absent();
}

/** JetStream alone with three syncing replicas. */
export const natsCluster: Contender = {
  name: 'nats-r3',
  absent,
  isCluster: true,
  warmUpSeconds: WARM_UP_SECONDS,
  start: async () => {
    const nats = await startNats();
    const port = nats.ports[0] ?? 0;
    return {
      pid: nats.pids[0] ?? 0,
      ports: { amqp: port, 'native-grpc': port },
      cluster: { amqpPorts: [], pids: nats.pids },
      stop: () => nats.stop(),
    };
  },
};

/** Running clusters, with the number of contenders that use each. Two entry nodes are compared within one cluster. */
const running = new Map<string, { readonly cluster: Cluster; users: number }>();

/** `entry` is the node that clients connect to. */
function cluster(name: string, shape: Shape, entry: number): Contender {
  return {
    name,
    absent,
    isCluster: true,
    warmUpSeconds: WARM_UP_SECONDS,
    start: async (main) => {
      const key = JSON.stringify([shape, main]);
      const used = running.get(key) ?? { cluster: await startCluster({ ...shape, main }), users: 0 };
      running.set(key, used);
      used.users++;
      const stop = async (): Promise<void> => {
        if (--used.users > 0) return;
        running.delete(key);
        await used.cluster.stop();
      };
      const { nodes, nodePids, nats } = used.cluster;
      const all = { amqpPorts: used.cluster.ports('amqp'), pids: [...nodePids, ...nats.pids] };
      return { pid: nodes[0]!.child.pid, ports: nodes[entry]!.ports, cluster: all, stop };
    },
  };
}

const THREE_HOSTS: Shape = { leaders: 3, settings: { NATS_PARTITIONS: String(partitionsFor(3)) } };
const TWO_LEADERS: Shape = { leaders: 2, sharesServer: true };
const WITH_GATEWAY: Shape = { leaders: 1, gateways: 1, sharesServer: true };
const APART: Shape = { leaders: 1, gateways: 1 };

/** Three nodes, each with a NATS server of its own, and the partitions of `polymq cluster init`. */
export const threeHosts = cluster('polymq', THREE_HOSTS, 0);
/** The leader of the controller partition in a cluster of two nodes. */
export const clusterOwner = cluster('cluster-owner', TWO_LEADERS, 0);
/** The other node, which forwards its AMQP traffic to that leader. */
export const clusterOther = cluster('cluster-other', TWO_LEADERS, 1);
/** The node that leads all partitions, beside a gateway. */
export const soleOwner = cluster('cluster-owner', WITH_GATEWAY, 0);
export const gateway = cluster('cluster-gateway', WITH_GATEWAY, 1);
export const ownerApart = cluster('cluster-owner', APART, 0);
export const gatewayApart = cluster('cluster-gateway', APART, 1);
