import { setTimeout } from 'node:timers/promises';
import { SystemIds } from '../../../../base/ids.js';
import { reasonOf } from '../../shovels/session.js';
import { resourceKey } from '../../topology/records.js';
import { MIGRATION_LIMITS } from '../limits.js';
import { labelOf, type Answers, type QueueName, type Subscriber, type SubscriberBinding } from '../steps.js';
import { idlePauseMs, takeTurns, type Endpoints } from './move.js';
import { QueueMove } from './queue-move.js';
import { OWN_PREFIX } from './link.js';

interface ProxyEndpoints extends Endpoints {
  readonly vhosts: readonly string[];
  /** Whether the command has to bring it anything. */
  serves(subscriber: Subscriber): boolean;
  needsProxy(queue: QueueName): boolean;
  isInRabbitMq(queue: QueueName): boolean;
  missingBindings(subscribers: readonly Subscriber[]): Promise<readonly string[]>;
}

interface Proxy {
  readonly subscriber: Subscriber;
  readonly queue: string;
  /** `Link.breaks` when the queue was declared. RabbitMQ deletes it when that connection breaks. */
  readonly breaks: number;
  readonly move: QueueMove;
  /** By `proxyBindingId`. */
  readonly bindings: Map<string, SubscriberBinding>;
  /** When to try again each binding whose exchange RabbitMQ lacks. */
  readonly retryAt: Map<string, number>;
}

/**
 * For each queue that exists only in Polymq, declares an exclusive proxy queue in RabbitMQ with the same bindings, and forwards its messages.
 * RabbitMQ therefore routes as if the subscriber were still there, and deletes the proxy queues however the command ends.
 */
export class ProxyQueues {
  readonly #endpoints: ProxyEndpoints;
  readonly #warn: (line: string) => void;
  readonly #proxies = new Map<string, Proxy>();
  readonly #ids = new SystemIds();
  #version = -1;
  #subscribers: readonly Subscriber[] = [];

  constructor(endpoints: ProxyEndpoints, warn: (line: string) => void) {
    this.#endpoints = endpoints;
    this.#warn = warn;
  }

  /** Waits a moment for a change in Polymq, and brings the proxy queues up to date. */
  async update(): Promise<void> {
    const { version, ...answer } = await this.#poll(this.#version);
    const subscribers = answer.subscribers.filter((one) => this.#endpoints.serves(one));
    const wanted = new Map(subscribers.map((one) => [resourceKey(one.vhost, one.name), one]));
    for (const [key, { queue, breaks, move }] of this.#proxies) {
      const link = this.#endpoints.linkTo(move.target.vhost);
      if (wanted.has(key) && breaks === link.breaks) continue;
      if (breaks === link.breaks) await link.use((channel) => channel.deleteQueue(queue));
      this.#proxies.delete(key);
      move.discard();
    }
    for (const [key, subscriber] of wanted)
      await this.#mirror(key, subscriber).catch((caught: unknown) =>
        this.#warn(
          `Cannot forward to ${subscriber.label}: ${reasonOf(caught).replace(/polymq-migrate-[\w-]+/, `${OWN_PREFIX}*`)}`,
        ),
      );
    this.#version = version;
    this.#subscribers = subscribers;
  }

  /** Runs until the signal fires, and then forwards what the proxy queues still hold. It resolves with what durable queues have missed, and does not reject. */
  async follow(signal: AbortSignal): Promise<readonly string[]> {
    await Promise.all([this.#keepUpdating(signal), this.#keepMoving(signal), this.#keepChecking(signal)]);
    await this.#poll(undefined).catch(() => undefined);
    await this.#check(this.#withoutProxy());
    for (const proxy of this.#proxies.values()) await this.#bind(proxy, []).catch(() => undefined);
    while ((await takeTurns(this.#moves)) > 0);
    const missed: string[] = [];
    for (const { subscriber, move } of this.#proxies.values()) {
      if (move.ready <= 0) continue;
      const line = `${move.ready} copies for ${subscriber.label} were not forwarded: ${move.failure ?? move.refusal ?? ''}`;
      if (subscriber.isTemporary) this.#warn(line);
      else missed.push(line);
    }
    return missed;
  }

  #poll(mirrored: number | undefined): Promise<Answers['subscribers']> {
    return this.#endpoints.call('subscribers', { mirrored, vhosts: [...this.#endpoints.vhosts] });
  }

  get #moves(): readonly QueueMove[] {
    return Array.from(this.#proxies.values(), ({ move }) => move);
  }

  async #keepUpdating(signal: AbortSignal): Promise<void> {
    while (!signal.aborted)
      await this.update().catch((caught: unknown) => {
        this.#warn(`Cannot follow Polymq's bindings: ${reasonOf(caught).split('\n')[0] ?? ''}`);
        return setTimeout(MIGRATION_LIMITS.retryMs);
      });
  }

  async #keepMoving(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const moves = this.#moves;
      if ((await takeTurns(moves)) === 0) await setTimeout(idlePauseMs(moves));
      for (const { target, refusal } of moves)
        if (refusal !== undefined) this.#warn(`Waiting with ${labelOf(target)}: ${refusal}`);
    }
  }

  async #keepChecking(signal: AbortSignal): Promise<void> {
    let checked = '';
    while (!signal.aborted) {
      const subscribers = this.#withoutProxy();
      const state = JSON.stringify(subscribers);
      if (state !== checked && (await this.#check(subscribers))) checked = state;
      await setTimeout(MIGRATION_LIMITS.surveyMs, undefined, { signal }).catch(() => undefined);
    }
  }

  /** The subscribers with those of their bindings that no proxy queue has. */
  #withoutProxy(): readonly Subscriber[] {
    return this.#subscribers.flatMap((subscriber) => {
      const proxy = this.#proxies.get(resourceKey(subscriber.vhost, subscriber.name));
      const bindings = subscriber.bindings.filter((one) => proxy?.bindings.has(proxyBindingId(one)) !== true);
      return bindings.length === 0 ? [] : { ...subscriber, bindings };
    });
  }

  /** Resolves with whether RabbitMQ has answered. */
  async #check(subscribers: readonly Subscriber[]): Promise<boolean> {
    try {
      for (const line of await this.#endpoints.missingBindings(subscribers)) this.#warn(line);
      return true;
    } catch (caught) {
      this.#warn(reasonOf(caught));
      return false;
    }
  }

  async #mirror(key: string, subscriber: Subscriber): Promise<void> {
    const { label, isTemporary } = subscriber;
    const isNeeded = this.#endpoints.needsProxy(subscriber);
    const wanted = subscriber.bindings.filter(({ suitsTwin }) => isNeeded && suitsTwin);
    if (!this.#proxies.has(key) && (wanted.length === 0 || (await this.#isAboutToMove(subscriber)))) return;
    const proxy = this.#proxies.get(key) ?? (await this.#declare(key, subscriber));
    const wasBound = proxy.bindings.size > 0;
    await this.#bind(proxy, wanted);
    if (wasBound && !isNeeded)
      this.#warn(`RabbitMQ now has ${label} too. The messages of the last seconds may arrive twice.`);
    if (isNeeded && this.#endpoints.isInRabbitMq(subscriber))
      this.#warn(`Both brokers have the temporary ${label}, so the consumers on each get every message.`);
    if (!wasBound && proxy.bindings.size > 0 && !isTemporary)
      this.#warn(
        `Forwarding to ${label}. Only Polymq has it, so it misses what RabbitMQ gets while this command is not following.`,
      );
  }

  /** RabbitMQ may have got a queue of this name since the last survey. */
  async #isAboutToMove({ vhost, name, isTemporary }: Subscriber): Promise<boolean> {
    if (isTemporary) return false;
    return (
      (await this.#endpoints.linkTo(vhost).useIfFound((channel) => channel.checkQueue(name))) !== undefined
    );
  }

  async #bind(
    { subscriber, queue, bindings, retryAt }: Proxy,
    list: readonly SubscriberBinding[],
  ): Promise<void> {
    const link = this.#endpoints.linkTo(subscriber.vhost);
    const wanted = new Map(list.map((one) => [proxyBindingId(one), one]));
    const now = this.#endpoints.clock.now();
    for (const [id, one] of wanted) {
      if (bindings.has(id) || now < (retryAt.get(id) ?? 0)) continue;
      const bound = await link.useIfFound((channel) =>
        channel.bindQueue(queue, one.exchange, one.key, one.arguments),
      );
      if (bound === undefined) retryAt.set(id, now + MIGRATION_LIMITS.patienceMs);
      else bindings.set(id, one);
    }
    for (const [id, one] of bindings) {
      if (wanted.has(id)) continue;
      await link.useIfFound((channel) => channel.unbindQueue(queue, one.exchange, one.key, one.arguments));
      bindings.delete(id);
    }
  }

  async #declare(key: string, subscriber: Subscriber): Promise<Proxy> {
    const link = this.#endpoints.linkTo(subscriber.vhost);
    const queue = OWN_PREFIX + this.#ids.uuid();
    await link.use((channel) =>
      channel.assertQueue(queue, {
        exclusive: true,
        durable: false,
        arguments: { 'x-queue-type': 'classic' },
      }),
    );
    const move = new QueueMove(this.#endpoints, subscriber, { queue, isAutoDelete: false });
    const proxy: Proxy = {
      subscriber,
      queue,
      breaks: link.breaks,
      move,
      bindings: new Map(),
      retryAt: new Map(),
    };
    this.#proxies.set(key, proxy);
    return proxy;
  }
}

/** Bindings to different exchanges become the same binding of a proxy queue. */
function proxyBindingId(binding: SubscriberBinding): string {
  return JSON.stringify([binding.exchange, binding.key, binding.arguments]);
}
