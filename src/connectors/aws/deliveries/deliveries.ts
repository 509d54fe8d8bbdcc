import type { Worker } from '../../kit/delivery/worker-kind.ts';
import { Supervisor } from '../../kit/delivery/supervisor.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Delivery, ConsumerProfile, LeaseToken } from '../../../core/queue-types.ts';
import { ConsumerSource, fixedWindow } from '../../kit/delivery/consumer-source.ts';
import { DeliveryLoop, type LoopSignals } from '../../kit/delivery/delivery-loop.ts';
import { type Outcome } from '../../kit/delivery/outcome.ts';
import { markInternal } from '../shared/access/internal-queues.ts';
import type { RunningService } from '../shared/lazy-service.ts';
import { DELIVERY_QUEUE_KIND, DESTINATION_KIND, RULE_KIND } from '../event-model/events/records.ts';
import { attempt, type DeliveryContext } from './attempts.ts';
import { ensureDeliveryQueue, hasDeliveryQueue, pendingOf } from '../targets/delivery-queue.ts';
import { isAbandoned, decidingRunAs, mayDeadLetter } from '../targets/run-as.ts';
import {
  afterBlockedHost,
  afterQuotaRefusal,
  decide,
  msUntilDropped,
  type TargetCounters,
} from './retries.ts';
import type { Failure, HandOver } from '../event-model/target.ts';
import { nextTurn } from '../../../base/turn.ts';
import { PausedRunAsUsers } from '../../kit/delivery/run-as-user.ts';
import { SCHEDULE_KIND } from '../event-model/scheduler/records.ts';
import type { AwsContext } from '../shared/context.ts';
import { requeue } from '../../../core/lease-ends.ts';
import { targetOf } from './failing-target.ts';

/** The limits on the attempts that run at once for one queue, and on their payloads. */
const ATTEMPTS_MAX = 128;
const ATTEMPT_BYTES_MAX = 16 * 1024 * 1024;

/** This failure is retried, because the target or the right may be restored before the retry policy is exhausted. */
const ABANDONED: Failure = {
  kind: 'failure',
  code: 'NO_PERMISSIONS',
  reason: 'the target was removed, and the user who had set it up may no longer deliver to it',
  isTemporary: true,
};

const RELEASES_PER_CALL = 1_000;

interface HeldTarget {
  readonly arn: string;
  /** By sequence. */
  readonly leases: Map<number, LeaseToken>;
}

/**
 * Sets aside the payloads of paused targets, so that the other targets of their queue go on. It keeps their leases, which have no
 * end, so waiting writes nothing. After a restart, they are dispatched and set aside again.
 */
class HeldDeliveries {
  readonly #services: AwsContext;
  readonly #paused: PausedRunAsUsers;
  readonly #targets = new Map<string, HeldTarget>();
  #unwatch: readonly (() => void)[] | undefined;

  constructor(services: AwsContext) {
    this.#services = services;
    this.#paused = new PausedRunAsUsers(services);
  }

  /** False if the payload need not wait. */
  hold({ channel, sequence, attempt }: LeaseToken, { queue, target, behalf, sender }: HandOver): boolean {
    const { broker, clients, clock } = this.#services;
    if (!clients.hasRules) return false;
    const key = `${behalf?.key ?? ''} ${target.Arn}`;
    const isHeld = this.#paused.holds(key, {
      label: `${sender} of ${queue} to ${target.Arn}`,
      runAsUser: () => decidingRunAs(this.#services, { queue, target, behalf }),
      onChange: () => {
        const released = this.#release(key);
        clock.track?.(released);
      },
    });
    if (!isHeld) return false;
    const held = this.#targets.getOrInsertComputed(key, () => ({
      arn: target.Arn,
      leases: new Map<number, LeaseToken>(),
    }));
    held.leases.set(sequence, { channel, sequence, attempt });
    this.#unwatch ??= [RULE_KIND, SCHEDULE_KIND, DESTINATION_KIND].map((kind) =>
      broker.registry.watch(kind, () => this.#check()),
    );
    return true;
  }

  readonly heldFor: ConsumerProfile['heldFor'] = (sequence) => {
    for (const [key, { arn, leases }] of this.#targets)
      if (leases.has(sequence)) return { consumer: arn, reason: this.#paused.get(key)?.reason ?? '' };
    return undefined;
  };

  /** Requeues everything. Call it when the loop takes no more messages. */
  async close(): Promise<void> {
    for (const unwatch of this.#unwatch ?? []) unwatch();
    this.#unwatch = undefined;
    this.#paused.clear();
    await Promise.all([...this.#targets.keys()].map((key) => this.#release(key)));
  }

  #check(): void {
    for (const key of this.#targets.keys()) this.#paused.get(key)?.check();
  }

  /** Never rejects. Requeuing fails only if the queue or its leader has gone, and the leases with it. */
  async #release(key: string): Promise<void> {
    const { broker, log } = this.#services;
    const leases = [...(this.#targets.get(key)?.leases.values() ?? [])];
    this.#targets.delete(key);
    try {
      for (let at = 0; at < leases.length; at += RELEASES_PER_CALL) {
        await nextTurn();
        await broker.settle({
          tokens: leases.slice(at, at + RELEASES_PER_CALL),
          settlement: requeue('unsent'),
        });
      }
    } catch (error) {
      log.debug('Failed to requeue the messages of a paused target', { error });
    }
  }
}

/** Runs one delivery loop for each queue of pending deliveries, on the node that leads the queue. */
export class Deliveries implements RunningService {
  readonly workers: Supervisor<ChannelName>;
  readonly #services: DeliveryContext;
  readonly #counters: TargetCounters = { attempts: 0, retries: 0, deadLettered: 0, dropped: 0 };

  constructor(services: DeliveryContext) {
    const { broker } = services;
    const { registry } = broker;
    this.#services = services;
    this.workers = new Supervisor<ChannelName>(services, {
      kind: 'EventBridge delivery queue',
      keys: () => registry.list(DELIVERY_QUEUE_KIND).map(({ key }) => key),
      find: (key) =>
        registry.get(DELIVERY_QUEUE_KIND, key) === undefined ? undefined : (key as ChannelName),
      watch: (changed) => [registry.watch(DELIVERY_QUEUE_KIND, changed)],
      placeOf: (queue) => ({ queue }),
      start: (queue) => this.#start(queue),
    });
  }

  /** Aborts the attempts in flight and starts new loops, because their queues may have been deleted. */
  clear(): Promise<void> {
    return this.workers.restart();
  }

  counters(): Readonly<Record<string, number>> {
    const { attempts, retries, deadLettered, dropped } = this.#counters;
    return {
      target_attempts: attempts,
      target_retries: retries,
      target_dead_lettered: deadLettered,
      target_dropped: dropped,
    };
  }

  #start(channel: ChannelName): Worker<ChannelName> {
    const { broker, clock, events, log } = this.#services;
    const held = new HeldDeliveries(this.#services);
    const source = new ConsumerSource({
      heldFor: held.heldFor,
      broker,
      clock,
      window: fixedWindow(ATTEMPTS_MAX),
      bytesMax: ATTEMPT_BYTES_MAX,
      prepare: async () => {
        const isWanted = broker.registry.get(DELIVERY_QUEUE_KIND, channel) !== undefined;
        if (isWanted && !hasDeliveryQueue(broker, channel)) await ensureDeliveryQueue(broker, channel);
        if (isWanted) await markInternal(this.#services, channel);
      },
      request: () => ({ channel, dispatchMode: { kind: 'lease', leaseMs: 0 }, consumer: 'targets' }),
      onConsumeError: ({ message }) =>
        log.warn('Failed to start deliveries to targets; retrying', { channel, message }),
      onAttemptError: ({ message, cause }) =>
        log.error('A delivery to a target failed inside the broker; retrying', {
          channel,
          message,
          error: cause,
        }),
    });
    const loop = new DeliveryLoop<Delivery>({
      broker,
      clock,
      source,
      failures: { events, targetOf: (delivery) => targetOf(this.#services, channel, delivery) },
      holdsClockJumps: true,
      deliver: (delivery, signals) => this.#deliver(channel, held, delivery, signals),
      onInternalError: (error) =>
        log.error('Internal error in the delivery worker of targets', { channel, error }),
    });
    loop.start();
    return {
      drain: () => loop.drain().then(() => held.close()),
      stop: () => loop.stop().then(() => held.close()),
    };
  }

  async #deliver(
    queue: ChannelName,
    held: HeldDeliveries,
    delivery: Delivery,
    signals: LoopSignals,
  ): Promise<Outcome> {
    const services = this.#services;
    const { message } = delivery;
    const pending = pendingOf(message);
    if (pending === undefined) return (await services.eventBridge()).acceptMessage(queue, delivery);
    const handOver = {
      ...pending,
      queue,
      id: message.id,
      payload: Buffer.from(message.body).toString('utf8'),
    };
    const isRefused = isAbandoned(services, handOver);
    if (!isRefused && held.hold(delivery, handOver)) return { kind: 'settled', isUntried: true };
    this.#counters.attempts++;
    // The same user chose the dead-letter queue, so it must not be a way around a revoked right.
    if (isRefused && !mayDeadLetter(services, handOver))
      handOver.target = { ...handOver.target, DeadLetterConfig: undefined };
    const job = { services, delivery, handOver, signals };
    const tried = isRefused
      ? ABANDONED
      : await attempt(job).catch((error: unknown) => afterQuotaRefusal(job, error));
    const result =
      tried.kind === 'failure' && tried.isBlocked === true ? afterBlockedHost(job, tried) : tried;
    if (result.kind !== 'failure') return result;
    return {
      kind: 'failed',
      report: { reason: result.reason },
      error: result.error ?? result.reason,
      policy: () => decide(job, result, this.#counters),
      dropsInMs: msUntilDropped(job, result),
    };
  }
}
