import { percentEncode } from '../../../base/percent.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Change } from '../../../core/registry/types.ts';
import type { RemoteUses } from '../channel/cluster-ports.ts';
import { consumerCount, type Binding, type Queue } from '../model/types.ts';
import { exchangeLock, queueLock } from '../topology/lock-names.ts';
import { resourceKey, type QueueRecord } from '../topology/records.ts';
import { ON_ANOTHER_NODE } from '../topology/sharing.ts';
import type { Topology } from '../topology/topology.ts';
import {
  changeInParts,
  CONSUMED,
  consumedKey,
  consumedRecords,
  REDECLARED,
  TRANSIENT_QUEUES,
  type NodeRecord,
} from '../topology/transient.ts';
import type { Vhost } from '../topology/vhost.ts';
import { NODE_CALLS, type Use, type UsesQuestion } from './calls.ts';
import type { NodeList } from './node-list.ts';
import type { Retries } from './retries.ts';
import type { Answers } from '../../../core/ports/services.ts';

type Resource = Binding['destination'];

export interface QueueParts {
  readonly nodes: NodeList;
  readonly retries: Retries;
  readonly broker: Broker;
  readonly topology: Topology;
}

/** Finds out who uses a queue. Each node knows only its own consumers, so they are asked when an answer depends on them. */
export class QueueUses implements RemoteUses {
  readonly #parts: QueueParts;
  readonly #noting = new WeakSet<Queue>();

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  /** The nodes whose failure can end a queue: that of an exclusive queue's connection, or those of an auto-delete queue's consumers. */
  nodesOf(vhost: Vhost, { name, exclusiveTo }: Queue): readonly string[] {
    const { registry } = this.#parts.broker;
    if (exclusiveTo === undefined)
      return consumedRecords(registry, vhost.name, name).map(({ value }) => value.node);
    const owner = registry.get<QueueRecord>(TRANSIENT_QUEUES, resourceKey(vhost.name, name))?.value
      .exclusiveTo;
    return owner === undefined ? [] : [owner.node];
  }

  /** If the queue is exclusive to a connection on another node that has just closed or failed, it waits for the deletion. */
  async beforeDeclare(vhost: Vhost, queue: Queue): Promise<void> {
    const { broker } = this.#parts;
    const isForeign = queue.exclusiveTo === ON_ANOTHER_NODE;
    if (isForeign) await this.#awaitOwner(vhost, queue);
    await broker.pendingDeadLetters(queue.channel);
    // The queue's leader does not count a paused consumer, so all nodes are asked, but a silent one is awaited only if a consumer is missing.
    const missing = (broker.queueStats(queue.channel)?.consumers ?? Infinity) - queue.consumers;
    if (isForeign || queue.exclusiveTo === undefined)
      await this.#count(vhost, [queue], true, isForeign || queue.autoDelete ? Infinity : missing);
    else queue.consumersElsewhere = 0;
  }

  #awaitOwner(vhost: Vhost, queue: Queue): Promise<void> {
    const { nodes, retries } = this.#parts;
    const question = { vhost: vhost.name, names: [queue.name], waits: true };
    return retries.repeat(async () => {
      const [owner] = queue.alive ? this.nodesOf(vhost, queue) : [];
      if (owner !== undefined && (await NODE_CALLS.ask(nodes.peers, owner, ['uses', question])) === undefined)
        throw unanswered();
    });
  }

  /** A client reconnects long before its failed node is unlisted. A record then keeps the clean-up after that node away from the resource. */
  redeclare(vhost: Vhost, resource: Resource): Promise<void> | undefined {
    const { nodes, broker, topology } = this.#parts;
    const lock = (resource.kind === 'queue' ? queueLock : exchangeLock)(vhost, resource.name);
    const record = (node: string): Change => {
      const value: NodeRecord = { vhost: vhost.name, name: resource.name, node };
      return { do: 'put', kind: REDECLARED, key: `${percentEncode(lock)}/${node}`, value };
    };
    const queues = this.#foreignQueuesOf(vhost, resource);
    if (queues.length === 0) return undefined;
    return this.#count(vhost, queues, true, 1).then(async ({ answers }) => {
      const isSilent = (node: string): boolean => node !== nodes.self && !answers.has(node);
      const silentNodes = (): readonly string[] => {
        const left = this.#foreignQueuesOf(vhost, resource);
        if (left.some((queue) => consumerCount(queue) > 0)) return [];
        return [...new Set(left.flatMap((queue) => this.nodesOf(vhost, queue)))].filter(isSilent);
      };
      if (silentNodes().length === 0) return;
      await topology.sharing.locks.run({ exclusive: [], shared: [lock] }, () =>
        changeInParts(broker, silentNodes().map(record)),
      );
    });
  }

  /** The nodes that were silent when the resource with this lock was declared again. */
  redeclaredWithout(lock: string): readonly string[] {
    const records = this.#parts.broker.registry.scan<NodeRecord>(REDECLARED, '', `${percentEncode(lock)}/`);
    return Array.from(records, ({ value }) => value.node);
  }

  /** The queues with which a resource would be auto-deleted. Empty unless all of them depend on the clients of other nodes. */
  #foreignQueuesOf(vhost: Vhost, resource: Resource): readonly Queue[] {
    const isOther = (node: string): boolean => node !== this.#parts.nodes.self;
    const queues = new Set<Queue>();
    const exchanges = new Set<string>();
    const follow = ({ kind, name }: Resource): boolean => {
      if (kind === 'exchange') {
        exchanges.add(name);
        return vhost.exchanges.get(name)?.autoDelete === true;
      }
      const queue = vhost.queues.get(name);
      if (queue !== undefined) queues.add(queue);
      return queue?.consumers === 0 && this.nodesOf(vhost, queue).some(isOther);
    };
    if (!follow(resource)) return [];
    for (const name of exchanges)
      for (const { destination } of vhost.bindingsFrom(name)) if (!follow(destination)) return [];
    return [...queues];
  }

  /** Records the first consumer of a transient auto-delete queue, which must go even if this node fails. A durable one survives a crash. */
  noteConsumer(vhost: Vhost, queue: Queue): void {
    const { nodes, retries, broker, topology } = this.#parts;
    const { name, autoDelete, durable, exclusiveTo } = queue;
    if (!autoDelete || durable || exclusiveTo !== undefined || this.#noting.has(queue)) return;
    const key = consumedKey(vhost.name, name, nodes.self);
    const value: NodeRecord = { vhost: vhost.name, name, node: nodes.self };
    if (broker.registry.get(CONSUMED, key) !== undefined) return;
    this.#noting.add(queue);
    void retries.inBackground(() =>
      topology.sharing.locks.run({ exclusive: [], shared: [queueLock(vhost, name)] }, async (fence) => {
        if (queue.alive) await broker.change([{ do: 'put', kind: CONSUMED, key, value }, ...fence]);
        this.#noting.delete(queue);
      }),
    );
  }

  /** Fetches the other nodes' uses of queues whose locks the caller may hold. Resolves with whether every node has answered. */
  async recount(vhost: Vhost, queues: readonly Queue[]): Promise<boolean> {
    return (await this.#count(vhost, queues, false, Infinity)).unreachable === 0;
  }

  /** A slow node is not awaited once the others have reported `enough` consumers. */
  async #count(
    vhost: Vhost,
    queues: readonly Queue[],
    waits: boolean,
    enough: number,
  ): Promise<Answers<readonly Use[]>> {
    const question = { vhost: vhost.name, names: queues.map(({ name }) => name), waits };
    const consumersIn = (uses: readonly Use[]): number => uses.reduce((sum, [count]) => sum + count, 0);
    const { nodes } = this.#parts;
    const audience = nodes.audience<readonly Use[]>((some) => consumersIn(some.flat()) >= enough);
    const result = await NODE_CALLS.askAll(nodes.peers, ['uses', question], audience);
    for (const [i, queue] of queues.entries()) {
      const uses = Array.from(result.answers.values(), (all): Use => all[i] ?? [0, 0]);
      queue.consumersElsewhere = consumersIn(uses);
      queue.usedAt = Math.max(queue.usedAt, ...uses.map(([, usedAt]) => usedAt));
    }
    return result;
  }

  async answer({ vhost: vhostName, names, waits }: UsesQuestion): Promise<readonly Use[]> {
    const { topology } = this.#parts;
    const vhost = topology.vhosts.known(vhostName);
    if (vhost === undefined) return [];
    if (waits) await Promise.all(names.flatMap((name) => topology.settles(queueLock(vhost, name)) ?? []));
    return names.map((name) => {
      const { consumers = 0, usedAt = 0 } = vhost.queues.get(name) ?? {};
      return [consumers, usedAt];
    });
  }
}

export function unanswered(): BrokerError {
  return new BrokerError('unavailable', 'A node whose clients may use the queue does not answer. Try again');
}
