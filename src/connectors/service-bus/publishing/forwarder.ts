import { Slice, runAtOnce } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { keptBySender, type OutgoingMessage } from '../../../core/message.ts';
import type { Delivery, SettleReport } from '../../../core/queue-types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import type { Entities } from '../entities/entities.ts';
import { findEntity, type Entity } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import { deadLetteredFor } from '../messages/dead-letters.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { checkSend } from './checks.ts';
import { deadLetterTo, inBatches, type Sending } from './outgoing.ts';
import { sendAll } from './publisher.ts';
import type { Router } from './router.ts';
import { WORKER_MOVE, requireStored } from '../../kit/delivery/move.ts';

const HOPS_MAX = 4;

export interface ForwarderParts {
  readonly config: ServiceBusConfig;
  readonly context: ServerContext;
  readonly router: Router;
  readonly entities: Entities;
  readonly onSent: (entity: Entity, count: number) => void;
}

/** Moves one message on: from a topic's queue to its subscriptions, or from another queue to its forwarding target. */
export class Forwarder {
  readonly #parts: ForwarderParts;
  readonly #slice = new Slice();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
  }

  /** `queue` is the entity's own queue or its dead-letter queue. Resolves when the message has left it, with the reason if the target has refused it. */
  async forward(source: Entity, queue: ChannelName, delivery: Delivery): Promise<string | undefined> {
    if (this.#slice.mustQueue()) await this.#slice.next();
    const { context, router } = this.#parts;
    const message = ServiceBusMessage.fromStored(delivery.message, delivery.channel);
    const provenance = context.events.isObserved ? { source: queue, parentId: message.messageId } : undefined;
    const { clientId, note } = delivery.message;
    const sending = { clientId, note, now: context.clock.now(), provenance };
    if (source.kind === 'topic') {
      await this.#replace(
        delivery,
        runAtOnce(router.copy(source, message, { ...sending, sequenceNumber: delivery.sequence })),
        {
          event: 'moved',
          reason: "the topic's rules were applied",
        },
      );
      return undefined;
    }
    const isDeadLetter = queue === source.deadLetters;
    const path = isDeadLetter ? source.settings.forwardDeadLetteredMessagesTo : source.settings.forwardTo;
    const { hops = 0, deadLetterSource } = message.facts;
    const facts = {
      hops: hops + 1,
      deliveries: undefined,
      sequence: undefined,
      enqueuedAt: undefined,
      deadLetterSource: isDeadLetter ? source.path : deadLetterSource,
    };
    try {
      await this.#transfer(delivery, message.with({ facts }), path, sending);
      return undefined;
    } catch (error) {
      const reason = refusalOf(error);
      if (reason === undefined) throw error;
      const description = BrokerError.from(error).message;
      await this.#parts.entities.ensureTransferDeadLetters(source);
      const target = source.transferDeadLetters;
      const deadLetter = deadLetterTo(target, message.with(deadLetteredFor(reason, description)), sending);
      await this.#replace(delivery, [deadLetter], {
        event: 'dead-lettered',
        target,
        reason: `it could not be forwarded: ${description}`,
      });
      return description;
    }
  }

  async #transfer(
    delivery: Delivery,
    message: ServiceBusMessage,
    path: string,
    sending: Sending,
  ): Promise<void> {
    const { config, context, router, onSent } = this.#parts;
    if ((message.facts.hops ?? 0) > HOPS_MAX) throw new TooManyHops();
    const target = findEntity(context.ownBroker.registry, path);
    if (target === undefined)
      throw new ServiceBusError('amqp:not-found', `The forwarding target '${path}' does not exist.`);
    checkSend(target, [message], config);
    const { sends } = runAtOnce(
      router.route(target, [message], {
        ...sending,
        provenance: keptBySender(sending.provenance),
      }),
    );
    await this.#replace(delivery, sends, {
      event: 'moved',
      target: target.channel,
      reason: 'auto-forwarding',
    });
    onSent(target, 1);
  }

  /** A fan-out that needs several journal entries removes the message with the last, so a crash can repeat copies but not lose one. */
  async #replace(
    { channel, sequence, attempt }: Delivery,
    sends: readonly OutgoingMessage[],
    report: SettleReport,
  ): Promise<void> {
    const { ownBroker } = this.#parts.context;
    const batches = inBatches(sends);
    if (batches.length > 1) await Promise.all(batches.slice(0, -1).map((batch) => sendAll(ownBroker, batch)));
    const deliveries = [{ channel, sequence, attempt, report }];
    requireStored(await ownBroker.send(batches.at(-1) ?? [], { ...WORKER_MOVE, acks: deliveries }));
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
