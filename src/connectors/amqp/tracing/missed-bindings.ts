import type { ChannelName } from '../../../core/channel-name.ts';
import type { MissedRoute, MissedRoutes } from '../../../core/ports/observer.ts';
import { channelOf, type QueueChannelMapping } from '../mapping/queue-channel.ts';
import { type PublishProperties, keysOf } from '../mapping/publish-properties.ts';
import { headersMiss, keyComparer, type Miss } from '../topology/binding-misses.ts';
import type { BindingList } from '../topology/binding-table.ts';
import { isHashing, routingTypeOf, type Binding, type Exchange, type Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { EMPTY_TABLE, type FieldTable } from '../wire/field-table.ts';
import { decodeProperties } from '../wire/properties.ts';

/** How many bindings the trace of one publish names. The rest are counted. */
const NAMED_MAX = 5;
/** How many bindings of one publish are compared to find the closest. */
const COMPARED_MAX = 10_000;
/** What an object counts as in the trace's memory, and each item of a list. */
const OBJECT_BYTES = 256;
const ITEM_BYTES = 8;

/** The lists that some event's memory already counts. */
const COUNTED = new WeakSet<BindingList>();

/** The way through one exchange alone, which its publishes share, so that each keeps little alive. */
const ALONE = new WeakMap<BindingList, readonly Passed[]>();

/** An exchange that a message went through, with the bindings that it had then. */
interface Passed {
  readonly exchange: Exchange;
  readonly list: BindingList;
}

interface Routed {
  readonly publish: PublishMethod;
  readonly read: PublishProperties;
  readonly queues: readonly Queue[];
}

interface Place {
  readonly vhost: Vhost;
  readonly topology: { readonly mapping: QueueChannelMapping };
}

/** Undefined if no binding can have been missed. Its cost does not depend on the number of bindings. Returns `previous` if it fits this publish too. */
export function missedBindings(
  place: Place,
  routed: Routed,
  previous: MissedRoutes | undefined,
): MissedRoutes | undefined {
  const { vhost } = place;
  const { publish, read, queues } = routed;
  const exchange = vhost.exchanges.get(publish.args.exchange);
  if (exchange === undefined) return undefined;
  const list = vhost.bindingList(exchange.name);
  const bridgeQueues = vhost.bridgeQueue !== undefined && queues.includes(vhost.bridgeQueue.queue) ? 1 : 0;
  let passed = ALONE.get(list);
  if (list.leadsToExchange || exchange.alternate !== undefined)
    passed = vhost
      .exchangesVisited(exchange, keysOf(publish, read), () => decodeProperties(read.bytes))
      .map((one) => ({ exchange: one, list: vhost.bindingList(one.name) }));
  else if (list.bindings.length <= queues.length - bridgeQueues) return undefined;
  else if (passed?.[0]?.exchange !== exchange) ALONE.set(list, (passed = [{ exchange, list }]));
  if (previous instanceof MissedBindings && previous.fits(passed, routed)) return previous;
  return new MissedBindings(place.topology.mapping, vhost.name, passed, routed);
}

/** The bindings that did not take one publish. They are compared with it only when somebody reads the trace. */
class MissedBindings implements MissedRoutes {
  readonly #mapping: QueueChannelMapping;
  readonly #vhost: string;
  readonly #passed: readonly Passed[];
  readonly #queues: readonly Queue[];
  /** Kept only for a headers exchange. */
  readonly #properties: Uint8Array | undefined;
  #isCounted = false;

  constructor(mapping: QueueChannelMapping, vhost: string, passed: readonly Passed[], routed: Routed) {
    this.#mapping = mapping;
    this.#vhost = vhost;
    this.#passed = passed;
    this.#queues = routed.queues;
    if (passed.some(({ exchange }) => routingTypeOf(exchange) === 'headers'))
      this.#properties = routed.read.bytes;
  }

  /** Whether a publish went the same way, whatever its key. */
  fits(passed: readonly Passed[], { read, queues }: Routed): boolean {
    return (
      passed === this.#passed &&
      (this.#properties === undefined || this.#properties === read.bytes) &&
      queues.length === this.#queues.length &&
      queues.every((queue, i) => queue === this.#queues[i])
    );
  }

  get size(): number {
    return this.#passed.reduce((total, { list }) => total + list.bindings.length, 0);
  }

  retain(): number {
    if (this.#isCounted) return 0;
    this.#isCounted = true;
    let bytes = OBJECT_BYTES + (this.#properties?.length ?? 0) + this.#queues.length * ITEM_BYTES;
    for (const { list } of this.#passed) {
      bytes += ITEM_BYTES * 4;
      if (COUNTED.has(list)) continue;
      COUNTED.add(list);
      bytes += OBJECT_BYTES + list.bindings.length * ITEM_BYTES;
    }
    return bytes;
  }

  read(routingKey: string, isTarget?: (target: ChannelName) => boolean): readonly MissedRoute[] {
    const reached = {
      queue: new Set(this.#queues.map(({ name }) => name)),
      exchange: new Set(this.#passed.map(({ exchange }) => exchange.name)),
    };
    const targetOf = ({ destination }: Binding): ChannelName =>
      channelOf(this.#mapping, this.#vhost, destination.name);
    const compareKey = keyComparer(routingKey);
    const headers = this.#headers();
    const compared: { readonly binding: Binding; readonly miss: Miss }[] = [];
    let count = 0;
    for (const { exchange, list } of this.#passed) {
      const type = routingTypeOf(exchange);
      // A fanout exchange misses no binding, and a hash exchange is meant to choose only one.
      if (type === 'fanout' || isHashing(type)) continue;
      for (const binding of list.bindings) {
        const { kind, name } = binding.destination;
        if (reached[kind].has(name) || isTarget?.(targetOf(binding)) === false) continue;
        if (++count > COMPARED_MAX) continue;
        compared.push({
          binding,
          miss: type === 'headers' ? headersMiss(binding, headers) : compareKey(binding, type),
        });
      }
    }
    const named = compared
      .sort((a, b) => a.miss.distance - b.miss.distance)
      .slice(0, NAMED_MAX)
      .map(({ binding, miss }) => ({
        ...(binding.source !== this.#passed[0]?.exchange.name && {
          source: channelOf(this.#mapping, this.#vhost, binding.source),
          mentions: [binding.source],
        }),
        target: targetOf(binding),
        reason: this.#reason(binding, miss),
      }));
    const rest = count - named.length;
    if (rest === 0 || isTarget !== undefined) return named;
    return [...named, { reason: `${rest} more ${rest === 1 ? 'binding' : 'bindings'} did not match` }];
  }

  #reason({ source, destination }: Binding, miss: Miss): string {
    const binding = destination.kind === 'exchange' ? 'the exchange-to-exchange binding' : 'the binding';
    const where = source === this.#passed[0]?.exchange.name ? '' : `in exchange '${source}', `;
    return `${where}${binding} ${miss.explain()}`;
  }

  #headers(): FieldTable {
    try {
      return (this.#properties && decodeProperties(this.#properties).headers) ?? EMPTY_TABLE;
    } catch {
      // An exchange without bindings routes a message without reading its headers, so they may be malformed.
      return EMPTY_TABLE;
    }
  }
}
