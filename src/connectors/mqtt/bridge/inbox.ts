import { realTime } from '../../../base/clock.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { ConsumerSource } from '../../kit/delivery/consumer-source.ts';
import { DeliveryLoop, RECOVERY_MS } from '../../kit/delivery/delivery-loop.ts';
import { applyOutcome, type Outcome } from '../../kit/delivery/outcome.ts';
import { formatBytes, NO_BODY } from '../../kit/portable/message.ts';
import type { InboxReader } from '../../kit/topic-bridge.ts';
import { expiryOf } from '../messages/message.ts';
import { fromPortable, isOpenTopic } from '../messages/portable.ts';
import type { Parts } from '../parts.ts';
import type { Publisher } from '../publishing/publisher.ts';
import type { Limits } from '../store/queues.ts';
import { INBOX_CHANNEL } from '../topics/names.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { isEmpty } from '../../../core/queue-state.ts';
import { targetOfQueue } from '../../kit/delivery/target-failures.ts';

const MIB = 1024 * 1024;
/** Beyond these, the exchange's publishers are refused as by any full queue. */
const LIMITS: Limits = { maxLength: 1_000_000, maxLengthBytes: 512 * MIB, overflow: 'reject' };
/** Of the messages that are being passed on at once. */
const WINDOW = { messages: 1024, bytes: 16 * MIB };

const FAILED = "Failed to pass an exchange's messages to MQTT subscribers, and will try again";
const NO_TOPIC: Outcome = {
  kind: 'done',
  report: {
    event: 'dropped',
    dropReason: 'undeliverable',
    reason: 'it has no routing key that is an MQTT topic to which a client may publish',
  },
};

/**
 * Publishes the messages that the exchange has put into the inbox. Each leaves the inbox in the journal entry that stores its copies, so a
 * crash neither loses nor repeats it. With the bridge off, it passes on what is left and then removes the queue.
 */
export class Inbox {
  readonly #parts: Parts;
  readonly #publisher: Publisher;
  readonly #isOn: boolean;
  #loop: DeliveryLoop<Delivery> | undefined;
  #source: ConsumerSource | undefined;
  #pausedUntil = 0;

  constructor(parts: Parts, publisher: Publisher) {
    this.#parts = parts;
    this.#publisher = publisher;
    this.#isOn = parts.context.bridge?.plan !== undefined;
  }

  /** Call it when all subscriptions have been restored. */
  async start(): Promise<void> {
    const { context, tree, warn } = this.#parts;
    if (!this.#isOn && (await this.#removeIfEmpty())) return;
    const read = await context.bridge?.loadReader?.();
    if (read === undefined) {
      context.log.warn(
        `The queue ${INBOX_CHANNEL} holds messages of an exchange for MQTT subscribers. They wait for a start with CONNECTORS_AMQP_ENABLE=true`,
      );
      return;
    }
    if (this.#isOn) {
      await this.#create().catch((error: unknown) => warn(FAILED, error));
      this.#answerWith((topic) => isOpenTopic(topic) && tree.match(topic).length > 0);
    }
    this.#consume(read);
  }

  async stop(): Promise<void> {
    await this.#loop?.stop();
  }

  /** Logs what will surprise the operator. */
  checkExchange(): void {
    const { config, context } = this.#parts;
    const exchange = context.bridge?.exchange;
    const problem = exchange?.problem();
    if (problem !== undefined) context.log.warn(`MQTT refuses all publishes, because ${problem}`);
    if (exchange?.hasUsers === true && config.users.length === 0 && !context.identity.required)
      context.log.warn(
        `MQTT clients need no password, and can read and write the exchange '${config.exchange}'. Set CONNECTORS_MQTT_USERS to protect it`,
      );
  }

  #answerWith(hasSubscribers: (topic: string) => boolean): void {
    const { context, tree } = this.#parts;
    const { bridge } = context;
    const exchange = bridge?.exchange;
    if (bridge === undefined || exchange === undefined) return;
    bridge.hasSubscribers = hasSubscribers;
    bridge.filters = () => tree.filters();
    bridge.queuesOf = (topic) =>
      isOpenTopic(topic) ? this.#publisher.queuingSubscribers(topic, 2).map(({ channel }) => channel) : [];
    tree.onFiltersChange = () => exchange.subscribersChanged();
    exchange.subscribersChanged();
  }

  #create(): Promise<void> {
    const { queues } = this.#parts;
    return queues.inTurn(INBOX_CHANNEL, () => queues.save(INBOX_CHANNEL, {}, LIMITS));
  }

  /** Returns whether the inbox is empty. */
  async #removeIfEmpty(): Promise<boolean> {
    const { queues, warn } = this.#parts;
    if (queues.recordOf(INBOX_CHANNEL) === undefined) return true;
    if (!isEmpty(ownBrokerOf(this.#parts).queueStats(INBOX_CHANNEL))) return false;
    // An attempt of the loop calls this, so it cannot wait for the loop.
    void this.#loop?.drain();
    await queues
      .inTurn(INBOX_CHANNEL, () => queues.remove(INBOX_CHANNEL))
      .catch((error: unknown) => warn(`Failed to remove the empty queue ${INBOX_CHANNEL}`, error));
    return true;
  }

  #consume(read: InboxReader): void {
    const { context, warn } = this.#parts;
    const { clock } = context;
    const broker = ownBrokerOf(this.#parts);
    const onError = (error: unknown): void => warn(FAILED, error);
    this.#source = new ConsumerSource({
      broker,
      clock: realTime(clock),
      window: { room: (running) => WINDOW.messages - running, pausedUntil: () => this.#pausedUntil },
      bytesMax: WINDOW.bytes,
      request: () => ({
        channel: INBOX_CHANNEL,
        consumer: 'MQTT subscribers',
        dispatchMode: { kind: 'lease', leaseMs: 0 },
      }),
      ...(this.#isOn && { prepare: () => this.#create() }),
      onConsumeError: onError,
      onAttemptError: onError,
    });
    this.#loop = new DeliveryLoop({
      broker,
      clock,
      source: this.#source,
      failures: { events: context.events, targetOf: () => targetOfQueue(INBOX_CHANNEL, 'MQTT subscribers') },
      holdsClockJumps: true,
      onInternalError: onError,
      deliver: async (delivery) => {
        const outcome = await this.#publish(delivery, read);
        if (this.#isOn) return outcome;
        await applyOutcome(broker, [delivery], outcome, false);
        await this.#removeIfEmpty();
        return { kind: 'settled' };
      },
    });
    this.#loop.start();
  }

  async #publish(delivery: Delivery, read: InboxReader): Promise<Outcome> {
    const { config, context } = this.#parts;
    const { message: stored, expiresAt: deadline } = delivery;
    const bridged = read(stored);
    const topic = formatBytes(bridged?.key ?? NO_BODY);
    if (bridged === undefined || !isOpenTopic(topic)) return NO_TOPIC;
    const now = context.clock.now();
    const seconds = deadline === 0 ? undefined : (deadline - now) / 1000;
    const expiresAt = Math.round(expiryOf(seconds, config.capabilities.maxMessageExpirySeconds, now));
    const error = await new Promise<BrokerError | undefined>((done) => {
      this.#publisher.publish({
        message: { ...fromPortable(topic, bridged), expiresAt },
        clientId: stored.clientId,
        note: stored.note,
        id: stored.hasOwnId ? stored.id : undefined,
        toExchange: 'never',
        fromInbox: delivery,
        mustFollow: true,
        done,
      });
    });
    // A message without a queued copy has no journal entry that could have removed it.
    if (error === undefined) return { kind: ownBrokerOf(this.#parts).holds(delivery) ? 'done' : 'settled' };
    if (error.kind === 'lease-lost') return { kind: 'settled' };
    this.#pause(error);
    return { kind: 'interrupted', cause: 'unsent', error: error.message };
  }

  /** Takes no more messages for a while, so that none overtakes those that return to the inbox. */
  #pause(error: BrokerError): void {
    const { context, warn } = this.#parts;
    warn(FAILED, error);
    this.#pausedUntil = realTime(context.clock).now() + RECOVERY_MS;
    this.#source?.applyWindow();
  }
}
