import type { Broker } from '../../../core/broker-api.ts';
import type { BrowsedMessage, MessageRange, MessageRef } from '../../../core/browse-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { hasRoute } from '../../../core/queue-state.ts';
import { BrokerError } from '../../../core/errors.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { QueueSettings, LeaseToken } from '../../../core/queue-types.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';
import { WORKER_MOVE, requireStored } from '../../kit/delivery/move.ts';
import type { MqttConfig } from '../config.ts';
import { keyOf, PREFIX, QUEUE_KIND } from '../topics/names.ts';
import type { OutgoingMessage } from '../../../core/message.ts';

export type Limits = Partial<Pick<QueueSettings, 'durable' | 'maxLength' | 'maxLengthBytes' | 'overflow'>>;

const PAGE = { max: 500, maxBytes: 4 * 1024 * 1024 };

/** A full queue drops the newest message. The oldest may be one that the client has seen and has yet to acknowledge. */
export function subscriberLimits(config: MqttConfig, durable: boolean): Limits {
  return {
    durable,
    maxLength: config.maxQueuedMessages,
    maxLengthBytes: config.maxQueuedBytes,
    overflow: 'reject',
  };
}

/** The registry entries of the queues whose names have this prefix. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- the prefix decides the type
export function recordsWith<Record>(
  registry: RegistryView,
  prefix: string,
): readonly (readonly [ChannelName, Record])[] {
  const entries = registry.scan<Record>(QUEUE_KIND, keyOf(prefix), keyOf(prefix));
  return Array.from(entries, ({ key, value }) => [(PREFIX + key) as ChannelName, value]);
}

/** The connector's queues, each with the registry entry that says what it is for. */
export class Queues {
  readonly #broker: Broker;
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  hasRoute(channel: ChannelName): boolean {
    return hasRoute(this.#broker, channel);
  }

  get registry(): RegistryView {
    return this.#broker.registry;
  }

  /** Stores the copy and acknowledges the delivery atomically. */
  async move(delivery: LeaseToken, copy: OutgoingMessage): Promise<void> {
    const outcomes = await this.#broker.send([copy], { ...WORKER_MOVE, form: 'due', acks: [delivery] });
    requireStored(outcomes);
  }

  /** A queue's messages in the order of their sequences. A missing queue has none. */
  async *pagesOf(channel: ChannelName, range: MessageRange): AsyncGenerator<readonly BrowsedMessage[]> {
    let after: number | undefined = range.after;
    while (after !== undefined && this.exists(channel)) {
      const page = await this.#broker.browse({ channel, select: { ...range, after }, ...PAGE });
      yield page.messages;
      after = page.last;
    }
  }

  /** Leaves those that are in flight. */
  async discard(channel: ChannelName, messages: readonly MessageRef[], reason: string): Promise<void> {
    const orders = messages.map(({ sequence, enqueuedAt }) => ({ sequence, enqueuedAt }));
    if (orders.length > 0)
      await this.#broker.take({ channel, orders, inFlight: 'leave', reason, client: '' });
  }

  /** Runs `work` after the earlier work on this queue. `save` and `remove` read the store before they change it, so they need this. */
  inTurn<T>(channel: ChannelName, work: () => Promise<T>): Promise<T> {
    const result = this.#turns.get(channel)?.then(work) ?? Promise.resolve().then(work);
    const end = (): void => {
      if (this.#turns.get(channel) === turn) this.#turns.delete(channel);
    };
    const turn: Promise<void> = result.then(end, end);
    this.#turns.set(channel, turn);
    return result;
  }

  /** Resolves when all work that has been asked for so far has ended. */
  async whenIdle(): Promise<void> {
    await Promise.all(this.#turns.values());
  }

  recordOf(channel: ChannelName): unknown {
    return this.#broker.registry.get(QUEUE_KIND, keyOf(channel))?.value;
  }

  exists(channel: ChannelName): boolean {
    return this.recordOf(channel) !== undefined && this.#broker.queueStats(channel) !== undefined;
  }

  /** A name that is an alias shares another protocol's queue, which is neither created, changed nor deleted here. */
  isAlias(channel: ChannelName): boolean {
    return this.#broker.resolve(channel) !== channel;
  }

  /** The sequence of the queue's newest message. A queue continues the sequences of an earlier one with its name. */
  lastSequenceOf(channel: ChannelName): number {
    return this.#broker.queueStats(channel)?.lastSequence ?? 0;
  }

  /** What the queue holds, including the messages in flight. */
  loadOf(channel: ChannelName): { messages: number; bytes: number } {
    const { ready = 0, inFlight = 0, bytes = 0 } = this.#broker.queueStats(channel) ?? {};
    return { messages: ready + inFlight, bytes };
  }

  /** Makes the queue and its entry as given, and writes only what differs. */
  async save(channel: ChannelName, record: object, limits: Limits): Promise<void> {
    const stored = this.recordOf(channel);
    const changes = this.isAlias(channel) ? [] : this.#queueChanges(channel, limits, stored !== undefined);
    const json = JSON.stringify(record);
    if (json !== JSON.stringify(stored))
      changes.push({ do: 'put', kind: QUEUE_KIND, key: keyOf(channel), value: JSON.parse(json) });
    if (changes.length > 0) await this.#broker.change(changes);
  }

  #queueChanges(channel: ChannelName, settings: Limits, isOwned: boolean): Change[] {
    const current = this.#broker.queueStats(channel)?.settings;
    if (current === undefined) return [{ do: 'create-queue', channel, settings, at: ON_CONTROLLER }];
    if (!isOwned)
      throw new BrokerError(
        'already-exists',
        `MQTT needs the name '${channel}', which a native queue has. Delete that queue`,
      );
    const isSame = Object.entries(settings).every(([name, value]) => current[name as keyof Limits] === value);
    return isSame ? [] : [{ do: 'update-queue', channel, settings }];
  }

  /** Does nothing for a name that has no entry. */
  async remove(channel: ChannelName): Promise<void> {
    if (this.recordOf(channel) === undefined) return;
    const entry: Change = { do: 'remove', kind: QUEUE_KIND, key: keyOf(channel) };
    await this.#broker.change(this.isAlias(channel) ? [entry] : [{ do: 'delete-queue', channel }, entry]);
  }
}
