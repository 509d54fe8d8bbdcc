import { LinkedMap } from '../../../base/linked-map.ts';
import type { Log } from '../../../base/log.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { ON_CONTROLLER, type Placement } from '../../../core/ports/placement.ts';
import { MEMBERSHIP } from '../topology/sharing.ts';
import { CLUSTER_LIMITS } from './limits.ts';
import { NODE_CALLS } from './calls.ts';
import type { NodeList } from './node-list.ts';

interface MembershipParts {
  readonly nodes: NodeList;
  readonly broker: Broker;
  readonly placement: Placement;
  readonly log: Log;
}

/**
 * Lists the nodes that may have clients: the cluster's members, and those that were members a moment ago. A node that only moves to another
 * NATS server can lose its membership, and must keep its exclusive queues. Only the controller's leader writes the list.
 */
export class Membership {
  isLeading = false;
  readonly #parts: MembershipParts;
  /** Since when each listed node has been neither a member nor reachable. */
  readonly #silentSince = new Map<string, number>();
  /** The members that have said that they serve no more clients. */
  readonly #left = new Set<string>();
  readonly #everListed = new LinkedMap<string, true>();
  #writing: Promise<boolean> | undefined;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
  }

  /** Whether a listed node is still running. Rejects while a listed member does not answer. */
  async hasSurvivor(): Promise<boolean> {
    const { nodes } = this.#parts;
    if (nodes.isListed) return true;
    const members = nodes.peers.members();
    const answers = nodes.listed.map((node) => {
      const answer = NODE_CALLS.ask(nodes.peers, node, ['ping', null]);
      // A running node may have lost its lease while NATS elected leaders.
      return members.includes(node) ? answer : answer.catch(() => false);
    });
    return (await Promise.all(answers)).includes(true);
  }

  onLeave(node: string): void {
    this.#left.add(node);
    void this.update();
  }

  /** Never rejects. The next tick repeats what has failed. */
  async update(): Promise<void> {
    const { nodes } = this.#parts;
    const members = nodes.peers.members();
    const known = new Set([...nodes.listed, ...members]);
    for (const states of [this.#left, this.#silentSince])
      for (const node of states.keys()) if (!known.has(node)) states.delete(node);
    for (const node of nodes.listed) this.#everListed.set(node, true);
    this.#everListed.trim(CLUSTER_LIMITS.rememberedNodes);
    if (!this.isLeading) return;
    const joining = await this.#joining(members);
    const value = [...new Set([...nodes.listed, ...joining])].filter((node) => !this.#isGone(node, members));
    if (value.join() === nodes.listed.join()) return;
    if (this.#writing === undefined) {
      await (this.#writing = this.#write(value).finally(() => (this.#writing = undefined)));
      return;
    }
    // The write under way does not have this change. A node that waited for the next tick would forward its first clients for good.
    if (await this.#writing) await this.update();
  }

  /** Resolves with whether the list was stored. */
  async #write(value: readonly string[]): Promise<boolean> {
    const { broker, log } = this.#parts;
    try {
      await broker.change([{ do: 'put', ...MEMBERSHIP, value }]);
      return true;
    } catch (error) {
      log.debug('Failed to update the list of nodes that serve AMQP', { error });
      return false;
    }
  }

  /** A returning node catches up in one step. If it were listed again by then, it would not notice that it has lost its exclusive queues. */
  async #joining(members: readonly string[]): Promise<readonly string[]> {
    const { nodes } = this.#parts;
    const joining: string[] = [];
    const asked = members
      .filter((node) => !nodes.listed.includes(node) && !this.#left.has(node))
      .map(async (node) => {
        if (
          node === nodes.self ||
          this.#everListed.get(node) === undefined ||
          (await NODE_CALLS.ask(nodes.peers, node, ['ping', null])) !== true
        )
          joining.push(node);
      });
    await Promise.allSettled(asked);
    return joining;
  }

  /** Heartbeats stop for everyone while NATS elects leaders, so a node that still answers stays. */
  #isGone(node: string, members: readonly string[]): boolean {
    const { nodes, placement } = this.#parts;
    if (this.#left.has(node)) return true;
    if (members.includes(node) || !placement.isHere(ON_CONTROLLER)) {
      this.#silentSince.delete(node);
      return false;
    }
    const now = nodes.peers.monotonicMs();
    const since = this.#silentSince.getOrInsert(node, now);
    NODE_CALLS.ask(nodes.peers, node, ['ping', null]).then(
      () => this.#silentSince.delete(node),
      () => undefined,
    );
    return now - since >= CLUSTER_LIMITS.silenceMs;
  }
}
