import { Slice } from '../../../base/slices.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Delivery, SettleReport } from '../../../core/queue-types.ts';
import { MOVE_COPIES_MAX, QueueMove, type Moved } from '../../kit/delivery/queue-move.ts';
import { formatBytes, NO_BODY } from '../../kit/portable/message.ts';
import type { InboxReader } from '../../kit/topic-bridge.ts';
import { expiryOf } from '../messages/message.ts';
import { fromPortable, isOpenTopic } from '../messages/portable.ts';
import type { Parts } from '../parts.ts';
import type { Publication, Publisher } from '../publishing/publisher.ts';
import type { Limits } from '../store/queues.ts';
import type { Write } from '../store/writer.ts';
import { INBOX_CHANNEL, STATE_CHANNEL } from '../topics/names.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { isEmpty } from '../../../core/queue-state.ts';

const MIB = 1024 * 1024;
/** Beyond these, the exchange's publishers are refused as by any full queue. */
const LIMITS: Limits = { maxLength: 1_000_000, maxLengthBytes: 512 * MIB, overflow: 'reject' };

const FAILED = "Failed to pass an exchange's messages to MQTT subscribers, and will try again";
const NO_TOPIC: SettleReport = {
  event: 'dropped',
  dropReason: 'undeliverable',
  reason: 'it has no routing key that is an MQTT topic to which a client may publish',
};

/**
 * Publishes the messages that the exchange has put into the inbox. Each leaves the inbox in the journal entry that stores its copies, so a
 * crash neither loses nor repeats it. With the bridge off, it passes on what is left and then removes the queue.
 */
export class Inbox {
  readonly #parts: Parts;
  readonly #publisher: Publisher;
  readonly #isOn: boolean;
  readonly #slice = new Slice();
  #loop: QueueMove | undefined;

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
    // A move of the loop calls this, so it cannot wait for the loop.
    void this.#loop?.stop();
    await queues
      .inTurn(INBOX_CHANNEL, () => queues.remove(INBOX_CHANNEL))
      .catch((error: unknown) => warn(`Failed to remove the empty queue ${INBOX_CHANNEL}`, error));
    return true;
  }

  #consume(read: InboxReader): void {
    const { context } = this.#parts;
    this.#loop = new QueueMove({
      broker: ownBrokerOf(this.#parts),
      clock: context.clock,
      log: context.log,
      events: context.events,
      channel: INBOX_CHANNEL,
      consumer: 'MQTT subscribers',
      waiting: "An exchange's messages wait to be passed to MQTT subscribers",
      targetName: () => 'MQTT subscribers',
      move: (deliveries) => this.#move(deliveries, read),
      ...(this.#isOn && { onMissing: () => this.#create() }),
    });
  }

  async #move(deliveries: readonly Delivery[], read: InboxReader): Promise<Moved> {
    if (this.#slice.isSpent()) await this.#slice.next();
    const writes: Write[] = [];
    const withoutTopic: Delivery[] = [];
    let count = 0;
    let copies = 0;
    for (const delivery of deliveries) {
      const write = this.#prepare(delivery, read);
      if (write instanceof BrokerError) {
        if (count === 0) throw write;
        break;
      }
      if (write === undefined) withoutTopic.push(delivery);
      else writes.push(write);
      count++;
      copies += write?.messages.length ?? 0;
      if (copies >= MOVE_COPIES_MAX || this.#slice.isSpent()) break;
    }
    await this.#store(writes);
    const broker = ownBrokerOf(this.#parts);
    const settlement = { kind: 'ack' } as const;
    if (withoutTopic.length > 0) await broker.settle({ tokens: withoutTopic, settlement, report: NO_TOPIC });
    // A message without a queued copy has no journal entry that could have removed it.
    const unqueued = deliveries.slice(0, count).filter((delivery) => broker.holds(delivery));
    if (unqueued.length > 0) await broker.settle({ tokens: unqueued, settlement });
    if (!this.#isOn) await this.#removeIfEmpty();
    return { count };
  }

  /** Returns the write that publishes the message, or its refusal. Undefined if the message has no topic. */
  #prepare(delivery: Delivery, read: InboxReader): Write | BrokerError | undefined {
    const { config, context } = this.#parts;
    const { message: stored, expiresAt: deadline } = delivery;
    const bridged = read(stored);
    const topic = formatBytes(bridged?.key ?? NO_BODY);
    if (bridged === undefined || !isOpenTopic(topic)) return undefined;
    const now = context.clock.now();
    const seconds = deadline === 0 ? undefined : (deadline - now) / 1000;
    const expiresAt = Math.round(expiryOf(seconds, config.capabilities.maxMessageExpirySeconds, now));
    let result: Write | BrokerError | undefined;
    const publication: Publication = {
      message: { ...fromPortable(topic, bridged), expiresAt },
      clientId: stored.clientId,
      note: stored.note,
      id: stored.hasOwnId ? stored.id : undefined,
      toExchange: 'never',
      fromInbox: delivery,
      mustFollow: true,
      done: (error) => (result ??= error),
    };
    this.#publisher.publish(publication, { write: (write) => (result = write) });
    return result;
  }

  /** Stores the writes as one, so that all of them succeed or none does. */
  #store(writes: readonly Write[]): Promise<void> {
    const isState = ({ channel }: OutgoingMessage): number => Number(channel === STATE_CHANNEL);
    const messages = writes.flatMap((write) => write.messages).sort((a, b) => isState(a) - isState(b));
    const acks = writes.flatMap((write) => write.acks ?? []);
    return new Promise((resolve, reject) => {
      const done: Write['done'] = (error, refused) => {
        for (const write of writes) write.done(error, refused);
        if (error === undefined) resolve();
        else reject(error);
      };
      const lowMemory = ownBrokerOf(this.#parts).memoryRefusal(messages);
      if (lowMemory === undefined) this.#parts.writer.write({ messages, acks, done });
      else done(new BrokerError('unavailable', lowMemory), new Set());
    });
  }
}
