import { SystemIds } from '../../../../base/ids.ts';
import { canonicalJson } from '../estate.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { labelOf, type Subscriber, type SubscriberBinding } from '../steps.ts';
import type { Link } from './link.ts';
import type { Migration } from './migration.ts';
import {
  EXCLUSIVE,
  keepingPolicyName,
  OWN_PREFIX,
  ownQueueName,
  PROXY_PREFIX,
  removeLimits,
} from './own-queues.ts';
import { riskName, type RiskyFinding } from './plan/findings.ts';
import { QueueMove } from './queue-move.ts';
import type { SourceQueue } from './source-fields.ts';

/** The argument of a durable proxy queue that names its queue in Polymq. */
const TARGET = 'x-polymq-for';

type ProxyBinding = Pick<SubscriberBinding, 'exchange' | 'key' | 'arguments'>;

/**
 * Stands in RabbitMQ for one queue that exists only in Polymq. RabbitMQ confirms what it routes there, so the proxy queue lasts as
 * its subscriber does. That of a durable one outlives the command, and is deleted only when it is empty.
 */
export class ProxyQueue {
  readonly name: string;
  readonly subscriber: Subscriber;
  readonly move: QueueMove;
  readonly #migration: Migration;
  readonly #link: Link;
  /** `Link.breaks` when the queue was declared. RabbitMQ may have lost it or its bindings since. */
  #breaks: number | undefined;
  /** By `bindingId`. */
  readonly #bindings = new Map<string, ProxyBinding>();
  /** When to try again each binding whose exchange RabbitMQ lacks, and when to check the queue's limits again. */
  readonly #retryAt = new Map<string, number>();
  #checkAt = 0;
  /** Why RabbitMQ's policies can drop its messages, as of the last `protect`. */
  risk: RiskyFinding | undefined;

  /** The subscriber of a durable proxy queue that RabbitMQ lists. Undefined for any other queue. */
  static subscriberOf({
    vhost,
    name: own,
    arguments: { [TARGET]: name },
  }: SourceQueue): Subscriber | undefined {
    if (typeof name !== 'string' || own !== ownQueueName(PROXY_PREFIX, name)) return undefined;
    return { vhost, name, label: labelOf({ vhost, name }), isTemporary: false, bindings: [] };
  }

  constructor(migration: Migration, subscriber: Subscriber) {
    this.name = subscriber.isTemporary
      ? OWN_PREFIX + new SystemIds().uuid()
      : ownQueueName(PROXY_PREFIX, subscriber.name);
    this.subscriber = subscriber;
    this.move = new QueueMove(migration, subscriber, { queue: this.name, isAutoDelete: false });
    this.#migration = migration;
    this.#link = migration.linkTo(subscriber.vhost);
  }

  get isBound(): boolean {
    return this.#bindings.size > 0;
  }

  has(binding: ProxyBinding): boolean {
    return this.#breaks === this.#link.breaks && this.#bindings.has(bindingId(binding));
  }

  /** Declares the queue if necessary, and gives it exactly these bindings. */
  async bind(list: readonly ProxyBinding[]): Promise<void> {
    await this.#declare();
    const link = this.#link;
    const wanted = new Map(list.map((one) => [bindingId(one), one]));
    const now = this.#migration.clock.now();
    for (const [id, one] of wanted) {
      if (this.#bindings.has(id) || now < (this.#retryAt.get(id) ?? 0)) continue;
      const bound = await link.useIfFound((channel) =>
        channel.bindQueue(this.name, one.exchange, one.key, one.arguments),
      );
      if (bound === undefined) this.#retryAt.set(id, now + MIGRATION_LIMITS.patienceMs);
      else this.#bindings.set(id, one);
    }
    for (const [id, one] of this.#bindings) {
      if (wanted.has(id)) continue;
      await link.useIfFound((channel) =>
        channel.unbindQueue(this.name, one.exchange, one.key, one.arguments),
      );
      this.#bindings.delete(id);
    }
  }

  /** Takes a durable proxy queue out of the user's policies, and renews `risk`. It checks only now and then. */
  async protect(): Promise<void> {
    const { api, clock } = this.#migration;
    const { vhost, label, isTemporary } = this.subscriber;
    if (isTemporary || clock.now() < this.#checkAt) return;
    await this.#declare();
    const limits = await removeLimits(api, { vhost, name: this.name }).catch(() => undefined);
    this.#checkAt = clock.now() + MIGRATION_LIMITS[limits === undefined ? 'statisticsMs' : 'patienceMs'];
    const problem =
      limits === undefined ? 'may have limits' : `has the ${limits.join(' and ')} of an operator policy`;
    const text = `RabbitMQ's queue '${this.name}', which collects the messages for ${label}, ${problem}, so some can be missing`;
    const risk = { name: riskName('proxy', this.subscriber), queues: [] };
    this.risk = limits?.length === 0 ? undefined : { text, risk };
  }

  /** With `ifEmpty`, it rejects if the queue has messages. */
  async delete(ifEmpty: boolean): Promise<void> {
    const { vhost, isTemporary } = this.subscriber;
    await this.#link.useIfFound((channel) => channel.deleteQueue(this.name, { ifEmpty }));
    this.move.discard();
    if (!isTemporary) await this.#migration.api.setPolicy(vhost, keepingPolicyName(this.name), undefined);
  }

  async #declare(): Promise<void> {
    const { breaks } = this.#link;
    if (this.#breaks === breaks) return;
    const { vhost, name, isTemporary } = this.subscriber;
    const options = isTemporary ? EXCLUSIVE : { arguments: { 'x-queue-type': 'classic', [TARGET]: name } };
    await this.#link.use((channel) => channel.assertQueue(this.name, options));
    const kept = isTemporary ? [] : await this.#migration.api.bindings({ vhost, name: this.name });
    this.#bindings.clear();
    this.#retryAt.clear();
    for (const { source: exchange, routing_key: key, arguments: given } of kept) {
      const binding = { exchange, key, arguments: given };
      if (exchange !== '') this.#bindings.set(bindingId(binding), binding);
    }
    this.#breaks = breaks;
  }
}

/** Bindings that lead to a queue through different exchanges become the same binding of its proxy queue. */
function bindingId(binding: ProxyBinding): string {
  return canonicalJson([binding.exchange, binding.key, binding.arguments]);
}
