import { resourceKey } from '../../../topology/records.js';
import type { Estate, EstateBinding, Resource } from '../../estate.js';
import { keyOf, type QueueName } from '../../steps.js';
import { isUnlimited } from '../own-queues.js';

/** Where a message can go from an exchange. */
interface Reach {
  /** By `keyOf`. They need not exist. */
  readonly exchanges: ReadonlySet<string>;
  readonly queues: readonly Resource[];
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

  /** Whether every dead letter of a queue stays in another one. RabbitMQ drops one that comes back to a queue without a rejection. */
  keepsDeadLetters(queue: QueueName): boolean {
    const start = this.queue(queue);
    const { 'x-dead-letter-exchange': name, 'x-dead-letter-routing-key': key } = start?.settings ?? {};
    if (start === undefined || typeof name !== 'string') return false;
    return this.#certainTargets({ vhost: queue.vhost, name }, typeof key === 'string' ? key : undefined).some(
      (one) => one !== start && isUnlimited(one.settings) && !this.deadLetterTargets(one).includes(start),
    );
  }

  hasExchangeOfType(type: string): boolean {
    return [...this.#exchanges.values()].some(({ settings }) => settings['type'] === type);
  }

  /** Unlike `#reach`, it may find too little. Without a `key`, they get a message with any key. */
  #certainTargets({ vhost, name }: QueueName, key: string | undefined): readonly Resource[] {
    const queues = name === '' && key !== undefined ? [key] : [];
    // The set grows during the loop.
    const exchanges = new Set([name]);
    for (const source of exchanges) {
      const type = this.#exchanges.get(resourceKey(vhost, source))?.settings['type'];
      for (const [bound, bindings] of this.#bindings.get(resourceKey(vhost, source)) ?? []) {
        const isMatch =
          type === 'topic' ? bound === '#' || bound === key : type === 'direct' && bound === key;
        if (type !== 'fanout' && !isMatch) continue;
        for (const { kind, destination } of bindings)
          if (kind === 'queue') queues.push(destination);
          else exchanges.add(destination);
      }
    }
    return queues.flatMap((one) => this.#queues.get(resourceKey(vhost, one)) ?? []);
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
