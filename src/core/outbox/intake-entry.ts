import { countDrops } from '../queue/reports/drops.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { LogService } from '../log/log-service.ts';
import type { OutgoingMessage } from '../message.ts';
import { MessageView, type EncodedMessage } from '../message-codec.ts';
import type { EnqueueRecord } from '../records/records.ts';
import { NO_IDS, type Acceptance } from '../queue/enqueue/acceptance.ts';
import { newEnqueueRecord } from '../queue/enqueue/enqueue-record.ts';
import type { Origin } from '../queue/enqueue/landing.ts';
import type { Execution } from '../queue/enqueue/execution.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import { FORMS } from '../queue/enqueue/forms.ts';
import type { Queue } from '../queue/state/queue.ts';
import { copyOf } from '../queue/dead-letter/mover.ts';
import type { Address, Handling } from '../queue/enqueue/outbox-port.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { DeadLetterCopy } from '../dead-letter-types.ts';
import type { Addresses } from './addresses.ts';
import { duplicateReason, reportEnqueued, reportNotEnqueued } from '../queue/reports/enqueues.ts';
import { isReporting } from '../queue/reports/reporting.ts';
import { takesSent } from './full-queues.ts';
import { reportReceived } from './intake-reports.ts';
import type { Envelope } from './outbox-messages.ts';

export interface IntakeParts {
  readonly core: CoreContext;
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly addresses: Addresses;
}

/** An outbox message whose next destination is known. */
export interface Incoming {
  readonly number: number;
  readonly envelope: Envelope;
  readonly at: number;
  readonly content: Uint8Array;
  /** The outbox to forward it through, or undefined if its channel is on this partition. */
  readonly onward: Address | undefined;
  /** The new targets of a dead letter whose channel is gone. */
  readonly instead?: readonly DeadLetterCopy[];
}

/** The journal entry that stores a batch of outbox messages, in order, in queues, logs and other outboxes. */
export class IntakeEntry {
  readonly #parts: IntakeParts;
  readonly #admitted: AdmittedBatch;
  readonly #execution: Execution;
  readonly #reports: (() => void)[] = [];
  /** The message that first stored each content in this entry, so that copies can share it. */
  readonly #originals = new Map<Uint8Array, Acceptance>();

  constructor(parts: IntakeParts, admitted: AdmittedBatch, execution: Execution) {
    this.#parts = parts;
    this.#admitted = admitted;
    this.#execution = execution;
  }

  /** Resolves when the messages are durable. If one is refused, undoes all and throws. */
  append(outboxMessages: readonly Incoming[]): Promise<unknown> {
    const execution = this.#execution;
    execution.onDurable = () => {
      for (const report of this.#reports) report();
    };
    try {
      execution.addSource();
      for (const outboxMessage of outboxMessages) this.#take(outboxMessage);
      execution.finish(undefined, undefined);
    } catch (caught) {
      execution.undo(BrokerError.from(caught));
      throw caught;
    }
    return execution.wait();
  }

  #take({ envelope, at, content, onward, instead: rerouted }: Incoming): void {
    const { core, addresses } = this.#parts;
    const view = new MessageView(content, core.translators);
    const message: EncodedMessage = {
      channel: envelope.to,
      body: view.body,
      priority: view.priority,
      encoded: content,
      provenance: envelope.provenance,
    };
    if (rerouted !== undefined) {
      const { reRoutedFrom = '', provenance, priority } = envelope;
      this.#deadLetter(
        view,
        rerouted.map((copy) => ({ ...copy, reRoutedFrom, provenance, priority })),
      );
    } else if (onward !== undefined) {
      this.#store(onward.outbox, addresses.enter(onward, envelope, at), message);
    } else if (envelope.toLog === true) {
      this.#appendEvent(message);
    } else {
      const queue = this.#admitted.queueFor(envelope.to);
      const instead = this.#copiesIfRefused(queue, envelope, view);
      const first = core.queues.dedupIds.recall(queue.groupedQueue, envelope.dedupId, at);
      if (instead !== undefined) this.#deadLetter(view, instead);
      else if (first === undefined) this.#enqueue(queue, message, { handling: envelope, at, view });
      else {
        countDrops(core, queue, 'duplicate');
        const enqueue = isReporting(core) ? reportReceived(core, queue.name, view, envelope) : undefined;
        if (enqueue !== undefined)
          reportNotEnqueued(core, enqueue, 'duplicate', duplicateReason(envelope.dedupId, first.id));
      }
    }
  }

  /** The dead letters, possibly none, of a message that its queue refuses. Undefined if the queue takes it. */
  #copiesIfRefused(
    queue: Queue,
    envelope: Envelope,
    view: MessageView,
  ): readonly DeadLetterCopy[] | undefined {
    const { deadLetters, admission } = this.#parts.queues;
    const { sender, refusable, reRoutedFrom, provenance } = envelope;
    if (sender === 'refused')
      return deadLetters.copiesOfRefused(queue, view, provenance, provenance?.isKept) ?? [];
    // `requireRoom` has found room for a message whose sender waits.
    if (refusable !== true || sender === 'waits') return undefined;
    // Each message is admitted by itself, so that all earlier ones of the entry count.
    if (reRoutedFrom !== undefined)
      return admission.admitStored(FORMS['routed-dead-letter']).hasRoom(queue, view, undefined)
        ? undefined
        : deadLetters.copiesOfRefused(queue, view, provenance);
    if (!this.#admitted.checksRoomIn(queue.groupedQueue)) return undefined;
    if (takesSent(admission.admitStored(FORMS.intake), queue, view)) return undefined;
    // If the queue cannot dead-letter the message, store it beyond the limit, because its send is already confirmed.
    const copies = deadLetters.copiesOfRefused(queue, view, provenance, true);
    return copies?.length === 0 ? undefined : copies;
  }

  #appendEvent(event: OutgoingMessage): void {
    this.#execution.addEvents(this.#parts.logs.prepare([event], this.#admitted));
  }

  #enqueue(
    queue: Queue,
    message: OutgoingMessage,
    { handling, at, view }: { handling: Handling; at: number; view: MessageView },
  ): void {
    const enqueued = newEnqueueRecord(queue, handling, at);
    const { core } = this.#parts;
    const { dedupId } = enqueued;
    const arrival = this.#store(queue, enqueued, message, {
      ids: dedupId === '' ? NO_IDS : { id: view.id, dedupId },
      origin: handling.reRoutedFrom === undefined ? 'relay' : 'move',
    });
    this.#execution.addDeliveries(arrival, handling.deliveries ?? 0, false);
    this.#reports.push(() => {
      const enqueue = isReporting(core) ? reportReceived(core, queue.name, view, handling) : undefined;
      if (enqueue !== undefined) reportEnqueued(core, enqueue, queue, arrival.slot);
    });
  }

  /** Dead letters go into this entry, because a separate one would be duplicated when a batch is resent. */
  #deadLetter(view: MessageView, copies: readonly DeadLetterCopy[]): void {
    const { core, queues, addresses } = this.#parts;
    const at = core.clock.now();
    for (const copy of copies) {
      const message = copyOf(view, copy, false);
      // Not refusable again, or two full queues that dead-letter to each other would loop forever.
      const handling = {
        priority: message.priority,
        reRoutedFrom: copy.reRoutedFrom,
        provenance: copy.provenance,
        routing: copy.routing,
      };
      const toLog = copy.toLog === true;
      const address = addresses.forDeadLetter(copy);
      if (address !== undefined) this.#store(address.outbox, addresses.enter(address, handling, at), message);
      else if (toLog) this.#appendEvent(message);
      else this.#enqueue(queues.channels.forEnqueue(copy.channel, false), message, { handling, at, view });
    }
  }

  #store(
    queue: Queue,
    enqueued: EnqueueRecord,
    message: OutgoingMessage | EncodedMessage,
    { ids, origin }: { ids: typeof NO_IDS; origin: Origin } = { ids: NO_IDS, origin: 'relay' },
  ): Acceptance {
    // A message with a dedup id needs its own content, because replay reads the message id from it.
    const mayShare = queue.groupedQueue.settings.durable && enqueued.dedupId === '';
    const content = mayShare && 'encoded' in message ? message.encoded : undefined;
    const original = content && this.#originals.get(content);
    const arrival = this.#admitted.passOn(queue, origin, ids);
    this.#execution.store(arrival, enqueued, message, original);
    this.#execution.outcomes.push(arrival);
    if (content !== undefined && original === undefined) this.#originals.set(content, arrival);
    return arrival;
  }
}
