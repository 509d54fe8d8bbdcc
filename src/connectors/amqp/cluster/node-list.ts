import type { Audience } from '../../../core/ports/services.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { PartitionedNode } from '../../kit/cluster-nodes.ts';
import { MEMBERSHIP } from '../topology/sharing.ts';
import { CLUSTER_LIMITS } from './limits.ts';

/** Reads the list of the nodes that serve AMQP. */
export class NodeList {
  readonly peers: PartitionedNode;
  readonly self: string;
  readonly #registry: RegistryView;

  constructor(peers: PartitionedNode, registry: RegistryView) {
    this.peers = peers;
    this.self = peers.self;
    this.#registry = registry;
  }

  /** The nodes that may have clients. See `Membership`. */
  get listed(): readonly string[] {
    return this.#registry.get<string[]>(MEMBERSHIP.kind, MEMBERSHIP.key)?.value ?? [];
  }

  get isListed(): boolean {
    return this.listed.includes(this.self);
  }

  /** For `askAll`: the listed nodes. It stops waiting after `optionalAnswerMs` if the answers so far `suffice`. */
  audience<Answer>(suffice?: (answers: readonly Answer[]) => boolean): Audience<Answer> {
    const { clock } = this.peers;
    return {
      nodes: this.listed,
      patience: suffice && { clock, ms: CLUSTER_LIMITS.optionalAnswerMs, suffice },
    };
  }
}
