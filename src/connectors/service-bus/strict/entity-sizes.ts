import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { subscriptionsOf, totalMegabytesOf, type Entity } from '../entities/entity.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import { refusal } from './refusal.ts';
import { SERVICE_BUS_POINTS } from './strict-points.ts';

/** An entity is measured again once this share of its maximum size has been sent to it, because that visits all its subscriptions. */
const UNMEASURED_SHARE = 1 / 1024;

/** Applies `MaxSizeInMegabytes` as Azure does. The core limits only the ready messages of one queue. */
export class EntitySizes {
  readonly #context: ServerContext;
  /** The bytes that may be sent before the next measurement. */
  readonly #allowances = new WeakMap<Entity['settings'], number>();

  constructor(context: ServerContext) {
    this.#context = context;
  }

  check(entity: Entity, messages: readonly ServiceBusMessage[]): void {
    const { path, settings } = entity;
    const bytesMax = totalMegabytesOf(settings) * 2 ** 20;
    const step = bytesMax * UNMEASURED_SHARE;
    const left = messages.reduce(
      (rest, { sizeBytes }) => rest - sizeBytes,
      this.#allowances.get(settings) ?? step,
    );
    this.#allowances.set(settings, left);
    if (left > 0) return;
    const bytes = this.#measure(entity);
    if (bytes >= bytesMax)
      this.#context.strict.hit(
        SERVICE_BUS_POINTS['servicebus-full-entity'],
        path,
        `The maximum entity size has been reached or exceeded for '${path}'. It has ${bytes} bytes with its dead letters, and Azure allows ${bytesMax}.`,
        refusal('amqp:resource-limit-exceeded'),
      );
    this.#allowances.set(settings, step);
  }

  /** Subscriptions may share their messages, so a topic is at least as large as its fullest one. */
  #measure(entity: Entity): number {
    const { ownBroker } = this.#context;
    const subscriptions = entity.kind === 'topic' ? subscriptionsOf(ownBroker.registry, entity) : [];
    const queues = [entity, ...subscriptions].map((one) => [
      one.channel,
      one.deadLetters,
      one.transferDeadLetters,
    ]);
    // No send waits for another node's counts. They serve the next measurement.
    ownBroker.refresh(queues.flat(), { waitsForLeader: false, skipsWrites: true })?.catch(() => undefined);
    const [own = 0, ...others] = queues.map((channels) =>
      channels.reduce((sum, channel) => sum + (ownBroker.queueStats(channel)?.bytes ?? 0), 0),
    );
    return own + others.reduce((most, bytes) => Math.max(most, bytes), 0);
  }
}
