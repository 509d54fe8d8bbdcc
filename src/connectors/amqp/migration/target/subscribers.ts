import { realTime, type Clock } from '../../../../base/clock.ts';
import { inSlices } from '../../../../base/slices.ts';
import { ROUTE_KIND } from '../../../../core/queue-state.ts';
import type { RegistryView } from '../../../../core/registry/types.ts';
import { pause } from '../../../kit/delivery/pause.ts';
import {
  INTERNAL_SUBSCRIPTION_KIND,
  type StoredRoute,
  type InternalSubscriptionRecord,
} from '../../../kit/resources/route-records.ts';
import type { ConnectionContext } from '../../connection/context.ts';
import { tableToJson } from '../../mapping/json-headers.ts';
import { EVERY_MESSAGE } from '../../topology/binding-table.ts';
import { isDurable } from '../../topology/channel-settings.ts';
import type { Topology } from '../../topology/topology.ts';
import { isHashing, routingTypeOf, type Binding, type Queue } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { labelOf, type Answers, type Requests, type Subscriber } from '../steps.ts';
import { SHOVEL_KIND, type ShovelRecord } from '../../model/shovels.ts';

/**
 * Tells a following migration of the queues and MQTT subscriptions here. A new binding is confirmed only when the command has made it in RabbitMQ too,
 * so its subscriber misses nothing that is published there afterwards.
 */
export class Subscribers {
  readonly #topology: Topology;
  readonly #clock: Clock;
  readonly #registry: RegistryView;
  /** The poll that first reported each binding. The command has acted on it when it polls again. */
  readonly #reported = new WeakMap<Binding, number>();
  /** The bindings that wait, by the version that has them. */
  readonly #waiting = new Map<number, { readonly vhost: string; readonly done: AbortController }>();
  /** MQTT filters whose subscriptions may not be active yet, with the time until which they count anyway. */
  readonly #coming = new Map<string, number>();
  #polls = 0;
  #version = 0;
  #changed = new AbortController();
  /** By virtual host, because each can have its own command. */
  readonly #followedUntil = new Map<string, number>();

  constructor({ topology, clock, broker }: Pick<ConnectionContext, 'topology' | 'clock' | 'broker'>) {
    this.#registry = broker.registry;
    this.#topology = topology;
    this.#clock = realTime(clock);
    topology.watch({ onBound: (vhost, binding) => this.#onBound(vhost, binding) });
    const { bridgeQueue } = topology;
    if (bridgeQueue !== undefined)
      bridgeQueue.onSubscribing = (filters) => this.#onSubscribing(bridgeQueue.vhost, filters);
  }

  /** Waits a moment for a new binding, unless there is one after the version `mirrored`. */
  async poll({ mirrored, vhosts }: Requests['subscribers']): Promise<Answers['subscribers']> {
    this.#polls++;
    const own = new Set(vhosts);
    const isOwn = (vhost: string): boolean => own.has(vhost);
    for (const [version, { vhost, done }] of this.#waiting)
      if (isOwn(vhost) && version <= (mirrored ?? Infinity)) done.abort();
    for (const vhost of vhosts)
      if (mirrored === undefined) this.#followedUntil.delete(vhost);
      else this.#followedUntil.set(vhost, this.#clock.now() + 2 * MIGRATION_LIMITS.bindingMs);
    if (mirrored === this.#version) await pause(this.#clock, MIGRATION_LIMITS.retryMs, this.#changed.signal);
    const version = this.#version;
    const subscribers: Subscriber[] = this.#ofBridgeQueue().filter(({ vhost }) => isOwn(vhost));
    const routeNames = new Map(
      this.#registry.list<StoredRoute>(ROUTE_KIND).map(({ key, value }) => [value.id, key]),
    );
    const shovels = new Map(
      this.#registry
        .list<ShovelRecord>(SHOVEL_KIND)
        .map(({ value: { copyQueue, vhost, name } }) => [copyQueue, { vhost, name }]),
    );
    for (const vhost of this.#topology.vhosts.all.filter(({ name }) => isOwn(name)))
      await inSlices([...vhost.queues.values()], (queue) => {
        subscribers.push({ ...this.#ofQueue(vhost, queue, routeNames), shovel: shovels.get(queue.name) });
      });
    return { version, subscribers };
  }

  #ofQueue(vhost: Vhost, queue: Queue, routeNames: ReadonlyMap<string, string>): Subscriber {
    const { name } = queue;
    const place = { vhost: vhost.name, name };
    const internalSubscription = this.#registry.get<InternalSubscriptionRecord>(
      INTERNAL_SUBSCRIPTION_KIND,
      name,
    )?.value;
    const route = internalSubscription && routeNames.get(internalSubscription.route);
    for (const binding of vhost.bindingsTo({ kind: 'queue', name }))
      if (!this.#reported.has(binding)) this.#reported.set(binding, this.#polls);
    return {
      ...place,
      label: route === undefined ? labelOf(place) : `route '${route}'`,
      isTemporary: isTemporary(queue),
      bindings: bindingsOf(vhost, queue),
    };
  }

  /** All MQTT subscribers share one proxy queue, whose messages go to the bridge's queue. */
  #ofBridgeQueue(): Subscriber[] {
    const { bridgeQueue } = this.#topology;
    if (bridgeQueue === undefined) return [];
    for (const [filter, until] of this.#coming) if (until < this.#clock.now()) this.#coming.delete(filter);
    const bindings = bridgeQueue
      .bindings(this.#coming.keys())
      .map((one) => ({ ...one, arguments: {}, suitsTwin: true }));
    return [
      {
        vhost: bridgeQueue.vhost,
        name: bridgeQueue.queue.name,
        label: 'MQTT subscribers',
        // Sessions outlive their connections.
        isTemporary: false,
        bindings,
      },
    ];
  }

  async #onSubscribing(vhost: string, filters: readonly string[]): Promise<void> {
    const now = this.#clock.now();
    if (!this.#isFollowed(vhost)) return;
    for (const filter of filters) this.#coming.set(filter, now + 2 * MIGRATION_LIMITS.bindingMs);
    await this.#awaitProxy(vhost);
  }

  /** An application that moves repeats its bindings, and need not wait for those. */
  async #onBound(vhost: Vhost, binding: Binding): Promise<void> {
    if (!this.#isFollowed(vhost.name)) return;
    if ((this.#reported.get(vhost.findBinding(binding) ?? binding) ?? Infinity) < this.#polls) return;
    await this.#awaitProxy(vhost.name);
  }

  #isFollowed(vhost: string): boolean {
    return this.#clock.now() <= (this.#followedUntil.get(vhost) ?? -Infinity);
  }

  async #awaitProxy(vhost: string): Promise<void> {
    const version = ++this.#version;
    const done = new AbortController();
    this.#waiting.set(version, { vhost, done });
    this.#changed.abort();
    this.#changed = new AbortController();
    await pause(this.#clock, MIGRATION_LIMITS.bindingMs, done.signal);
    this.#waiting.delete(version);
  }
}

function isTemporary(queue: Queue): boolean {
  return queue.autoDelete || !isDurable(queue);
}

/** Libraries such as MassTransit put a fanout exchange before each queue. RabbitMQ may lack it, so its bindings count as the queue's. */
function bindingsOf(vhost: Vhost, queue: Queue): Subscriber['bindings'] {
  const own = [...vhost.bindingsTo({ kind: 'queue', name: queue.name })];
  const into = (name: string): Iterable<Binding> => vhost.bindingsTo({ kind: 'exchange', name });
  // Both sets grow during their loops.
  const all = new Set(own);
  for (const { source } of all) for (const earlier of into(source)) all.add(earlier);
  const suitable = new Set(own.filter((one) => suitsProxy(vhost, queue, one)));
  for (const { source } of suitable) {
    if (vhost.exchanges.get(source)?.type !== 'fanout') continue;
    for (const earlier of into(source)) if (suitsProxy(vhost, queue, earlier)) suitable.add(earlier);
  }
  return Array.from(all, (one) => ({
    exchange: one.source,
    key: one.routingKey,
    arguments: tableToJson(one.arguments),
    ...(one.destination.kind === 'exchange' && { toExchange: one.destination.name }),
    suitsTwin: suitable.has(one),
  }));
}

function suitsProxy(vhost: Vhost, queue: Queue, binding: Binding): boolean {
  const exchange = vhost.exchanges.get(binding.source);
  // A stream takes only copies that have an offset.
  if (exchange === undefined || queue.type === 'stream') return false;
  const type = routingTypeOf(exchange);
  if (isTemporary(queue)) return !isHashing(type) || binding.destination.kind === 'queue';
  // The proxy queue would take messages away from RabbitMQ's own queues.
  if (isHashing(type) || exchange.alternate !== undefined) return false;
  // No binding in RabbitMQ matches every key of a direct exchange.
  return type !== 'direct' || !binding.arguments.has(EVERY_MESSAGE);
}
