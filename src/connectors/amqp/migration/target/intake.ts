import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import { channelName, type ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import { roomIn } from '../../../../core/queue-state.ts';
import type { ConnectionContext } from '../../connection/context.ts';
import { consumerCount, type Queue } from '../../model/types.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { Answers, QueueName, QueueUsage, Requests, TakenMessage } from '../steps.ts';
import { countMessages } from './held-messages.ts';
import { queueMessage, contentOf } from './moved-message.ts';
import { nextTurn } from '../../../../base/turn.ts';
import { scanProperties } from '../../wire/property-scan.ts';
import { takeHeader } from '../broker-headers.ts';
import { RepeatCounter } from './repeats.ts';

const MISSING = 'it does not exist in Polymq';
const FULL = 'it is full in Polymq. Start its consumers there, or raise its length limit';

/** Appends each message of a RabbitMQ stream once. A copy's note has its offset there, so no other record can be ahead or behind. */
class StreamIntake {
  readonly #broker: Broker;
  readonly #channel: ChannelName;
  readonly #notePrefix: string;
  /** The next offset after all calls so far, or undefined if it must be read from the log. */
  #next: Promise<number | undefined> = Promise.resolve(undefined);

  constructor(broker: Broker, channel: ChannelName, source: string) {
    this.#broker = broker;
    this.#channel = channel;
    this.#notePrefix = `${JSON.stringify(source)} offset `;
  }

  /** Skips the messages that the stream has already, and resolves with the next offset. */
  append(messages: readonly TakenMessage[], clientId: string): Promise<number> {
    const appended = this.#next.then(async (known) => {
      let next = known ?? (await this.#findNext());
      const events: OutgoingMessage[] = [];
      for (const taken of messages) {
        const { value: offset, rest } = takeHeader(
          Buffer.from(taken.properties, 'base64'),
          'x-stream-offset',
        );
        if (offset === undefined)
          throw new BrokerError('invalid-argument', 'A message for a stream has no x-stream-offset.');
        if (offset < next) continue;
        // It throws for properties that no consumer could read.
        scanProperties(rest, 0, rest.length);
        events.push({
          ...contentOf(taken, rest),
          channel: this.#channel,
          clientId,
          note: `${this.#notePrefix}${offset}`,
        });
        next = offset + 1;
      }
      if (events.length > 0) await this.#broker.append(events);
      return next;
    });
    this.#next = appended.catch(() => undefined);
    return appended;
  }

  /** Searches backwards, past what applications have published here. */
  async #findNext(): Promise<number> {
    const { firstSequence = 1, lastSequence = 0 } = this.#broker.logStats(this.#channel) ?? {};
    const { batch } = MIGRATION_LIMITS;
    for (let last = lastSequence; last >= Math.max(firstSequence, 1); last -= batch) {
      const offset = await this.#lastOffsetIn(Math.max(last - batch + 1, 1), last);
      if (offset !== undefined) return offset + 1;
    }
    return 0;
  }

  async #lastOffsetIn(first: number, last: number): Promise<number | undefined> {
    let offset: number | undefined;
    for (let fromSequence = first; fromSequence <= last;) {
      const max = last - fromSequence + 1;
      const events = await this.#broker.readLog({
        channel: this.#channel,
        fromSequence,
        max,
        maxBytes: MIGRATION_LIMITS.batchBytes,
      });
      for (const { message } of events)
        if (message.note?.startsWith(this.#notePrefix) === true)
          offset = Number(message.note.slice(this.#notePrefix.length));
      fromSequence = (events.at(-1)?.sequence ?? last) + 1;
      await nextTurn();
    }
    return offset;
  }
}

type AddRepeats = (source: string, count: number) => Promise<unknown>;

/** Stores the messages of a migration in their queues, without routing them and without making a queue drop any. */
export class Intake {
  readonly #context: ConnectionContext;
  readonly #broker: Broker;
  /** By stream and source. */
  readonly #streams = new WeakMap<Queue, Map<string, StreamIntake>>();
  readonly #repeats = new WeakMap<Queue, RepeatCounter>();
  readonly #addRepeats: AddRepeats;

  constructor(context: ConnectionContext, addRepeats: AddRepeats) {
    this.#addRepeats = addRepeats;
    this.#context = context;
    this.#broker = ownBrokerOf(context);
  }

  /** The command asks before it takes messages, because one that it gives back has used a delivery. */
  async room(request: Requests['room']): Promise<Answers['room']> {
    const queue = await this.#find(request);
    if (queue === undefined) return { room: 0, position: 0, refusal: MISSING };
    const position =
      queue.type === 'stream'
        ? await this.#streamOf(queue, request.source).append([], '')
        : (this.#broker.queueStats(queue.channel)?.lastSequence ?? 0);
    const alarm = this.#broker.resourceAlarm();
    if (alarm !== undefined) return { room: 0, position, refusal: `Polymq takes no messages: ${alarm}` };
    const overQuota = this.#context.clients.storageQuotas?.refusalOf([queue]);
    if (overQuota !== undefined) return { room: 0, position, refusal: overQuota.message };
    const limits = roomIn(this.#broker, queue.channel);
    let room = 0;
    while (room < MIGRATION_LIMITS.batch && limits?.take(0) !== false) room++;
    return { room, position, ...(room === 0 && { refusal: FULL }) };
  }

  async store(request: Requests['store'], clientId: string): Promise<Answers['store']> {
    const { topology } = this.#context;
    const queue = await this.#find(request);
    if (queue === undefined) return { stored: 0, refusal: MISSING };
    if (queue.type === 'stream') {
      await this.#streamOf(queue, request.source).append(request.messages, clientId);
      return { stored: request.messages.length };
    }
    topology.touch(queue);
    const place = {
      mapping: topology.mapping,
      vhost: request.vhost,
      queue,
      clientId,
      deliveriesMax: this.#deliveriesMax(queue),
    };
    const messages = request.messages.map((taken) => queueMessage(taken, place));
    const fitting =
      request.refusal === undefined
        ? this.#fitting(queue, messages)
        : { stored: 0, refusal: request.refusal };
    const repeats = await this.#countRepeats(queue, {
      ...request,
      messages: request.messages.slice(0, fitting.stored),
    });
    const refusal = await this.#send(messages.slice(0, fitting.stored));
    const outcome = refusal === undefined ? fitting : { stored: 0, refusal };
    return { ...outcome, repeats, ...(await this.#rescue(queue, messages, outcome.stored)) };
  }

  async counts({ queues }: Requests['counts']): Promise<Answers['counts']> {
    const found = await Promise.all(queues.map((name) => this.#find(name)));
    for (const queue of found) if (queue !== undefined) this.#context.topology.touch(queue);
    const usage = found.map((queue) => this.#usageOf(queue));
    return { counts: usage.map(({ messages }) => messages), usage };
  }

  #usageOf(queue: Queue | undefined): QueueUsage {
    const stats = queue && this.#broker.queueStats(queue.channel, true);
    const polledAt = stats?.activity?.lastReceiveAt || -Infinity;
    return {
      messages: queue === undefined ? 0 : countMessages(this.#broker, queue),
      consumers: Math.max(queue === undefined ? 0 : consumerCount(queue), stats?.consumers ?? 0),
      isPolled: this.#context.clock.now() < polledAt + MIGRATION_LIMITS.polledMs,
      expired: stats?.expired ?? 0,
    };
  }

  /** They are added to the total before the messages are stored, so that no crash makes it too low. */
  async #countRepeats(queue: Queue, request: Requests['store']): Promise<number> {
    const counter = this.#repeats.getOrInsertComputed(queue, () => new RepeatCounter());
    const repeats = counter.count(request, this.#broker.queueStats(queue.channel)?.lastSequence ?? 0);
    if (repeats > 0) await this.#addRepeats(request.source, repeats);
    return repeats;
  }

  #fitting({ channel }: Queue, messages: readonly OutgoingMessage[]): Answers['store'] {
    const room = roomIn(this.#broker, channel);
    for (const [stored, { body }] of messages.entries()) {
      if (body.length > this.#context.config.maxMessageSize)
        return {
          stored,
          refusal: `a message has ${body.length} bytes. Raise CONNECTORS_AMQP_MAX_MESSAGE_SIZE`,
        };
      if (room?.take(body.length) === false) return { stored, refusal: FULL };
    }
    return { stored: messages.length };
  }

  /** Resolves with the reason if the messages were refused. */
  async #send(messages: readonly OutgoingMessage[], createMissing = false): Promise<string | undefined> {
    if (messages.length === 0) return undefined;
    try {
      const outcomes = await this.#broker.send(messages, { form: 'send', allOrNothing: true, createMissing });
      return outcomes.find((one) => !one.ok)?.error.message;
    } catch (caught) {
      // After any other error, they may have been stored.
      if (caught instanceof BrokerError && (caught.kind === 'limit' || caught.errorCode === 'storage-quota'))
        return caught.message;
      throw caught;
    }
  }

  /** RabbitMQ drops a refused message that comes back from its last allowed delivery, so such a message goes to a queue without limits. */
  async #rescue(
    queue: Queue,
    messages: readonly OutgoingMessage[],
    stored: number,
  ): Promise<Partial<Answers['store']>> {
    const limit = this.#deliveriesMax(queue) ?? Infinity;
    const last = messages.slice(stored).filter(({ past }) => (past?.deliveries ?? 0) + 1 >= limit);
    if (last.length === 0) return {};
    const channel = channelName(`refused.${queue.channel}`);
    const refusal = await this.#send(
      last.map((one) => ({ ...one, channel, policy: undefined })),
      true,
    );
    return refusal === undefined
      ? { rescued: last.map((one) => messages.indexOf(one)), rescuedTo: channel }
      : {};
  }

  #deliveriesMax({ channel }: Queue): number | undefined {
    return this.#broker.queueStats(channel)?.settings.deadLetter?.maxReceiveCount;
  }

  async #find({ vhost, name }: QueueName): Promise<Queue | undefined> {
    const { queues, bridgeQueue } = this.#context.topology.vhosts.known(vhost) ?? {};
    const queue = queues?.get(name) ?? (bridgeQueue?.queue.name === name ? bridgeQueue.queue : undefined);
    if (queue !== undefined) await this.#broker.refresh([queue.channel]);
    return queue;
  }

  #streamOf(queue: Queue, source: string): StreamIntake {
    const bySource = this.#streams.get(queue) ?? new Map<string, StreamIntake>();
    const intake = bySource.get(source) ?? new StreamIntake(this.#broker, queue.channel, source);
    this.#streams.set(queue, bySource.set(source, intake));
    return intake;
  }
}
