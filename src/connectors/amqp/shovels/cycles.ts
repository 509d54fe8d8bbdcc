import type { Topology } from '../topology/topology.ts';
import { decodeProperties } from '../wire/properties.ts';
import type { ShovelPlan } from './plan.ts';
import { routeAfter } from './rewrite.ts';
import type { ShovelMessage } from './session.ts';
import type { ShovelUri } from './uri.ts';

export const CYCLE = "it leads back to the shovel's source, so messages would circle for ever";

type Routable = Omit<ShovelMessage, 'body'>;

/** Stands for every message of a shovel whose destination is a queue. */
export const ANY_MESSAGE: Routable = { exchange: '', routingKey: '', properties: Buffer.alloc(2) };

const byTopology = new WeakMap<Topology, Cycles>();

/**
 * Finds messages that the shovels of this broker would move in a circle. It does not know another broker's bindings, and takes two host
 * names for two brokers. A shovel with `src-delete-after` comes to an end, so it may be part of a circle.
 */
export class Cycles {
  readonly #topology: Topology;
  /** The shovels that are consuming, by the place of their source queue. */
  readonly #readers = new Map<string, Set<ShovelPlan>>();

  static of(topology: Topology): Cycles {
    return byTopology.getOrInsertComputed(topology, () => new Cycles(topology));
  }

  private constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Notes that a shovel consumes this queue, until the returned function is called. */
  add(plan: ShovelPlan, queue: string): () => void {
    if (plan.deleteAfter !== 'never') return () => undefined;
    const [uri] = plan.source.uris;
    const { exchange, key = '' } = plan.source;
    const place =
      uri.remote && exchange !== undefined ? placeOf(uri, exchange, key) : placeOf(uri, '', queue);
    const readers = this.#readers.getOrInsertComputed(place, () => new Set());
    readers.add(plan);
    return () => {
      if (readers.delete(plan) && readers.size === 0) this.#readers.delete(place);
    };
  }

  leadsBack(start: ShovelPlan, taken: Routable): boolean {
    // The map grows during the loop.
    const reached = new Map([[start, taken]]);
    for (const [plan, before] of reached) {
      const message = { ...before, ...routeAfter(plan, before) };
      for (const place of this.#placesReached(plan.destination.uris[0], message)) {
        for (const reader of this.#readers.get(place) ?? []) {
          if (reader === start) return true;
          reached.getOrInsert(reader, message);
        }
      }
    }
    return false;
  }

  #placesReached(uri: ShovelUri, { exchange, routingKey, properties }: Routable): readonly string[] {
    if (exchange === '') return [placeOf(uri, '', routingKey)];
    if (uri.remote !== undefined) return [routingKey, '#'].map((key) => placeOf(uri, exchange, key));
    const vhost = this.#topology.vhosts.known(uri.vhost);
    const found = vhost?.exchanges.get(exchange);
    const queues = found && vhost?.route(found, [routingKey], () => decodeProperties(properties));
    return queues?.map(({ name }) => placeOf(uri, '', name)) ?? [];
  }
}

/** A queue is the default exchange with the queue's name as the key. */
function placeOf({ remote, vhost }: ShovelUri, exchange: string, key: string): string {
  return JSON.stringify([remote?.host, remote?.port, vhost, exchange, key]);
}
