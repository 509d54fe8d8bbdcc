import { percentEncode } from '../../../base/percent.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { QueueChannelMapping } from '../mapping/queue-channel.ts';
import { AMQP_LIMITS } from '../config.ts';
import { ReplyError } from '../wire/reply.ts';
import { VHOST_KIND, type VhostRecord } from './records.ts';
import { recorded, type Sharing } from './sharing.ts';
import type { BridgeQueue, Queue } from '../model/types.ts';
import { Vhost, type VhostRules } from './vhost.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { InternalSubscriptions } from './internal-subscriptions.ts';
import type { Change } from '../../../core/registry/types.ts';
import { TRANSIENT_VHOSTS, vhostChange } from './transient.ts';

interface VhostParts extends VhostRules {
  /** The default of quorum queues; -1 means none. */
  readonly quorumDeliveryLimit: number;
  readonly bridgeQueue: BridgeQueue | undefined;
  readonly mapping: QueueChannelMapping;
  readonly sharing: Sharing;
  readonly internalSubscriptions: InternalSubscriptions | undefined;
}

/** The virtual hosts that this node knows, and their records. */
export class Vhosts {
  readonly #broker: Broker;
  readonly #parts: VhostParts;
  readonly #byName = new Map<string, Vhost>();
  readonly #watchers = new Set<(channel: ChannelName) => void>();

  constructor(broker: Broker, parts: VhostParts) {
    this.#broker = broker;
    this.#parts = parts;
  }

  known(name: string): Vhost | undefined {
    return this.#byName.get(name);
  }

  /** The virtual host that a record names. */
  recorded(name: string): Vhost {
    let vhost = this.#byName.get(name);
    if (vhost !== undefined) return vhost;
    this.#byName.set(name, (vhost = new Vhost(name, this.#parts.quorumDeliveryLimit, this.#parts)));
    vhost.onChanged = (changed) => {
      for (const seen of this.#watchers) seen(this.#parts.mapping.ruleChannel(name, changed));
    };
    if (this.#parts.bridgeQueue?.vhost === name) vhost.bridgeQueue = this.#parts.bridgeQueue;
    return vhost;
  }

  of(queue: Queue): Vhost | undefined {
    return this.all.find((one) => one.queues.get(queue.name) === queue);
  }

  /**
   * Returns the virtual host that a client connects to, and creates it on first use. Throws 402 or
   * 530 if it is refused.
   */
  open(name: string): Vhost {
    this.#parts.mapping.vhostSegment(name);
    if (!this.#byName.has(name) && this.#byName.size >= AMQP_LIMITS.vhosts) {
      throw new ReplyError(
        530,
        `vhost ${name} not found: limit of ${AMQP_LIMITS.vhosts} virtual hosts is reached`,
      );
    }
    if (this.#byName.has(name)) return this.recorded(name);
    this.#parts.mapping.noteNew(name);
    const vhost = this.recorded(name);
    // It exists at once, so its channels wait for `opening`. After a failure, the routes bind themselves.
    const subscriptions = (): readonly Change[] =>
      [...vhost.exchanges.values()].flatMap(
        (one) => this.#parts.internalSubscriptions?.changesFor(vhost, one) ?? [],
      );
    const opened = (): void => {
      vhost.opening = undefined;
      vhost.reportExchanges();
    };
    vhost.opening = this.#announce(vhost, subscriptions)?.then(opened, opened);
    if (vhost.opening === undefined) opened();
    return vhost;
  }

  /** Makes a virtual host known to all nodes. `plan` gives the changes that belong to a new one. */
  #announce(vhost: Vhost, plan: () => readonly Change[]): Promise<unknown> | undefined {
    const { sharing } = this.#parts;
    if (!sharing.isShared) {
      const changes = plan();
      return changes.length === 0 ? undefined : this.#broker.change(changes);
    }
    return sharing.repeat(() =>
      sharing.locks.run({ exclusive: [`v ${vhost.name}`] }, async () => {
        if (this.#broker.registry.get(TRANSIENT_VHOSTS, percentEncode(vhost.name)) === undefined)
          await this.#broker.change([vhostChange(vhost), ...plan()]);
      }),
    );
  }

  /** Tells the other nodes whether the firehose is on. */
  async shareTracing(vhost: Vhost): Promise<void> {
    if (this.#parts.sharing.isShared) await this.#broker.change([vhostChange(vhost)]);
  }

  /** See `Vhost.onChanged`. Returns the function that stops watching. */
  watch(seen: (channel: ChannelName) => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  get all(): readonly Vhost[] {
    return [...this.#byName.values()];
  }

  /** The stored metadata of a virtual host. */
  about(name: string): Omit<VhostRecord, 'name'> {
    return this.#broker.registry.get<VhostRecord>(VHOST_KIND, percentEncode(name))?.value ?? {};
  }

  /**
   * Stores a virtual host, so that it survives a restart even when empty. Metadata that `about`
   * omits is left unchanged.
   */
  async create(name: string, about: Omit<VhostRecord, 'name'> = {}): Promise<Vhost> {
    const vhost = this.open(name);
    if (vhost.opening !== undefined) await vhost.opening;
    const value: VhostRecord = { ...this.about(name), ...about, name };
    await this.#broker.change([{ do: 'put', kind: VHOST_KIND, key: percentEncode(name), value }]);
    return vhost;
  }

  async removeRecord(vhost: Vhost): Promise<void> {
    // The other nodes learn of the deletion from this record, which a virtual host may lack after a restart.
    await this.#announce(vhost, () => []);
    const removal = { do: 'remove', kind: VHOST_KIND, key: percentEncode(vhost.name) } as const;
    await this.#broker.change([removal, ...recorded(this.#parts.sharing, false, removal)]);
  }

  forget(vhost: Vhost): void {
    if (vhost.name !== '/' && this.#byName.get(vhost.name) === vhost) this.#byName.delete(vhost.name);
    vhost.reportExchanges();
  }
}
