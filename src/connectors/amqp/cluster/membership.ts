import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import { isFinalized } from '../../../core/ports/store-features.js';
import { isDurable } from '../topology/channel-settings.js';
import type { Locks } from '../topology/name-locks.js';
import { consumerCount, type Queue } from '../model/types.js';
import type { Vhost } from '../topology/vhost.js';
import { CLUSTER_LIMITS } from './limits.js';
import { WHOLE_TOPOLOGY } from './locks.js';
import type { Nodes, Call } from './nodes.js';
import { MEMBERSHIP } from '../topology/sharing.js';
import type { QueueDeletions } from './queue-deletions.js';
import type { QueueUses } from './queue-uses.js';
import {
  changeInParts,
  CONSUMED,
  dropTransient,
  inParts,
  publishTransient,
  type ConsumedRecord,
  restoreChannels,
} from '../topology/transient.js';
import { forgetIfUnrecorded } from './vhosts.js';

/** Runs on the controller's leader. It writes the transient definitions to the registry, lists the nodes that serve clients, and cleans up after those that have left. */
export class Membership {
  readonly #nodes: Nodes;
  readonly #locks: Locks;
  readonly #uses: QueueUses;
  readonly #deletions: QueueDeletions;
  /** The answer says whether the node is listed. */
  readonly #ping: Call<null, boolean>;
  readonly #leave: Call<null, null>;
  /** Since when each listed node has been neither a member nor reachable. */
  readonly #silentSince = new Map<string, number>();
  /** The members that have said that they serve no more clients. */
  readonly #left = new Set<string>();
  #updating: Promise<void> | undefined;
  #isLeading = false;
  #isSweepDue = true;
  #isSweeping = false;

  constructor(nodes: Nodes, locks: Locks, uses: QueueUses, deletions: QueueDeletions) {
    this.#nodes = nodes;
    this.#locks = locks;
    this.#uses = uses;
    this.#deletions = deletions;
    this.#ping = nodes.define('ping', () => this.isListed);
    this.#leave = nodes.define('leave', (_: null, from) => {
      this.#left.add(from);
      void this.update();
      return null;
    });
  }

  get isListed(): boolean {
    return this.#nodes.listed?.includes(this.#nodes.self) === true;
  }

  /** Drops the transient definitions if no node is left that has served them, which is a restart of the whole broker. */
  async takeOver(): Promise<void> {
    const { context } = this.#nodes;
    if (!this.isListed && !(await this.#nodes.retryOnFailover(() => this.#hasSurvivor()).catch(() => true))) {
      await dropTransient(ownBrokerOf(context));
      for (const vhost of context.topology.vhosts.all) forgetIfUnrecorded(context, vhost);
      // Sharing begins now, so that the configuration's queues are spread too. No node is listed until they exist.
      if (isFinalized(context.broker.registry)) await this.#share([]);
    } else await restoreChannels(ownBrokerOf(context), context.topology.vhosts, context.topology.sharing);
  }

  /** Rejects while a listed member does not answer. */
  async #hasSurvivor(): Promise<boolean> {
    const { peers, listed = [] } = this.#nodes;
    const members = peers.members().filter((node) => listed.includes(node));
    return (await Promise.all(members.map((node) => this.#ping.one(node, null)))).includes(true);
  }

  async lead(): Promise<void> {
    this.#isLeading = true;
    const updated = this.update();
    if (!this.isListed) await updated;
  }

  /** Tells the others that this node is stopping, so that they need not wait until it has been silent for long enough. */
  leave(): void {
    if (this.isListed) void this.#leave.all(null);
  }

  /** Never rejects. The next tick repeats what has failed. */
  async update(): Promise<void> {
    const { context, isStopped, peers, listed } = this.#nodes;
    for (const node of this.#left)
      if (listed?.includes(node) !== true && !peers.members().includes(node)) this.#left.delete(node);
    if (!this.#isLeading || isStopped || !isFinalized(context.broker.registry)) return;
    await (this.#updating ??= this.#update()
      .catch((error: unknown) =>
        context.log.debug('Failed to update the list of nodes that serve AMQP', { error }),
      )
      .finally(() => (this.#updating = undefined)));
  }

  #share(listed: readonly string[]): Promise<void> {
    const { context, self } = this.#nodes;
    return this.#locks.run({ exclusive: [WHOLE_TOPOLOGY] }, async () => {
      // The lock is kept until it succeeds, because a deletion in between would leave its record behind.
      await this.#nodes.retryOnFailover(
        () => publishTransient(ownBrokerOf(context), context.topology.vhosts, self),
        Infinity,
      );
      await this.#nodes.retryOnFailover(() => this.#write(listed), Infinity);
    });
  }

  #write(value: readonly string[]): Promise<unknown> {
    return ownBrokerOf(this.#nodes.context).change([{ do: 'put', ...MEMBERSHIP, value }]);
  }

  async #update(): Promise<void> {
    const { peers, listed } = this.#nodes;
    const members = peers.members();
    if (listed === undefined) return this.#share(members);
    const wanted = [...new Set([...listed, ...members])].filter((node) => !this.#isGone(node, members));
    if (listed.some((node) => !wanted.includes(node))) {
      this.#isSweepDue = true;
      // A departed node's last-use times are lost, so the idle times start again.
      this.#nodes.context.topology.lead();
    }
    if (wanted.join() !== listed.join()) await this.#write(wanted);
    for (const node of this.#silentSince.keys()) if (!wanted.includes(node)) this.#silentSince.delete(node);
    if (!this.#isSweepDue || this.#isSweeping) return;
    this.#isSweepDue = false;
    this.#isSweeping = true;
    this.#nodes.inBackground(() => this.#sweep().finally(() => (this.#isSweeping = false)));
  }

  /** Heartbeats stop for everyone while NATS elects leaders, so a node that still answers stays. */
  #isGone(node: string, members: readonly string[]): boolean {
    if (this.#left.has(node)) return true;
    if (members.includes(node) || !this.#nodes.placement.isHere(ON_CONTROLLER)) {
      this.#silentSince.delete(node);
      return false;
    }
    const since = this.#silentSince.get(node) ?? performance.now();
    this.#silentSince.set(node, since);
    this.#ping.one(node, null).then(
      () => this.#silentSince.delete(node),
      () => undefined,
    );
    return performance.now() - since >= CLUSTER_LIMITS.silenceMs;
  }

  async #sweep(): Promise<void> {
    const { context } = this.#nodes;
    const { registry } = context.broker;
    const consumed = registry
      .list<ConsumedRecord>(CONSUMED)
      .filter(({ value }) => this.#isUnlisted(value.node));
    const abandoned = new Set(
      consumed.map(({ value }) => context.topology.vhosts.known(value.vhost)?.queues.get(value.name)),
    );
    for (const vhost of context.topology.vhosts.all) {
      const isOrphan = (queue: Queue): boolean => !isDurable(queue) && this.#isOrphan(vhost, queue);
      const where = (queue: Queue): boolean =>
        isOrphan(queue) ||
        (abandoned.has(queue) && consumerCount(queue) === 0 && !context.topology.hasRoute(queue));
      const found = [...vhost.queues.values()].filter((queue) => isOrphan(queue) || abandoned.has(queue));
      for (const names of inParts(found.map(({ name }) => name)))
        await this.#deletions.deleteWhere(vhost, names, where);
    }
    const stale = consumed.filter(
      ({ key, value }) => this.#isUnlisted(value.node) && registry.get(CONSUMED, key) !== undefined,
    );
    await changeInParts(
      ownBrokerOf(context),
      stale.map(({ kind, key }) => ({ do: 'remove', kind, key })),
    );
  }

  #isOrphan(vhost: Vhost, queue: Queue): boolean {
    const owner = this.#uses.ownerOf(vhost, queue);
    return owner !== undefined && this.#isUnlisted(owner);
  }

  #isUnlisted(node: string): boolean {
    return this.#nodes.listed?.includes(node) === false;
  }
}
