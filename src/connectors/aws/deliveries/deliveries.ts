import { within } from '../../../base/within.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { Delivery } from '../../../core/queue-types.js';
import { ConsumerSource, fixedWindow } from '../../kit/delivery/consumer-source.js';
import { DeliveryLoop, type LoopSignals } from '../../kit/delivery/delivery-loop.js';
import type { Outcome } from '../../kit/delivery/outcome.js';
import { markInternal } from '../shared/access/internal-queues.js';
import type { RunningService } from '../shared/lazy-service.js';
import { DELIVERY_QUEUE_KIND } from '../event-model/events/records.js';
import { attempt, type DeliveryContext } from './attempts.js';
import { ensureDeliveryQueue, hasDeliveryQueue, pendingOf } from '../targets/delivery-queue.js';
import { HeldDeliveries } from './held-deliveries.js';
import { isAbandoned } from '../targets/mandates.js';
import { afterQuotaRefusal, decide, type TargetCounters } from './retries.js';
import type { Failure } from '../event-model/target.js';
import { watchWork, worksHere } from '../../kit/delivery/work-placement.js';

/** The limits on the attempts that run at once for one queue, and on their payloads. */
const ATTEMPTS_MAX = 128;
const ATTEMPT_BYTES_MAX = 16 * 1024 * 1024;

/** It is temporary, because the target or the right may return while the retry policy lasts. */
const ABANDONED: Failure = {
  kind: 'failure',
  code: 'NO_PERMISSIONS',
  reason: 'the target was removed, and the user who had set it up may no longer deliver to it',
  isTemporary: true,
};

/** Runs one delivery loop for each queue of pending deliveries, on the node that leads the queue. */
export class Deliveries implements RunningService {
  readonly #services: DeliveryContext;
  readonly #loops = new Map<
    string,
    { readonly loop: DeliveryLoop<Delivery>; readonly held: HeldDeliveries }
  >();
  /** The loops of deleted and moved queues that are still stopping. */
  readonly #ending = new Map<DeliveryLoop<Delivery>, Promise<void>>();
  readonly #counters: TargetCounters = { attempts: 0, retries: 0, deadLettered: 0, dropped: 0 };
  /** Defined while this node runs workers. */
  #unwatch: (() => void) | undefined;

  constructor(services: DeliveryContext) {
    this.#services = services;
  }

  work(): void {
    const { registry } = this.#services.broker;
    const exists = (key: string): boolean => registry.get(DELIVERY_QUEUE_KIND, key) !== undefined;
    const place = (key: string): void => {
      const queue = key as ChannelName;
      if (!exists(key)) this.#close(key, 'stop');
      else if (worksHere(this.#services, { queue })) this.#open(queue);
      else this.#close(key, 'drain');
    };
    const placeAll = (): void => registry.list(DELIVERY_QUEUE_KIND).forEach(({ key }) => place(key));
    const stops = [registry.watch(DELIVERY_QUEUE_KIND, place), watchWork(this.#services, exists, placeAll)];
    this.#unwatch = () => stops.forEach((stop) => stop());
    placeAll();
  }

  /** Aborts the attempts in flight and starts new loops, because their queues may have been deleted. */
  async clear(): Promise<void> {
    if (this.#unwatch === undefined) return;
    const stopped = this.stop();
    this.work();
    await stopped;
  }

  async drain(graceMs: number): Promise<void> {
    this.#stopWatching();
    const drained = Promise.all(
      [...this.#loops.values()].map(({ loop, held }) => loop.drain().then(() => held.close())),
    );
    await within(this.#services.clock, graceMs, Promise.all([drained, ...this.#ending.values()]));
  }

  async stop(): Promise<void> {
    this.#stopWatching();
    for (const key of [...this.#loops.keys()]) this.#close(key, 'stop');
    await Promise.all(Array.from(this.#ending, ([loop, ended]) => loop.stop().then(() => ended)));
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

  #stopWatching(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
  }

  #open(channel: ChannelName): void {
    if (this.#loops.has(channel)) return;
    const { broker, clock, log } = this.#services;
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
      holdsClockJumps: true,
      deliver: (delivery, signals) => this.#deliver(channel, held, delivery, signals),
      onInternalError: (error) =>
        log.error('Internal error in the delivery worker of targets', { channel, error }),
    });
    this.#loops.set(channel, { loop, held });
    loop.start();
  }

  #close(key: string, how: 'stop' | 'drain'): void {
    const { loop, held } = this.#loops.get(key) ?? {};
    if (loop === undefined) return;
    this.#loops.delete(key);
    const ending = loop[how]()
      .then(() => held?.close())
      .finally(() => this.#ending.delete(loop));
    this.#ending.set(loop, ending);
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
    if (!isRefused && held.hold(delivery, handOver)) return { kind: 'settled' };
    this.#counters.attempts++;
    // The dead-letter queue was chosen by the same owner.
    if (isRefused) handOver.target = { ...handOver.target, DeadLetterConfig: undefined };
    const job = { services, delivery, handOver, signals };
    const result = isRefused
      ? ABANDONED
      : await attempt(job).catch((error: unknown) => afterQuotaRefusal(job, error));
    if (result.kind !== 'failure') return result;
    return {
      kind: 'failed',
      report: { reason: result.reason },
      policy: () => decide(job, result, this.#counters),
    };
  }
}
