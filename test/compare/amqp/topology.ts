/*
 * The resources of a random script. Each work queue `@qN` has a dead-letter queue `@dN` of its own, to which nobody publishes, because
 * messages from several sources would reach a shared one in any order.
 */
import type { Random } from '../../support/harness/random.ts';
import { SHORT_TTL_MS, type Step, type StepOf, type Table } from './steps.ts';

/** Longer than any script. RabbitMQ checks the consumer timeout once a minute, and counting a queue renews its `x-expires`. */
const LONG_MS = 3_600_000;
const BINDING_KEYS = ['a', 'b', 'a.b', 'a.*', '#', '*.b', 'a.#', '#.b.#', ''];
export const ROUTING_KEYS = ['a', 'b', 'a.b', 'a.b.c', 'b.b', ''];

export class Draws {
  readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)]!;
  }

  maybe<const T>(probability: number, value: T): T | undefined {
    return this.random.chance(probability) ? value : undefined;
  }

  several<T>(least: number, most: number, make: () => T): T[] {
    return Array.from({ length: least + this.random.below(most - least + 1) }, make);
  }

  /** Between 1 and `most` items, and often just one. */
  some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.random.chance(0.4) ? 1 : 1 + this.random.below(most) }, make);
  }
}

function defined(table: Record<string, Table[string] | undefined>): Table {
  return JSON.parse(JSON.stringify(table)) as Table;
}

export class Topology extends Draws {
  readonly work: readonly string[];
  /** The last declaration of each queue. */
  readonly queues = new Map<string, StepOf<'queue'>>();
  readonly exchanges = new Map<string, StepOf<'exchange'>>();
  readonly bindings: StepOf<'bind'>[] = [];
  readonly #quorumShare = this.pick([0, 0, 0.5, 1]);
  readonly #hasShortTtl = this.random.chance(0.2);

  constructor(random: Random) {
    super(random);
    this.work = ['@q0', '@q1', '@q2'].slice(0, this.pick([1, 1, 2, 2, 3]));
  }

  isQuorum(queue: string): boolean {
    return this.queues.get(queue)?.args?.['x-queue-type'] === 'quorum';
  }

  ttl(): number {
    return this.#hasShortTtl ? this.pick([0, SHORT_TTL_MS, SHORT_TTL_MS]) : LONG_MS;
  }

  setUp(): Step[] {
    const steps: Step[] = [{ do: 'exchange', channel: 0, name: '@xdead', type: 'direct' }];
    for (const name of this.work) {
      steps.push(this.queue(name));
      if (this.random.chance(0.3)) continue;
      const dead = name.replace('q', 'd');
      steps.push(this.queue(dead), { do: 'bind', channel: 0, from: '@xdead', to: dead, key: dead });
    }
    for (const name of ['@x0', '@x1'].slice(0, this.pick([0, 1, 1, 2]))) steps.push(this.exchange(name));
    for (let i = this.exchanges.size * (1 + this.random.below(3)); i > 0; i--) steps.push(this.bind());
    return steps;
  }

  queue(name: string): Step {
    const isQuorum = this.random.chance(this.#quorumShare);
    const limits = Object.entries(this.limits(name, isQuorum)).map(([key, value]) => [`x-${key}`, value]);
    const ofType = isQuorum
      ? { 'x-queue-type': 'quorum', 'x-quorum-initial-group-size': this.maybe(0.05, 1) }
      : {
          'x-queue-type': this.maybe(0.2, 'classic'),
          'x-max-priority': this.maybe(0.3, this.pick([1, 3, 10])),
          'x-queue-mode': this.maybe(0.03, 'lazy'),
          'x-queue-version': this.maybe(0.03, 2),
        };
    const step: StepOf<'queue'> = {
      do: 'queue',
      channel: 0,
      name,
      args: defined({
        ...ofType,
        ...Object.fromEntries(limits),
        'x-single-active-consumer': this.maybe(0.25, true),
        'x-queue-leader-locator': this.maybe(0.03, 'balanced'),
      }),
      ...(!isQuorum && {
        transient: this.maybe(0.2, true),
        exclusive: this.maybe(0.03, true),
        autoDelete: this.maybe(0.08, true),
      }),
    };
    this.queues.set(name, step);
    return step;
  }

  /** A queue with little room, whose dead letters return to its tail. */
  retryQueue(name: string): Step {
    const args = {
      'x-max-length': this.pick([1, 1, 2, 3]),
      'x-overflow': this.pick(['reject-publish', 'reject-publish', 'drop-head']),
      'x-dead-letter-exchange': '',
      'x-dead-letter-routing-key': name,
    };
    const step: StepOf<'queue'> = { do: 'queue', channel: 0, name, args };
    this.queues.set(name, step);
    return step;
  }

  /** What both arguments and policies can set. */
  limits(name: string, isQuorum: boolean): Table {
    const isWork = this.work.includes(name);
    const target = isWork ? name.replace('q', 'd') : name.replace('d', 'q');
    const overflow = ['drop-head', 'reject-publish', 'reject-publish-dlx'];
    const isAtLeastOnce = isQuorum && this.random.chance(0.1);
    return defined({
      ...(this.random.chance(isWork ? 0.6 : 0.3) && {
        'dead-letter-exchange': isWork ? this.pick(['', '@xdead']) : '',
        'dead-letter-routing-key': this.maybe(0.95, target),
      }),
      'max-length': this.maybe(isWork ? 0.25 : 0.1, this.pick([0, 1, 2, 3, 5, 8])),
      'max-length-bytes': this.maybe(0.08, this.pick([0, 6, 12, 25])),
      overflow: isAtLeastOnce ? 'reject-publish' : this.maybe(isQuorum ? 0.1 : 0.4, this.pick(overflow)),
      'dead-letter-strategy': isAtLeastOnce ? 'at-least-once' : undefined,
      'message-ttl': this.maybe(0.3, this.ttl()),
      'delivery-limit': isQuorum ? this.maybe(0.6, this.pick([-1, -1, 0, 1, 2, 3])) : undefined,
      expires: this.maybe(0.05, LONG_MS),
      'consumer-timeout': this.maybe(0.05, LONG_MS),
    });
  }

  exchange(name: string): Step {
    const step: StepOf<'exchange'> = {
      do: 'exchange',
      channel: 0,
      name,
      type: this.pick(['direct', 'fanout', 'fanout', 'topic', 'topic', 'headers', 'x-consistent-hash']),
      autoDelete: this.maybe(0.1, true),
      internal: this.maybe(0.03, true),
      args: this.maybe(0.2, { 'alternate-exchange': name === '@x0' ? '@x1' : '@x0' }),
    };
    this.exchanges.set(name, step);
    return step;
  }

  headers(): Table {
    return defined({
      colour: this.maybe(0.6, this.pick(['red', 'blue'])),
      size: this.maybe(0.4, this.pick([1, 2])),
      'x-kind': this.maybe(0.2, 'a'),
    });
  }

  bind(): StepOf<'bind'> {
    const from = this.exchanges.size > 0 ? this.pick([...this.exchanges.keys()]) : '@x0';
    const type = this.exchanges.get(from)?.type;
    const to = this.random.chance(0.15) ? this.pick(['@x0', '@x1']) : this.pick(this.work);
    const match = this.maybe(0.8, this.pick(['all', 'any', 'all-with-x', 'any-with-x']));
    const step: StepOf<'bind'> = {
      do: 'bind',
      channel: 0,
      from,
      // Which of several queues a hash picks is each broker's choice.
      ...(type === 'x-consistent-hash'
        ? { to: '@q0', key: '1' }
        : { to, key: this.pick(type === 'direct' ? ROUTING_KEYS : BINDING_KEYS) }),
      args: type === 'headers' ? defined({ ...this.headers(), 'x-match': match }) : undefined,
    };
    this.bindings.push(step);
    return step;
  }
}
