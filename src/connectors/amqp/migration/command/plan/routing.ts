import { resourceKey } from '../../../topology/records.ts';
import type { Estate, EstateBinding, Resource } from '../../estate.ts';
import { keyOf, type QueueName } from '../../steps.ts';
import { isUnlimited } from '../own-queues.ts';

/** Where a message can go from an exchange. */
interface Reach {
  /** By `keyOf`. They need not exist. */
  readonly exchanges: ReadonlySet<string>;
  readonly queues: readonly Resource[];
}

/** A queue that is sure to get a message, and the bindings that lead there. */
export interface Path {
  readonly target: Resource;
  readonly bindings: readonly EstateBinding[];
}

/** Follows bindings, alternate exchanges and dead-letter exchanges. Only a direct exchange is asked for the key, so it may find too much. */
export class Routing {
  readonly #queues: ReadonlyMap<string, Resource>;
  readonly #exchanges: ReadonlyMap<string, Resource>;
  /** By exchange, and then by key. */
  readonly #bindings = new Map<string, Map<string, EstateBinding[]>>();
  readonly #reaches = new Map<string, Reach>();

  constructor({ queues, exchanges, bindings }: Estate) {
    this.#queues = new Map(queues.map((one) => [keyOf(one), one]));
    this.#exchanges = new Map(exchanges.map((one) => [keyOf(one), one]));
    for (const binding of bindings) {
      const source = resourceKey(binding.vhost, binding.source);
      const byKey = this.#bindings.get(source) ?? new Map<string, EstateBinding[]>();
      const list = byKey.get(binding.key) ?? [];
      list.push(binding);
      this.#bindings.set(source, byKey.set(binding.key, list));
    }
  }

  queue(name: QueueName): Resource | undefined {
    return this.#queues.get(keyOf(name));
  }

  /** The queues that an exchange routes to. */
  behind(exchange: QueueName): readonly Resource[] {
    return this.#reach(exchange, undefined).queues;
  }

  /** The queues whose dead letters pass an exchange. */
  deadLetteringTo(exchange: QueueName): readonly Resource[] {
    const key = keyOf(exchange);
    return [...this.#queues.values()].filter((one) => this.#deadLetterReach(one).exchanges.has(key));
  }

  /** The queues that get a queue's dead letters, and theirs in turn. */
  deadLetterTargets(queue: QueueName): readonly Resource[] {
    const start = this.queue(queue);
    // The set grows during the loop.
    const found = new Set(start === undefined ? [] : [start]);
    for (const one of found) for (const target of this.#deadLetterReach(one).queues) found.add(target);
    return [...found].slice(1);
  }

  /** The ways on which every dead letter of a queue stays in another one. RabbitMQ drops one that comes back to a queue without a rejection. */
  deadLetterPaths(queue: QueueName, settings = this.queue(queue)?.settings): readonly Path[] {
    const start = this.queue(queue);
    const { 'x-dead-letter-exchange': name, 'x-dead-letter-routing-key': key } = settings ?? {};
    if (start === undefined || typeof name !== 'string') return [];
    return this.#certainPaths({ vhost: queue.vhost, name }, typeof key === 'string' ? key : undefined).filter(
      ({ target }) =>
        target !== start && isUnlimited(target.settings) && !this.deadLetterTargets(target).includes(start),
    );
  }

  hasExchangeOfType(type: string): boolean {
    return [...this.#exchanges.values()].some(({ settings }) => settings['type'] === type);
  }

  /** Unlike `#reach`, it may find too little. Without a `key`, they get a message with any key. */
  #certainPaths({ vhost, name }: QueueName, key: string | undefined): readonly Path[] {
    const queues = new Map<string, Path['bindings']>(name === '' && key !== undefined ? [[key, []]] : []);
    // The map grows during the loop.
    const exchanges = new Map<string, Path['bindings']>([[name, []]]);
    for (const [source, before] of exchanges) {
      const type = this.#exchanges.get(resourceKey(vhost, source))?.settings['type'];
      for (const [bound, bindings] of this.#bindings.get(resourceKey(vhost, source)) ?? []) {
        const isMatch =
          type === 'topic' ? bound === '#' || bound === key : type === 'direct' && bound === key;
        if (type !== 'fanout' && !isMatch) continue;
        for (const binding of bindings)
          (binding.kind === 'queue' ? queues : exchanges).set(binding.destination, [...before, binding]);
      }
    }
    return [...queues].flatMap(([queue, bindings]) => {
      const target = this.#queues.get(resourceKey(vhost, queue));
      return target === undefined ? [] : { target, bindings };
    });
  }

  #deadLetterReach({ vhost, settings }: Resource): Reach {
    const { 'x-dead-letter-exchange': name, 'x-dead-letter-routing-key': key } = settings;
    if (typeof name !== 'string') return { exchanges: new Set(), queues: [] };
    const isDirect = name === '' || this.#isDirect({ vhost, name });
    return this.#reach({ vhost, name }, isDirect && typeof key === 'string' ? key : undefined);
  }

  #reach(start: QueueName, key: string | undefined): Reach {
    const { vhost } = start;
    const id = JSON.stringify([vhost, start.name, key]);
    const known = this.#reaches.get(id);
    if (known !== undefined) return known;
    const queues = new Set(start.name === '' && key !== undefined ? [key] : []);
    // This set grows during the loop too.
    const exchanges = new Set([start.name]);
    for (const name of exchanges) {
      const byKey = this.#bindings.get(resourceKey(vhost, name));
      const isKeyed = key !== undefined && this.#isDirect({ vhost, name });
      const bindings = isKeyed ? (byKey?.get(key) ?? []) : [...(byKey?.values() ?? [])].flat();
      for (const { kind, destination } of bindings) (kind === 'queue' ? queues : exchanges).add(destination);
      const alternate = this.#exchanges.get(resourceKey(vhost, name))?.settings['alternate-exchange'];
      if (typeof alternate === 'string') exchanges.add(alternate);
    }
    const reach = {
      exchanges: new Set(Array.from(exchanges, (name) => resourceKey(vhost, name))),
      queues: [...queues].flatMap((name) => this.#queues.get(resourceKey(vhost, name)) ?? []),
    };
    this.#reaches.set(id, reach);
    return reach;
  }

  #isDirect(exchange: QueueName): boolean {
    return this.#exchanges.get(keyOf(exchange))?.settings['type'] === 'direct';
  }
}
