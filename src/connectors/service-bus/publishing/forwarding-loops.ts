import type { ChannelName } from '../../../core/channel-name.js';
import type { BrokerError } from '../../../core/errors.js';
import type { Delivery } from '../../../core/queue-types.js';
import { ConsumerSource, fixedWindow } from '../../kit/delivery/consumer-source.js';
import { DeliveryLoop } from '../../kit/delivery/delivery-loop.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { findEntity, type Entity } from '../entities/entity.js';
import { channelOf, DEAD_LETTERS, ENTITY_KIND } from '../entities/names.js';
import type { Forwarder } from './forwarder.js';

/** The messages of one queue, and their bytes, that are being moved at once. */
const WINDOW = 200;
const WINDOW_BYTES = 8 * 2 ** 20;

/** Runs a loop for each topic and each queue that forwards, on the node that leads its partition. */
export class ForwardingLoops {
  readonly #context: ServerContext;
  readonly #forwarder: Forwarder;
  /** By channel, with the id of the entity. */
  readonly #loops = new Map<ChannelName, { readonly id: string; readonly loop: DeliveryLoop<Delivery> }>();
  readonly #ending = new Set<Promise<void>>();
  #unwatch: readonly ((() => void) | undefined)[] = [];

  constructor(context: ServerContext, forwarder: Forwarder) {
    this.#context = context;
    this.#forwarder = forwarder;
  }

  start(): void {
    const { ownBroker, placement } = this.#context;
    const reviewAll = (): void => {
      for (const { key } of ownBroker.registry.list(ENTITY_KIND)) this.#review(key);
    };
    // The rest of a change, such as the entity's queue, may not have been applied when its registry entry is reported.
    const review = (key: string): void => queueMicrotask(() => this.#review(key));
    this.#unwatch = [ownBroker.registry.watch(ENTITY_KIND, review), placement.watch(reviewAll)];
    reviewAll();
  }

  async stop(): Promise<void> {
    for (const unwatch of this.#unwatch.values()) unwatch?.();
    this.#unwatch = [];
    for (const channel of [...this.#loops.keys()]) this.#end(channel);
    await Promise.all(this.#ending);
  }

  #review(key: string): void {
    if (this.#unwatch.length === 0) return;
    const entity = findEntity(this.#context.ownBroker.registry, key);
    for (const channel of [channelOf(key), channelOf(key + DEAD_LETTERS)]) {
      const wanted =
        entity && forwards(entity, channel) && this.#context.placement.owns({ queue: channel })
          ? entity
          : undefined;
      if (this.#loops.get(channel)?.id === wanted?.id) continue;
      this.#end(channel);
      if (wanted !== undefined) this.#begin(wanted, channel);
    }
  }

  #begin({ key, id }: Entity, channel: ChannelName): void {
    const { ownBroker: broker, clock, log } = this.#context;
    const warn = (error: BrokerError): void => {
      if (error.kind !== 'not-found' && error.kind !== 'lease-lost')
        log.warn('Failed to move a Service Bus message on; it will be tried again', { channel, error });
    };
    const loop = new DeliveryLoop<Delivery>({
      broker,
      clock,
      source: new ConsumerSource({
        broker,
        clock,
        window: fixedWindow(WINDOW),
        bytesMax: WINDOW_BYTES,
        request: () => ({ channel, dispatchMode: { kind: 'lease', leaseMs: 0 }, consumer: 'forwarding' }),
        onConsumeError: warn,
        onAttemptError: warn,
      }),
      deliver: async (delivery) => {
        const entity = findEntity(broker.registry, key);
        if (entity?.id !== id || !forwards(entity, channel)) return { kind: 'interrupted', isCounted: false };
        await this.#forwarder.forward(entity, channel, delivery);
        return { kind: 'settled' };
      },
      holdsClockJumps: true,
      onInternalError: (error) =>
        log.error('Internal error while forwarding a Service Bus message', { channel, error }),
    });
    this.#loops.set(channel, { id, loop });
    loop.start();
  }

  #end(channel: ChannelName): void {
    const ending = this.#loops
      .get(channel)
      ?.loop.stop()
      .finally(() => ending && this.#ending.delete(ending));
    this.#loops.delete(channel);
    if (ending !== undefined) this.#ending.add(ending);
  }
}

function forwards({ kind, channel: own, settings }: Entity, channel: ChannelName): boolean {
  return channel === own
    ? kind === 'topic' || settings.forwardTo !== ''
    : settings.forwardDeadLetteredMessagesTo !== '';
}
