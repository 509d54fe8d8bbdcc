import type { Socket } from 'node:net';
import type { ChannelName } from '../../../core/channel-name.js';
import type { KafkaConfig } from '../config.js';
import { advertisedEndpoint, type Endpoint } from './advertised.js';

export interface KafkaBroker extends Endpoint {
  readonly nodeId: number;
}

/** The cluster as one client is told it. */
export interface ClusterView {
  readonly clusterId: string;
  readonly brokers: readonly KafkaBroker[];
  /** The controller, and the coordinator of all groups and transactions. */
  readonly controller: KafkaBroker;
  /** The id of the broker that the client should use for a partition. Any other would serve it too. */
  leaderOf(log: ChannelName): number;
}

export class Brokers {
  readonly #config: KafkaConfig;

  constructor(config: KafkaConfig) {
    this.#config = config;
  }

  viewOf(connection: { readonly listener: string; readonly socket: Socket }): ClusterView {
    const { nodeId, clusterId } = this.#config;
    const self = { nodeId, ...advertisedEndpoint(this.#config, connection) };
    return { clusterId, brokers: [self], controller: self, leaderOf: () => self.nodeId };
  }
}
