import { countDrops } from '../queue/reports/drops.js';
import type { CoreContext } from '../core-context.js';
import { BrokerError } from '../errors.js';
import type { LogService } from '../log/log-service.js';
import type { OutgoingMessage } from '../message.js';
import { MessageView, type EncodedMessage } from '../message-codec.js';
import type { PendingOperation } from '../records/pipeline.js';
import type { EnqueueRecord } from '../records/records.js';
import type { EventsAlong } from '../queue/enqueue/plan.js';
import { newEnqueueRecord, setExtras } from '../queue/enqueue/enqueue-record.js';
import type { EnqueueWriter } from '../queue/enqueue/enqueue-writer.js';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.js';
import { FORMS } from '../queue/enqueue/forms.js';
import { addEarlierDeliveries } from '../queue/dead-letter/earlier-deliveries.js';
import type { Queue } from '../queue/state/grouped-queue.js';
import { copyOf } from '../queue/dead-letter/mover.js';
import type { Address, Handling } from '../queue/enqueue/outbox-port.js';
import type { QueueService } from '../queue/queue-service.js';
import type { DeadLetterCopy } from '../dead-letter-types.js';
import type { Addresses } from './addresses.js';
import { duplicateReason, reportEnqueued, reportNotEnqueued } from '../queue/reports/enqueues.js';
import { isReporting } from '../queue/reports/reporting.js';
import { takesSent } from './full-queues.js';
import { reportReceived } from './intake-reports.js';
import type { Envelope } from './outbox-messages.js';

export interface IntakeParts {
  readonly core: CoreContext;
  readonly queues: QueueService;
  readonly logs: LogService;
  readonly addresses: Addresses;
  readonly writer: EnqueueWriter;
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

/** What one outbox message added to the entry. */
type Written = Pick<EventsAlong, 'slots' | 'place' | 'commit' | 'lose'>;

/** The journal entry that stores a batch of outbox messages, in order, in queues, logs and other outboxes. */
export class IntakeEntry {
  readonly #parts: IntakeParts;
  readonly #admitted: AdmittedBatch;
  readonly #written: Written[] = [];
  /** The slot that first stored each content in this entry, so that copies can share it. */
  readonly #stored = new Map<Uint8Array, number>();

  constructor(parts: IntakeParts, admitted: AdmittedBatch) {
    this.#admitted = admitted;
    this.#parts = parts;
  }

  /** Adds the messages to the open main entry and appends it. If one is refused, undoes all and throws. */
  append(outboxMessages: readonly Incoming[], ended: (error?: BrokerError) => void): void {
    const { pipeline } = this.#parts.core;
    let position: number;
    try {
      for (const outboxMessage of outboxMessages) this.#take(outboxMessage);
      position = pipeline.append(pipeline.main, true, this.#operation(ended));
    } catch (caught) {
      if (pipeline.main.open) pipeline.main.abandon();
      // Give them a dummy position, so that releasing them leaves the byte counts balanced.
      for (const written of this.#written) written.place(0);
      this.#lose(BrokerError.from(caught));
      throw caught;
    }
    for (const written of this.#written) written.place(position);
  }

  #operation(ended: (error?: BrokerError) => void): PendingOperation {
    return {
      position: -1,
      size: this.#written.length,
      slots: this.#written.flatMap(({ slots }) => slots),
      commit: () => {
        for (const written of this.#written) written.commit();
        ended();
      },
      lose: (error) => {
        this.#lose(error);
        ended(error);
      },
    };
  }

  #lose(error: BrokerError): void {
    for (const written of this.#written.reverse()) written.lose(error);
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
    // The send is confirmed, so a queue that cannot dead-letter the message exceeds its limit.
    const copies = deadLetters.copiesOfRefused(queue, view, provenance, true);
    return copies?.length === 0 ? undefined : copies;
  }

  #appendEvent(event: OutgoingMessage): void {
    const along = this.#parts.logs.along([event], this.#admitted);
    along.write();
    this.#written.push(along);
  }

  #enqueue(
    queue: Queue,
    message: OutgoingMessage,
    { handling, at, view }: { handling: Handling; at: number; view: MessageView },
  ): void {
    const enqueued = newEnqueueRecord(queue, handling, at);
    const { core } = this.#parts;
    const { queues, pipeline } = core;
    const slot = this.#store(queue, enqueued, message, () => {
      const enqueue = isReporting(core) ? reportReceived(core, queue.name, view, handling) : undefined;
      if (enqueue !== undefined) reportEnqueued(core, enqueue, queue, slot);
    });
    addEarlierDeliveries(queues.table, pipeline.main, { queue, slot, count: handling.deliveries ?? 0 });
    if (enqueued.dedupId === '') return;
    const { sequence, expiresAt, delayedTo } = enqueued;
    const known = { at, id: view.id, channel: queue.name, sequence, enqueuedAt: at, expiresAt, delayedTo };
    queues.dedupIds.remember(queue.groupedQueue, enqueued.dedupId, known);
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
    report?: () => void,
  ): number {
    const { core, queues, writer } = this.#parts;
    const store = core.queues;
    // A message with a dedup id needs its own content, because replay reads the message id from it.
    const content = 'encoded' in message && enqueued.dedupId === '' ? message.encoded : undefined;
    const original = content === undefined ? undefined : this.#stored.get(content);
    let slot: number;
    if (!queue.groupedQueue.settings.durable) slot = writer.keep(queue, enqueued, message);
    else if (original !== undefined) slot = writer.refer(queue, enqueued, original);
    else {
      slot = writer.store(queue, enqueued, message);
      if (content !== undefined) this.#stored.set(content, slot);
    }
    setExtras(core, slot, enqueued);
    this.#written.push({
      slots: [slot],
      place: (position) => {
        store.place(slot, position);
        if (original !== undefined && queue.groupedQueue.settings.durable)
          store.live.share(store.table.position(slot));
      },
      commit: () => {
        report?.();
        queues.land([slot], [queue]);
      },
      lose: () => {
        store.dedupIds.forget(queue.groupedQueue, enqueued.dedupId, enqueued.sequence);
        queues.abandon([slot], [queue]);
      },
    });
    return slot;
  }
}
