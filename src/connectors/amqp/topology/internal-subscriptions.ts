import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import { attachInternalSubscriptions, untilSubscribed } from '../../kit/resources/attach-subscriptions.ts';
import { INTERNAL_SUBSCRIPTION_KIND } from '../../kit/resources/route-records.ts';
import type { QueueChannelMapping } from '../mapping/queue-channel.ts';
import { EMPTY_TABLE, type FieldTable } from '../wire/field-table.ts';
import { EVERY_MESSAGE } from './binding-table.ts';
import { creationOf } from './channel-settings.ts';
import { resourceKey, queueChange, bindingChange } from './records.ts';
import { recorded, type Sharing } from './sharing.ts';
import type { Binding, ExchangeDefinition, QueueDefinition } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

const SUBSCRIPTION_ARGUMENTS: FieldTable = new Map([[EVERY_MESSAGE, { tag: 't', value: true }]]);

interface TopologyParts {
  readonly mapping: QueueChannelMapping;
  readonly sharing: Sharing;
}

/** Gives each route whose source is a new exchange its internal subscription: a queue that is bound to receive every message. */
export class InternalSubscriptions {
  readonly #broker: Broker;
  readonly #topology: TopologyParts;
  readonly #ids: IdSource;

  constructor(broker: Broker, topology: TopologyParts, ids: IdSource) {
    this.#broker = broker;
    this.#topology = topology;
    this.#ids = ids;
  }

  /** The changes for an exchange that is stored in the registry. */
  changesFor(vhost: Vhost, exchange: ExchangeDefinition): readonly Change[] {
    return this.#plan(vhost, exchange).changes;
  }

  /** Stores the queues for a transient exchange. It appears with its bindings at that commit, because a route closes an internal subscription without a source. */
  attachTransient(vhost: Vhost, exchange: ExchangeDefinition): Promise<unknown> | undefined {
    const { changes, bindings } = this.#plan(vhost, exchange);
    if (changes.length === 0) return undefined;
    const unwatch = this.#broker.registry.watch(INTERNAL_SUBSCRIPTION_KIND, (key) => {
      if (key !== bindings[0]?.destination.name) return;
      unwatch();
      vhost.putExchange(exchange);
      for (const binding of bindings) vhost.putBinding(binding);
    });
    return this.#broker.change(changes).finally(unwatch);
  }

  untilSubscribed(vhost: Vhost, exchange: string, clock: Clock): Promise<void> {
    return untilSubscribed({ broker: this.#broker, clock }, this.#sourceOf(vhost, exchange));
  }

  #sourceOf(vhost: Vhost, name: string): Parameters<typeof attachInternalSubscriptions>[1] {
    return {
      kind: 'amqp-exchange',
      id: resourceKey(vhost.name, name),
      channel: this.#topology.mapping.ruleChannel(vhost.name, name),
      isShadowed: vhost.queues.has(name),
    };
  }

  #plan(
    vhost: Vhost,
    { name: source, durable }: ExchangeDefinition,
  ): { readonly changes: readonly Change[]; readonly bindings: readonly Binding[] } {
    const broker = this.#broker;
    const { sharing } = this.#topology;
    const bindings: Binding[] = [];
    const exchange = this.#sourceOf(vhost, source);
    const changes = attachInternalSubscriptions({ broker, ids: this.#ids }, exchange, (name) => {
      const channel = this.#topology.mapping.ruleChannel(vhost.name, name);
      const queue: QueueDefinition = {
        name,
        channel,
        durable: true,
        exclusiveTo: undefined,
        autoDelete: false,
        arguments: EMPTY_TABLE,
      };
      const binding: Binding = {
        source,
        destination: { kind: 'queue', name },
        routingKey: '#',
        arguments: SUBSCRIPTION_ARGUMENTS,
        durable,
      };
      const stored: Change[] = [
        ...creationOf(broker, vhost, queue, { ...vhost.resolve(queue), sharing }),
        queueChange(vhost.name, queue),
        ...recorded(sharing, durable, bindingChange(vhost.name, binding)),
      ];
      bindings.push(binding);
      return { queue: channel, changes: stored };
    });
    return { changes, bindings };
  }
}
