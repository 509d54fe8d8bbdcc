import { setTimeout } from 'node:timers/promises';
import { describeError } from '../../../../core/errors.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { keyOf, labelOf, type Answers, type Subscriber } from '../steps.ts';
import type { Migration } from './migration.ts';
import { describeMissingBindings } from './missing-bindings.ts';
import { idlePauseMs, takeTurns } from './move.ts';
import { OWN_PREFIX } from './own-queues.ts';
import { describeRisk, unaccepted } from './plan/findings.ts';
import { ProxyQueue } from './proxy-queue.ts';
import type { QueueMove } from './queue-move.ts';
import { whyStaying } from './survey.ts';

/**
 * For each queue that exists only in Polymq, keeps a proxy queue in RabbitMQ with the same bindings, and forwards its messages.
 * RabbitMQ therefore routes as if the subscriber were there.
 */
export class ProxyQueues {
  readonly #migration: Migration;
  readonly #warn: (line: string) => void;
  /** By the `keyOf` of their subscribers. */
  readonly #proxies = new Map<string, ProxyQueue>();
  #version = -1;
  /** All of Polymq's by `keyOf`, and those that the command serves, as of the last update. */
  #existing: ReadonlyMap<string, Subscriber> = new Map();
  #subscribers: readonly Subscriber[] = [];

  /** It takes over the proxy queues that an earlier run has left. */
  constructor(migration: Migration, warn: (line: string) => void) {
    this.#migration = migration;
    this.#warn = warn;
    for (const queue of migration.survey.own.values()) {
      const subscriber = ProxyQueue.subscriberOf(queue);
      if (subscriber !== undefined && migration.selection.allows(subscriber))
        this.#proxies.set(keyOf(subscriber), new ProxyQueue(migration, subscriber));
    }
  }

  /** Call it first. If RabbitMQ has got a queue while its proxy queue was left bound, both may have the same messages. */
  async countInheritedRepeats(): Promise<void> {
    const migration = this.#migration;
    for (const [key, proxy] of this.#proxies) {
      if (!migration.moves.has(key)) continue;
      const { vhost, label } = proxy.subscriber;
      await proxy.bind([]);
      const { messageCount: add } = await migration.linkTo(vhost).use((one) => one.checkQueue(proxy.name));
      await migration.call('repeats', { source: migration.source, add, isLast: false });
      this.#warn(`RabbitMQ now has ${label} too. Up to ${add} of its messages may arrive twice.`);
    }
  }

  /** Waits a moment for a change in Polymq, and brings the proxy queues up to date. */
  async update(): Promise<void> {
    const { version, ...answer } = await this.#poll(this.#version);
    const existing = new Map(answer.subscribers.map((one) => [keyOf(one), one]));
    const wanted = new Map([...existing].filter(([, one]) => this.#serves(one)));
    for (const [key, proxy] of this.#proxies) {
      // Only a deletion that the command has seen takes messages with it. An earlier run may have served another Polymq.
      const before = this.#existing.get(key);
      if (before !== undefined && before.isTemporary !== existing.get(key)?.isTemporary) {
        await proxy.delete(false);
        this.#proxies.delete(key);
      } else if (!wanted.has(key)) await proxy.bind([]);
    }
    this.#existing = existing;
    for (const [key, subscriber] of wanted)
      await this.#mirror(key, subscriber).catch((caught: unknown) =>
        this.#warn(
          `Cannot forward to ${subscriber.label}: ${describeError(caught).replace(/polymq-migrate-[\w-]+/, `${OWN_PREFIX}*`)}`,
        ),
      );
    this.#version = version;
    this.#subscribers = [...wanted.values()];
  }

  /** Runs until the signal fires. It does not reject. */
  async follow(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#keepUpdating(signal), this.#keepMoving(signal), this.#keepChecking(signal)]);
    await this.#poll(undefined).catch(() => undefined);
    await this.#check(this.#withoutProxy());
  }

  /** Unbinds the proxy queues, forwards what they hold, and deletes the empty ones. It resolves with what is left, and does not reject. */
  async finish(signal: AbortSignal): Promise<readonly string[]> {
    const left: string[] = [];
    const unbound: ProxyQueue[] = [];
    const report = ({ name, subscriber: { label, isTemporary }, move }: ProxyQueue, reason: string): void => {
      const copies = `${move.ready > 0 ? move.ready : 'The'} copies for ${label}`;
      if (isTemporary) this.#warn(`${copies} were not forwarded: ${reason}`);
      else left.push(`${copies} wait in RabbitMQ's queue '${name}': ${reason}`);
    };
    for (const proxy of this.#proxies.values())
      await proxy
        .bind([])
        .then(() => proxy.protect())
        .then(
          () => unbound.push(proxy),
          (caught: unknown) => report(proxy, describeError(caught)),
        );
    const moves = unbound.map(({ move }) => move);
    for (const move of moves) move.wake();
    while ((await takeTurns(moves)) > 0 && !signal.aborted);
    for (const proxy of unbound) {
      const { ready, failure, refusal } = proxy.move;
      if (ready > 0) report(proxy, failure ?? refusal ?? 'the command has stopped before it could move them');
      else await proxy.delete(true).catch((caught: unknown) => report(proxy, describeError(caught)));
    }
    const risks = unbound.flatMap(({ risk }) => risk ?? []);
    return [...left, ...unaccepted(risks, this.#migration.selection).map(describeRisk)];
  }

  #poll(mirrored: number | undefined): Promise<Answers['subscribers']> {
    return this.#migration.call('subscribers', { mirrored, vhosts: [...this.#migration.vhosts] });
  }

  /** A shovel that RabbitMQ has too gets RabbitMQ's messages there. A queue that stays behind is none of the command's business. */
  #serves({ shovel, ...queue }: Subscriber): boolean {
    const { selection, survey } = this.#migration;
    if (shovel !== undefined && survey.shovels.has(keyOf(shovel))) return false;
    const namesake = survey.present.get(keyOf(queue));
    if (namesake === undefined || whyStaying(namesake) !== undefined) return selection.allows(queue);
    return selection.hasQueue(queue);
  }

  get #moves(): readonly QueueMove[] {
    return Array.from(this.#proxies.values(), ({ move }) => move);
  }

  async #keepUpdating(signal: AbortSignal): Promise<void> {
    while (!signal.aborted)
      await this.update().catch((caught: unknown) => {
        this.#warn(`Cannot follow Polymq's bindings: ${describeError(caught).split('\n')[0] ?? ''}`);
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
      const proxy = this.#proxies.get(keyOf(subscriber));
      const bindings = subscriber.bindings.filter((one) => proxy?.has(one) !== true);
      return bindings.length === 0 ? [] : { ...subscriber, bindings };
    });
  }

  /** Resolves with whether RabbitMQ has answered. */
  async #check(subscribers: readonly Subscriber[]): Promise<boolean> {
    try {
      for (const line of await describeMissingBindings(this.#migration.api, subscribers)) this.#warn(line);
      return true;
    } catch (caught) {
      this.#warn(describeError(caught));
      return false;
    }
  }

  async #mirror(key: string, subscriber: Subscriber): Promise<void> {
    const { moves, survey } = this.#migration;
    const { label, isTemporary } = subscriber;
    const namesake = survey.present.get(key);
    // Without a proxy queue, it would get nothing from RabbitMQ.
    const isNeeded = namesake === undefined || (!moves.has(key) && whyStaying(namesake) !== undefined);
    const wanted = subscriber.bindings.filter(({ suitsTwin }) => isNeeded && suitsTwin);
    if (!this.#proxies.has(key) && (wanted.length === 0 || (await this.#isAboutToMove(subscriber)))) return;
    const proxy = this.#proxies.getOrInsertComputed(key, () => new ProxyQueue(this.#migration, subscriber));
    const wasBound = proxy.isBound;
    await proxy.protect();
    if (proxy.risk !== undefined) this.#warn(describeRisk(proxy.risk));
    await proxy.bind(wanted);
    if (wasBound && !isNeeded)
      this.#warn(`RabbitMQ now has ${label} too. The messages of the last seconds may arrive twice.`);
    if (isNeeded && namesake !== undefined)
      this.#warn(`Both brokers have the temporary ${label}, so the consumers on each get every message.`);
    if (proxy.isBound && !wasBound && !isTemporary)
      this.#warn(`Forwarding to ${label}, which only Polymq has, through RabbitMQ's queue '${proxy.name}'.`);
  }

  /** RabbitMQ may have got a queue of this name since the last survey. */
  async #isAboutToMove({ vhost, name, isTemporary }: Subscriber): Promise<boolean> {
    if (isTemporary) return false;
    return (
      (await this.#migration.linkTo(vhost).useIfFound((channel) => channel.checkQueue(name))) !== undefined
    );
  }
}
