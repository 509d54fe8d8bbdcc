import { ownBrokerOf } from '../../../../core/access/own-authority.js';
import type { Broker } from '../../../../core/broker-api.js';
import { channelName } from '../../../../core/channel-name.js';
import { BrokerError } from '../../../../core/errors.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import { roomIn } from '../../../../core/queue-state.js';
import type { ConnectionContext } from '../../connection/context.js';
import type { Queue } from '../../model/types.js';
import { MIGRATION_LIMITS } from '../limits.js';
import type { Answers, QueueName, Requests } from '../steps.js';
import { countMessages } from './held-messages.js';
import { queueMessage } from './moved-message.js';
import { StreamIntake } from './stream-intake.js';

const MISSING = 'it does not exist in Polymq';
const FULL = 'it is full in Polymq. Start its consumers there, or raise its length limit';

/** Stores the messages of a migration in their queues, without routing them and without making a queue drop any. */
export class Intake {
  readonly #context: ConnectionContext;
  readonly #broker: Broker;
  /** By stream and source. */
  readonly #streams = new WeakMap<Queue, Map<string, StreamIntake>>();

  constructor(context: ConnectionContext) {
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
    const refusal = await this.#send(messages.slice(0, fitting.stored));
    const outcome = refusal === undefined ? fitting : { stored: 0, refusal };
    return { ...outcome, ...(await this.#rescue(queue, messages, outcome.stored)) };
  }

  async counts({ queues }: Requests['counts']): Promise<Answers['counts']> {
    const found = await Promise.all(queues.map((name) => this.#find(name)));
    return { counts: found.map((queue) => (queue === undefined ? 0 : countMessages(this.#broker, queue))) };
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
      const outcomes = await this.#broker.send(messages, { allOrNothing: true, createMissing });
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
