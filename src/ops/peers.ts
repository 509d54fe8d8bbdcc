import { BrokerError } from '../core/errors.js';

/** The other nodes of a cluster, for questions that every node answers from its own memory. Questions and answers travel as JSON. */
export interface Peers {
  /** This node's id. */
  readonly self: string;
  /** The id for users to see. Undefined on a single node. */
  readonly label: string | undefined;
  /** The ids of all nodes, this one included. */
  nodes(): readonly string[];
  /** Asks one node, and rejects with its error. */
  ask(node: string, service: string, question: unknown): Promise<unknown>;
  /** Answers the other nodes' questions to a service. */
  serve(service: string, answer: (question: unknown) => unknown): void;
  /** Never rejects. A node that fails or is too slow counts as unreachable. */
  askAll(service: string, question: unknown): Promise<PeerAnswers>;
}

export interface PeerAnswers {
  readonly answers: readonly unknown[];
  readonly unreachable: number;
}

/** For a single node. */
export const NO_PEERS: Peers = {
  self: 'local',
  label: undefined,
  nodes: () => ['local'],
  ask: (node) => Promise.reject(new BrokerError('not-found', `There is no node '${node}'.`)),
  serve: () => undefined,
  askAll: async () => ({ answers: [], unreachable: 0 }),
};
