/* The cluster, and what happens to it while the calls are in flight. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type ClusterOptions } from '../../support/deployments/cluster.ts';
import type { BrokerNode } from '../../support/deployments/deployment.ts';
import { ENDING_LEASE_MS } from './trial.ts';

/** Well above the time for which a program is frozen. */
const NODE_LEASE_MS = 5_000;
/** For a program that has just been woken to read and handle what has arrived. */
const WORK_MS = 400;

/** Clients use the first node, which leads nothing. One of the other two leads the controller and the partition of all queues. */
export class FailoverCluster extends Cluster {
  constructor(servers: 1 | 3, options: ClusterOptions = {}) {
    const environment = {
      NATS_LEASE_MS: String(NODE_LEASE_MS),
      NATS_IN_ORDER: 'true',
      CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
      // Kafka's clients then stay with their node.
      CONNECTORS_KAFKA_ADVERTISED_HOST: '',
      ...options.environment,
    };
    super({ partitions: options.partitions ?? 2, servers, environment });
    const others = `--nats-url=${[...this.natsAddresses].reverse().join(',')}`;
    for (const node of this.nodes)
      node.command = [
        ...node.command,
        node === this.nodes[0] && options.partitions !== 1 ? '--nats-gateway' : others,
      ];
  }

  /** Starts what is not running. The first leader starts alone, so that it takes both partitions. */
  override async start(): Promise<void> {
    await this.store();
    const leader = this.nodes[1]!;
    leader.start();
    await this.until('the first leader', () => leader.get('/ready'));
    await super.start();
  }
}

/** It begins while `leader` is frozen, and the calls wait in its socket. */
export type Fault = (leader: BrokerNode, cluster: Cluster) => Promise<void>;

export const FAULTS = {
  async 'a hand-over'(leader) {
    const pid = leader.pid!;
    const ended = leader.end('SIGTERM');
    process.kill(pid, 'SIGCONT');
    await ended;
  },
  'a leader that crashes before it reads the call': (leader) => leader.end(),
  // NATS stores what the leader has written only when the leader is dead, and the rest is lost.
  async 'a leader that crashes while it stores the call'(leader, { servers }) {
    for (const server of servers) server.signal('SIGSTOP');
    leader.signal('SIGCONT');
    await sleep(WORK_MS);
    leader.signal('SIGSTOP');
    for (const server of servers) server.signal('SIGCONT');
    await sleep(WORK_MS);
    await leader.end();
  },
  // The leader's answers are lost with the server.
  async "a restart of the node's NATS server"(leader, { servers: [server] }) {
    server!.signal('SIGSTOP');
    leader.signal('SIGCONT');
    await sleep(WORK_MS);
    await server!.end();
    server!.start();
  },
} satisfies Record<string, Fault>;

/** The leader crashes, and the only node that could follow it is frozen until every lease has ended. */
export const outlastLeases: Fault = async (leader, { nodes }) => {
  const successor = nodes.slice(1).find((node) => node !== leader)!;
  successor.signal('SIGSTOP');
  await leader.end();
  await sleep(ENDING_LEASE_MS);
  successor.signal('SIGCONT');
};
