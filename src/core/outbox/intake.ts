import { INTERNAL_PREFIX, type ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import { MessageView } from '../message-codec.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import { FORMS } from '../queue/enqueue/forms.ts';
import { reportNotEnqueued } from '../queue/reports/enqueues.ts';
import { isReporting } from '../queue/reports/reporting.ts';
import { writePosition } from '../log/positions.ts';
import type { TransactionalSource } from '../queue/enqueue/plan.ts';
import { CONTROLLER, type PeerPartitions } from '../ports/peer-partitions.ts';
import { notLeader } from '../ports/leadership.ts';
import { requireRoom, type Candidate } from './full-queues.ts';
import { IntakeEntry, type Incoming, type IntakeParts } from './intake-entry.ts';
import { reportReceived } from './intake-reports.ts';
import { decodeBatch, unsealed, type Batch, type Envelope } from './outbox-messages.ts';
import type { Outboxes } from './outboxes.ts';

/** A log without events. Its cursors hold each source partition's high-water mark: the last number stored. */
export const HIGH_WATER_MARKS = `${INTERNAL_PREFIX}marks` as ChannelName;

/** Estimated entry bytes per outbox message, on top of its content. */
const OUTBOX_MESSAGE_BYTES = 128;

type Opened = Omit<Incoming, 'onward'>;

/** Stores outbox messages exactly once: those above their source's high-water mark, with the new mark. */
export class Intake {
  readonly #parts: IntakeParts;
  readonly #peerPartitions: PeerPartitions;
  readonly #outboxes: Outboxes;
  /** Each source's last call. Calls run one at a time, so each reads a durable high-water mark. */
  readonly #last = new Map<number, Promise<void>>();

  constructor(parts: IntakeParts, peerPartitions: PeerPartitions, outboxes: Outboxes) {
    this.#parts = parts;
    this.#peerPartitions = peerPartitions;
    this.#outboxes = outboxes;
  }

  async accept(bytes: Uint8Array): Promise<void> {
    const batch = decodeBatch(bytes);
    this.#admit();
    // Retried calls pile up behind a stalled journal, so they count towards its backlog.
    const release = this.#parts.core.pipeline.setAside(bytes.length);
    const before = this.#last.get(batch.source) ?? Promise.resolve();
    const done = before.then(() => {
      release();
      return this.#accept(batch);
    });
    this.#last.set(batch.source, done.then(NOTHING, NOTHING));
    await done;
  }

  #admit(): AdmittedBatch {
    if (!this.#parts.core.leadership.held) throw notLeader();
    return this.#parts.queues.admission.admitStored(FORMS.intake);
  }

  async #accept({ source, outboxMessages }: Batch): Promise<void> {
    const highWaterMark = this.#parts.logs.byName.get(HIGH_WATER_MARKS)?.cursors.get(String(source)) ?? 0;
    const fresh = outboxMessages.filter(({ number }) => number > highWaterMark);
    const last = fresh.at(-1);
    if (last === undefined) return;
    const opened = fresh.map((one) => ({ ...one, envelope: unsealed(one.envelope) }));
    const missing = this.#peerPartitions.partition === CONTROLLER ? this.#missing(opened) : [];
    if (missing.length > 0) await this.#peerPartitions.createOnController(missing);
    const admitted = this.#admit();
    this.#requireTargets(opened);
    const incoming = opened.flatMap((outboxMessage) => this.#placed(outboxMessage, admitted) ?? []);
    if (incoming.some(({ envelope }) => envelope.sender === 'waits'))
      requireRoom(admitted, this.#candidates(incoming));
    const contents = [...new Set(incoming.map(({ content }) => content))];
    const execution = this.#parts.queues.executor.begin(admitted, {
      outcomes: [],
      source: this.#markRising(String(source), highWaterMark, last.number),
      storedBytes: contents.reduce((sum, { length }) => sum + length, incoming.length * OUTBOX_MESSAGE_BYTES),
    });
    await new IntakeEntry(this.#parts, admitted, execution).append(incoming);
  }

  /** Throws `queue-deleted` if the queue of a message whose sender still waits is gone. See `Senders`. */
  #requireTargets(outboxMessages: readonly Opened[]): void {
    const orphans = outboxMessages.filter(
      ({ envelope }) =>
        envelope.sender !== undefined &&
        envelope.sender !== 'refused' &&
        this.#parts.addresses.isDeleted(envelope),
    );
    if (orphans.length === 0) return;
    throw new BrokerError('not-found', 'The queue of forwarded messages was deleted', {
      errorCode: 'queue-deleted',
      detail: orphans.map(({ number }) => number).join(),
    });
  }

  #candidates(incoming: readonly Incoming[]): Candidate[] {
    const { core, queues } = this.#parts;
    return incoming
      .filter(({ onward, instead, envelope }) => (onward ?? instead) === undefined && envelope.toLog !== true)
      .flatMap(({ number, envelope: { to, sender }, content }) => {
        const queue = queues.channels.find(to) ?? core.queues.directory.groupedQueueOf(to)?.base;
        return queue === undefined
          ? []
          : { number, queue, message: new MessageView(content, core.translators), sender };
      });
  }

  #missing(outboxMessages: readonly Opened[]): ChannelName[] {
    const wanted = outboxMessages.filter(({ envelope }) => createsItsQueue(envelope));
    const names = new Set(wanted.map(({ envelope }) => this.#peerPartitions.resolve(envelope.to)));
    return [...names].filter((name) => this.#peerPartitions.queueAt(name) === undefined);
  }

  /** Routes a message. Undefined if its channel is gone. Throws `unavailable` while it is being created or deleted. */
  #placed(outboxMessage: Opened, admitted: AdmittedBatch): Incoming | undefined {
    const { addresses, logs } = this.#parts;
    const to = this.#peerPartitions.resolve(outboxMessage.envelope.to);
    const envelope = { ...outboxMessage.envelope, to };
    const { toLog, incarnation, createMissing } = envelope;
    const partition = this.#partitionOf(envelope);
    if (partition === undefined) {
      const { core, queues } = this.#parts;
      const message = new MessageView(outboxMessage.content, core.translators);
      const instead = envelope.routing && queues.deadLetters.routeAgain(message, envelope.routing);
      if (instead !== undefined && instead.length > 0)
        return { ...outboxMessage, onward: undefined, instead };
      core.events.countDrops('deleted', 1);
      const enqueue = isReporting(core) ? reportReceived(core, to, message, envelope) : undefined;
      if (enqueue !== undefined)
        reportNotEnqueued(core, enqueue, 'deleted', 'its target was deleted while it was on its way');
      return undefined;
    }
    if (partition !== this.#peerPartitions.partition) {
      const onward = { outbox: this.#outboxes.queueFor(partition), to, toLog, incarnation, createMissing };
      return { ...outboxMessage, envelope, onward };
    }
    const isMade =
      toLog === true
        ? logs.byName.has(to)
        : addresses.isMade(to) && this.#peerPartitions.queueAt(to) !== undefined;
    if (!isMade)
      throw new BrokerError('unavailable', `Channel '${to}' has not been created on its partition yet`);
    admitted.requireNoDeletion(to);
    return { ...outboxMessage, envelope, onward: undefined };
  }

  #partitionOf(envelope: Envelope): number | undefined {
    const { to, toLog, incarnation } = envelope;
    const place = toLog === true ? this.#peerPartitions.logAt(to) : this.#peerPartitions.queueAt(to);
    if (place === undefined) return createsItsQueue(envelope) ? CONTROLLER : undefined;
    return incarnation === undefined || incarnation === place.incarnation ? place.partition : undefined;
  }

  /** The source's high-water mark rises in the entry that stores its messages. */
  #markRising(source: string, before: number, after: number): TransactionalSource {
    const { logs } = this.#parts;
    const marks = logs.byName.get(HIGH_WATER_MARKS) ?? logs.openInternal(HIGH_WATER_MARKS);
    return {
      takesEffect: 'when-durable',
      durable: true,
      isReportedLast: false,
      write: (w) => writePosition(w, marks, source, after),
      // Set before the commit, because a checkpoint taken meanwhile counts the messages as enqueued.
      begin: () => void marks.cursors.set(source, after),
      commit: NOTHING,
      lose: () => void marks.cursors.set(source, before),
    };
  }
}

function createsItsQueue({ createMissing, routing }: Envelope): boolean {
  return createMissing === true && routing === undefined;
}

const NOTHING = (): void => undefined;
