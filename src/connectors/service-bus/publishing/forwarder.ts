import { Slice, runAtOnce } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { keptBySender, type OutgoingMessage } from '../../../core/message.ts';
import type { Ack, Delivery, SettleReport } from '../../../core/queue-types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import type { Entities } from '../entities/entities.ts';
import { findEntity, type Entity } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import { deadLetteredFor } from '../messages/dead-letters.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { checkSend } from './checks.ts';
import { deadLetterTo, type Sending } from './outgoing.ts';
import { sendInParts } from '../../kit/fan-out/fan-out.ts';
import type { Router } from './router.ts';
import { WORKER_MOVE, requireMoved } from '../../kit/delivery/move.ts';
import { MOVE_COPIES_MAX, type Moved } from '../../kit/delivery/queue-move.ts';

const HOPS_MAX = 4;
/** One move takes no further message once its copies have this many bytes. It bounds how far a move can exceed a storage quota. */
const MOVE_BYTES_MAX = 2 * 2 ** 20;
/** While a target refuses messages, this many of their dead letters share a journal entry. */
const JOINED_DEAD_LETTERS_MAX = 64;

/** What becomes of one message. */
interface Step {
  readonly delivery: Delivery;
  readonly sends: readonly OutgoingMessage[];
  readonly report: SettleReport;
  /** The entity to which it is forwarded. */
  readonly target?: Entity;
  /** Why it becomes a dead letter instead. */
  readonly refusal?: string;
}

export interface ForwarderParts {
  readonly config: ServiceBusConfig;
  readonly context: ServerContext;
  readonly router: Router;
  readonly entities: Entities;
  readonly onSent: (entity: Entity, count: number) => void;
}

/** Moves messages on: from a topic's queue to its subscriptions, or from another queue to its forwarding target. */
export class Forwarder {
  readonly #parts: ForwarderParts;
  readonly #slice = new Slice();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
  }

  /** Moves the first of the deliveries. `queue` is the entity's own queue or its dead-letter queue. */
  async forward(source: Entity, queue: ChannelName, deliveries: readonly Delivery[]): Promise<Moved> {
    if (this.#slice.mustQueue()) await this.#slice.next();
    const steps: Step[] = [];
    let copies = 0;
    let bytes = 0;
    for (const delivery of deliveries) {
      const step =
        source.kind === 'topic' ? this.#publish(source, delivery) : this.#transfer(source, queue, delivery);
      steps.push(step);
      copies += step.sends.length;
      bytes +=
        step.sends.length * (delivery.message.body.length + (delivery.message.origin?.bytes.length ?? 0));
      if (copies >= MOVE_COPIES_MAX || bytes >= MOVE_BYTES_MAX || this.#slice.isSpent()) break;
    }
    try {
      await this.#store(source, steps);
      return { count: steps.length, error: steps.at(-1)?.refusal };
    } catch (error) {
      // A topic waits for a full subscription. A queue dead-letters what its full target refuses.
      if (source.kind === 'topic' || refusalOf(error) === undefined) throw error;
      return this.#storeSingly(source, queue, steps);
    }
  }

  /** Finds out which messages the target refuses. Their dead letters are stored with the next attempt, so that each costs no write. */
  async #storeSingly(source: Entity, queue: ChannelName, steps: readonly Step[]): Promise<Moved> {
    const deadLetters: Step[] = [];
    for (const step of steps) {
      if (this.#slice.isSpent()) await this.#slice.next();
      if (step.refusal !== undefined) deadLetters.push(step);
      else {
        try {
          await this.#store(source, [...deadLetters, step]);
          return { count: deadLetters.length + 1 };
        } catch (error) {
          deadLetters.push(this.#deadLetter(source, queue, step.delivery, error));
        }
      }
      if (deadLetters.length === JOINED_DEAD_LETTERS_MAX) break;
    }
    await this.#store(source, deadLetters);
    return { count: deadLetters.length, error: deadLetters.at(-1)?.refusal };
  }

  #read(queue: ChannelName, delivery: Delivery): { message: ServiceBusMessage; sending: Sending } {
    const { events, clock } = this.#parts.context;
    const message = ServiceBusMessage.fromStored(delivery.message, delivery.channel);
    const provenance = events.isObserved ? { source: queue, parentId: message.messageId } : undefined;
    const { clientId, note } = delivery.message;
    return { message, sending: { clientId, note, now: clock.now(), provenance: keptBySender(provenance) } };
  }

  #publish(topic: Entity, delivery: Delivery): Step {
    const { message, sending } = this.#read(topic.channel, delivery);
    const sends = runAtOnce(
      this.#parts.router.copy(topic, message, { ...sending, sequenceNumber: delivery.sequence }),
    );
    return { delivery, sends, report: { event: 'moved', reason: "the topic's rules were applied" } };
  }

  #transfer(source: Entity, queue: ChannelName, delivery: Delivery): Step {
    const { config, context, router } = this.#parts;
    const { message: stored, sending } = this.#read(queue, delivery);
    const isDeadLetter = queue === source.deadLetters;
    const path = isDeadLetter ? source.settings.forwardDeadLetteredMessagesTo : source.settings.forwardTo;
    const { hops = 0, deadLetterSource } = stored.facts;
    const facts = {
      hops: hops + 1,
      deliveries: undefined,
      sequence: undefined,
      enqueuedAt: undefined,
      deadLetterSource: isDeadLetter ? source.path : deadLetterSource,
    };
    try {
      if (facts.hops > HOPS_MAX) throw new TooManyHops();
      const target = findEntity(context.ownBroker.registry, path);
      if (target === undefined)
        throw new ServiceBusError('amqp:not-found', `The forwarding target '${path}' does not exist.`);
      const message = stored.with({ facts });
      checkSend(target, [message], config);
      const { sends } = runAtOnce(router.route(target, [message], sending));
      return {
        delivery,
        sends,
        target,
        report: { event: 'moved', target: target.channel, reason: 'auto-forwarding' },
      };
    } catch (error) {
      return this.#deadLetter(source, queue, delivery, error);
    }
  }

  /** Throws the error if a later attempt may succeed. */
  #deadLetter(source: Entity, queue: ChannelName, delivery: Delivery, error: unknown): Step {
    const reason = refusalOf(error);
    if (reason === undefined) throw error;
    const { message, sending } = this.#read(queue, delivery);
    const refusal = BrokerError.from(error).message;
    const target = source.transferDeadLetters;
    return {
      delivery,
      refusal,
      sends: [deadLetterTo(target, message.with(deadLetteredFor(reason, refusal)), sending)],
      report: { event: 'dead-lettered', target, reason: `it could not be forwarded: ${refusal}` },
    };
  }

  /** Stores all copies and removes their messages, or does nothing. */
  async #store(source: Entity, steps: readonly Step[]): Promise<void> {
    const { context, entities, onSent } = this.#parts;
    if (steps.some(({ refusal }) => refusal !== undefined)) await entities.ensureTransferDeadLetters(source);
    const acks = steps.map(({ delivery: { channel, sequence, attempt }, report }): Ack => ({
      channel,
      sequence,
      attempt,
      report,
    }));
    const sends = steps.flatMap((step) => step.sends);
    requireMoved(await sendInParts(context, context.ownBroker, sends, { ...WORKER_MOVE, acks }));
    for (const { target } of steps) if (target !== undefined) onSent(target, 1);
  }
}

class TooManyHops extends ServiceBusError {
  constructor() {
    super(
      'amqp:not-allowed',
      `The maximum number of allowed hops when forwarding between queues has been exceeded. This value is set to ${HOPS_MAX}.`,
    );
  }
}

/** The `DeadLetterReason` for an error that a later attempt would meet again. */
function refusalOf(error: unknown): string | undefined {
  if (error instanceof TooManyHops) return 'MaxTransferHopCountExceeded';
  if (!(error instanceof ServiceBusError))
    return BrokerError.from(error).kind === 'limit' ? 'QuotaExceededException' : undefined;
  if (error.condition === 'amqp:not-found') return 'MessagingEntityNotFoundException';
  if (error.condition === 'com.microsoft:entity-disabled') return 'MessagingEntityDisabledException';
  return error.kind === 'limit' ? 'MessageSizeExceededException' : 'InvalidOperationException';
}
