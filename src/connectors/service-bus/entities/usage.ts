import { expiryTime } from '../../../base/expiry.ts';
import { periodOf, type Timer } from '../../../base/clock.ts';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryIndex } from '../../../core/registry/types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { scheduledIn } from './counts.ts';
import type { Entities } from './entities.ts';
import {
  entityOf,
  findEntity,
  millisecondsOf,
  subscriptionsOf,
  type Entity,
  type EntityRecord,
} from './entity.ts';
import { ENTITY_KIND } from './names.ts';
import { isInUse, lastUsedAt } from '../../../core/queue-state.ts';
import type { ServedBy } from '../../../core/ports/services.ts';
import { ENTITY_USE } from './services.ts';

/** How often idle entities are looked for. */
export const SWEEP_MS = 10_000;
/** In a cluster, a use that only another node has seen is reported at most this often. */
const REPORT_EVERY_MS = 60_000;

const idleMsOf = ({ settings }: EntityRecord): number => millisecondsOf(settings.autoDeleteOnIdle);

const AUTO_DELETED: RegistryIndex = {
  kind: ENTITY_KIND,
  groupOf: ({ value }) => (idleMsOf(value as EntityRecord) > 0 ? '' : undefined),
};

/** What the last sweep saw of an entity whose partition this node leads. */
interface Observation {
  readonly sent: number;
  readonly usedAt: number;
}

/**
 * Tracks when entities were last used, and deletes those that have been idle for their `autoDeleteOnIdle`. Sends and receives show in
 * the core's stats, whichever protocol and node they came through. A restart or a new leader counts as a use.
 */
export class Usage {
  readonly startedAt: number;
  readonly #context: ServerContext;
  readonly #entities: Entities;
  /** Tells an entity's leader of a use that only another node has seen. Nothing is stored, because a new leader counts as a use. */
  readonly #report: ServedBy<typeof ENTITY_USE>;
  /** By entity key: when this node last sent or received a report. */
  readonly #reportedAt = new Map<string, number>();
  readonly #touchedAt = new Map<string, number>();
  readonly #ongoing = new Map<Promise<unknown>, Entity>();
  /** By entity id. */
  #observations = new Map<string, Observation>();
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #sweeping: Promise<void> | undefined;
  #isStopped = false;

  constructor(context: ServerContext, entities: Entities) {
    this.#context = context;
    this.#entities = entities;
    this.#report = ENTITY_USE.serve(context.placement, (key): undefined => {
      const entity = findEntity(context.ownBroker.registry, key);
      if (entity !== undefined) this.#reportedAt.set(entity.key, context.clock.now());
    });
    this.startedAt = context.clock.now();
    this.#unwatch = context.ownBroker.registry.watch(ENTITY_KIND, (key, entry) => {
      if (entry !== undefined) return;
      this.#touchedAt.delete(key);
      this.#reportedAt.delete(key);
    });
    context.clock.onRewind?.(() => {
      const now = context.clock.now();
      for (const [key, at] of this.#touchedAt) this.#touchedAt.set(key, Math.min(at, now));
      for (const [id, { sent }] of this.#observations) this.#observations.set(id, { sent, usedAt: now });
    });
    this.#schedule();
  }

  /** Reports a use that may not reach the entity's queue, such as a send to a topic or a peek. */
  touch(entity: Entity): void {
    const now = this.#context.clock.now();
    this.#touchedAt.set(entity.key, now);
    if (!this.#context.placement.isPartitioned) return;
    if (now - this.#sharedAt(entity) < REPORT_EVERY_MS || idleMsOf(entity) === 0) return;
    this.#reportedAt.set(entity.key, now);
    // The next use tries again.
    this.#report.ask({ queue: entity.channel }, entity.key).catch(() => this.#reportedAt.delete(entity.key));
  }

  /** The last use that was stored or reported. 0 = none. */
  #sharedAt({ key, usedAt = 0 }: Entity): number {
    return Math.max(usedAt, this.#reportedAt.get(key) ?? 0);
  }

  /** Counts the entity as used until `work` ends, such as a wait for a session, which the queue's stats do not show. */
  during<T>(entity: Entity, work: Promise<T>): Promise<T> {
    this.#ongoing.set(work, entity);
    return work.finally(() => this.#ongoing.delete(work));
  }

  /** The last send or receive that this node knows of. 0 = none. */
  accessedAt(entity: Entity): number {
    const { ownBroker, clock } = this.#context;
    const receives = this.#receivedChannels(entity).map((channel) =>
      lastUsedAt(ownBroker, channel, clock.now()),
    );
    return Math.max(this.#touchedAt.get(entity.key) ?? 0, this.#sharedAt(entity), ...receives);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#unwatch();
    this.#report.stop();
    await this.#sweeping;
  }

  /** The broker itself receives from a topic and from a queue that forwards, which is no use. */
  #receivedChannels({ kind, settings, channel, deadLetters }: Entity): ChannelName[] {
    if (kind === 'topic') return [];
    return [
      ...(settings.forwardTo === '' ? [channel] : []),
      ...(settings.forwardDeadLetteredMessagesTo === '' ? [deadLetters] : []),
    ];
  }

  #schedule(): void {
    const { clock, log } = this.#context;
    this.#timer = clock.after(periodOf(clock, SWEEP_MS), () => {
      this.#schedule();
      this.#sweeping ??= this.#sweep()
        .catch((error: unknown) => log.warn('Failed to delete idle Service Bus entities', { error }))
        .finally(() => (this.#sweeping = undefined));
      clock.track?.(this.#sweeping);
    });
  }

  async #sweep(): Promise<void> {
    const { ownBroker, placement, log } = this.#context;
    for (const entity of this.#ongoing.values()) this.touch(entity);
    const led = Array.from(ownBroker.registry.scanGroup<EntityRecord>(AUTO_DELETED, ''), entityOf).filter(
      ({ channel }) => placement.isHere({ queue: channel }),
    );
    this.#observations = new Map(led.map((entity) => [entity.id, this.#observe(entity)]));
    for (const { key } of led) {
      // An earlier deletion has taken time, in which this entity may have been used, changed or deleted.
      const entity = findEntity(ownBroker.registry, key);
      if (this.#isStopped || entity === undefined || !this.#isIdle(entity)) continue;
      try {
        await this.#entities.delete(BROKER_ITSELF, key, { isIdle: true });
        log.info('Deleted a Service Bus entity that was idle for its autoDeleteOnIdle', {
          entity: entity.path,
        });
      } catch (caught) {
        if (BrokerError.from(caught).kind !== 'precondition') throw caught;
      }
    }
  }

  #observe(entity: Entity): Observation {
    const { ownBroker, clock } = this.#context;
    const stats = ownBroker.queueStats(entity.channel);
    // Messages that nobody receives do not keep a subscription alive.
    const countsSends = entity.kind !== 'subscription';
    const sent = countsSends ? (stats?.sent ?? 0) : 0;
    const before = this.#observations.get(entity.id);
    const isUsed =
      before?.sent !== sent || (countsSends && scheduledIn(stats) > 0) || this.#hasReceivers(entity);
    return { sent, usedAt: isUsed ? clock.now() : before.usedAt };
  }

  /** As in Azure, auto-forwarding counts as a receiver. So does the holder of a message's lock. */
  #hasReceivers(entity: Entity): boolean {
    if (entity.settings.forwardTo !== '') return true;
    const { ownBroker } = this.#context;
    return this.#receivedChannels(entity).some(
      (channel) => isInUse(ownBroker, channel) || (ownBroker.queueStats(channel)?.inFlight ?? 0) > 0,
    );
  }

  #isIdle(entity: Entity): boolean {
    const { ownBroker, clock } = this.#context;
    const since = expiryTime(clock) - idleMsOf(entity);
    const wasUsed = (one: Entity): boolean =>
      Math.max(
        one.updatedAt,
        this.accessedAt(one),
        this.#sharedAt(one) === 0 ? 0 : this.#sharedAt(one) + REPORT_EVERY_MS,
      ) > since;
    if (idleMsOf(entity) === 0 || this.#observe(entity).usedAt > since || wasUsed(entity)) return false;
    if (entity.kind !== 'topic') return true;
    return !subscriptionsOf(ownBroker.registry, entity).some(
      (one) => wasUsed(one) || this.#hasReceivers(one),
    );
  }
}
