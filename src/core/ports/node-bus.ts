import { BrokerError } from '../errors.ts';
import type { Release } from './releases.ts';

/** What a node announces of a service. */
export interface ServiceName {
  /** It must stay the same in every release, because nodes of two releases call each other during an upgrade. */
  readonly name: string;
  readonly since: Release;
}

/** The members of a cluster, and the transport of the bytes of a `NodeService`. Only such a service calls `request` and `serve`. */
export interface NodeBus {
  /** This node's id. */
  readonly self: string;
  /** The id for users to see. Undefined on a single node. */
  readonly label: string | undefined;
  /** The ids of the cluster's members, this node included. */
  members(): readonly string[];
  watchMembers(seen: () => void): () => void;
  /** Requests to one service of one node arrive in order, if at all. Rejects with the code `missing-service` if that node does not serve it. */
  request(node: string, service: ServiceName, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Throws `precondition`, with the nodes to upgrade, unless every member's version has the service. */
  requireOnAllNodes(service: ServiceName): void;
  /** Returns the function that stops serving. */
  serve(service: ServiceName, answer: (body: Uint8Array, from: string) => Promise<Uint8Array>): () => void;
}

const doNothing = (): void => undefined;

export const SINGLE_NODE: NodeBus = {
  self: 'local',
  label: undefined,
  members: () => ['local'],
  watchMembers: () => doNothing,
  request: (node) => Promise.reject(new BrokerError('not-found', `There is no node '${node}'.`)),
  requireOnAllNodes: doNothing,
  serve: () => doNothing,
};
