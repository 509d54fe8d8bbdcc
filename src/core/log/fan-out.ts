import { isInternalSubscriptionName, type ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { OutgoingMessage } from '../message.ts';
import { MessageView } from '../message-codec.ts';
import { RecordType, writeEnqueueRecord, type EnqueueRecord } from '../records/records.ts';
import { ReusedRecord, setExtras } from '../queue/enqueue/enqueue-record.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { Address, OutboxPort } from '../queue/enqueue/outbox-port.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { AppendReport } from './append-reports.ts';
import type { Run } from './appends.ts';
import type { EventList } from './event-list.ts';
import type { FanOutTarget } from '../log-types.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';

/** The fan-out copies of one append, as parallel arrays of slots and their queues. */
export interface Copies {
  readonly slots: number[];
  readonly queues: Queue[];
  /** Set only while events are observed. */
  report: AppendReport | undefined;
  /** The copies that full queues have refused. */
  refused?: { readonly queue: Queue; readonly event: OutgoingMessage }[];
}

interface Append {
  readonly copies: Copies;
  readonly admitted: AdmittedBatch;
}

type Route = NonNullable<FanOutTarget['route']>;

/** Copies appended events to the log's target queues, in the entry of the append. */
export class FanOut {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #record = new ReusedRecord();
  /**
   * The request for the current copy, reused for each. A copy has only its event's priority, not its delay, TTL or delivery
   * limit.
   */
  readonly #request: { priority: number | undefined } = { priority: undefined };
  /** The current run's messages, decoded on demand for routes. */
  #views: (MessageView | undefined)[] = [];
  // The open `copies` record, which consecutive copies for the same queue extend.
  #open: Queue | undefined;
  #openSequence = 0;
  #countAt = 0;
  #count = 0;

  constructor(core: CoreContext, queues: QueueService) {
    this.#core = core;
    this.#queues = queues;
  }

  /** Writes the copies of a run, one target at a time. Throws if a copy's channel is rejected. */
  write(run: Run, events: EventList, append: Append): void {
    const { copies, admitted } = append;
    const { outboxPort } = this.#queues.channels;
    this.#views = [];
    for (const target of run.log.targets) {
      const address = outboxPort?.forCopies(target.queue, admitted.form);
      if (outboxPort !== undefined && address !== undefined) {
        this.#outboxPort(run, { outboxPort, address, target }, { events, append });
        continue;
      }
      const base = this.#queues.channels.find(target.queue);
      if (base === undefined)
        this.#core.events.countDropsIn(
          this.#core.events.placeOf(run.log, 'log'),
          'target-missing',
          run.end - run.first,
        );
      const memoryRefusal = base && admitted.memoryRefusal(base.groupedQueue, 0);
      if (memoryRefusal !== undefined) throw new BrokerError('unavailable', memoryRefusal);
      const hasLimit =
        admitted.form.subscriberRoom === 'applies' &&
        base !== undefined &&
        admitted.checksRoomIn(base.groupedQueue) &&
        !isInternalSubscriptionName(base.name);
      for (let s = run.first; s < run.end; s++) {
        const index = run.at + s - run.first;
        const queue =
          base === undefined || target.route === undefined ? base : this.#routed(target.route, run, s);
        if (queue !== undefined) admitted.requireQuota(target.queue);
        if (queue === undefined) copies.report?.routed.push({ index, target, base });
        else if (!hasLimit || this.#admits(queue, events.at(index), append))
          this.#copy(queue, run, { sequence: s, events, copies });
      }
      this.#close();
    }
    this.#views = [];
  }

  /**
   * Whether the subscriber's queue has room for a copy. If not, the refusal is noted and the append goes on without that
   * copy. For a transfer, it throws instead.
   */
  #admits(queue: Queue, event: OutgoingMessage, { copies, admitted }: Append): boolean {
    if (admitted.hasRoom(queue, event, undefined)) return true;
    (copies.refused ??= []).push({ queue: queue.groupedQueue.base, event });
    return false;
  }

  /** Writes the copies for a queue in another partition, as outbox messages that refer to their events. */
  #outboxPort(
    run: Run,
    { outboxPort, address, target }: { outboxPort: OutboxPort; address: Address; target: FanOutTarget },
    { events, append }: { events: EventList; append: Append },
  ): void {
    const { copies, admitted } = append;
    const { subscriberRoom, remoteRoom } = admitted.form;
    const refusable = (subscriberRoom === 'applies' && remoteRoom !== 'skip') || undefined;
    const { index } = run.log;
    const { route } = target;
    const provenance = copies.report && { source: this.#core.events.placeOf(run.log, 'log')?.resource };
    for (let s = run.first; s < run.end; s++) {
      const channel = route === undefined ? address.to : this.#channelOf(route, run, s);
      if (channel === undefined) {
        copies.report?.routed.push({ index: run.at + s - run.first, target, base: { name: address.to } });
        continue;
      }
      admitted.requireQuota(target.queue);
      const { priority, body } = events.at(run.at + s - run.first);
      const enqueued = outboxPort.enter(
        outboxPort.within(address, channel),
        { priority, provenance, refusable },
        index.storedAt(s),
      );
      const stored = { length: index.length(s), bodyBytes: body.length };
      this.#addSingle(enqueued, index.position(s), stored.length);
      const slot = this.#core.queues.allocateUnplaced(address.outbox, enqueued, index.position(s), stored);
      setExtras(this.#core, slot, enqueued);
      copies.slots.push(slot);
      copies.queues.push(address.outbox);
    }
  }

  #routed(route: Route, run: Run, sequence: number): Queue | undefined {
    const channel = this.#channelOf(route, run, sequence);
    return channel === undefined ? undefined : this.#queues.channels.forEnqueue(channel, false);
  }

  #channelOf(route: Route, run: Run, sequence: number): ChannelName | undefined {
    const { index } = run.log;
    const view = (this.#views[sequence - run.first] ??= new MessageView(
      this.#core.pipeline.main.view(index.position(sequence), index.length(sequence)),
      this.#core.translators,
    ));
    return route(view, sequence);
  }

  #copy(queue: Queue, run: Run, what: { sequence: number; events: EventList; copies: Copies }): void {
    const eventIndex = run.at + what.sequence - run.first;
    const { index } = run.log;
    const at = index.position(what.sequence);
    const length = index.length(what.sequence);
    this.#request.priority = what.events.priority(eventIndex);
    const enqueued = this.#record.next(queue, this.#request, index.storedAt(what.sequence));
    if (isPlain(enqueued)) this.#add(queue, enqueued, at, length);
    else this.#addSingle(enqueued, at, length);
    const stored = { length, bodyBytes: what.events.bodyBytes(eventIndex) };
    const slot = this.#core.queues.allocateUnplaced(queue, enqueued, at, stored);
    setExtras(this.#core, slot, enqueued);
    what.copies.slots.push(slot);
    what.copies.queues.push(queue);
    what.copies.report?.routed.push({ index: eventIndex, queue, slot });
  }

  /** Adds a plain copy to the open record if its sequence is the next one there, else to a new record. */
  #add(queue: Queue, { sequence, enqueuedAt }: EnqueueRecord, at: number, length: number): void {
    const { main } = this.#core.pipeline;
    if (this.#open !== queue || this.#openSequence !== sequence) {
      this.#close();
      main.u8(RecordType.copies);
      main.u32(queue.id);
      main.u64(sequence);
      main.u64(enqueuedAt);
      this.#countAt = main.offset;
      main.u32(0);
      this.#open = queue;
      this.#openSequence = sequence;
    }
    main.u32(at);
    main.u32(length);
    this.#openSequence++;
    this.#count++;
  }

  #close(): void {
    if (this.#open === undefined) return;
    this.#core.pipeline.main.patchU32(this.#countAt, this.#count);
    this.#open = undefined;
    this.#count = 0;
  }

  #addSingle(enqueued: EnqueueRecord, at: number, length: number): void {
    const { main } = this.#core.pipeline;
    this.#close();
    main.u8(RecordType.copy);
    writeEnqueueRecord(main, enqueued);
    main.u32(at);
    main.u32(length);
  }

  /** Makes the copies' positions final, given that their entry starts at `base`. */
  place({ slots }: Copies, base: number): void {
    const { table, live } = this.#core.queues;
    for (const slot of slots) {
      const chunk = table.chunk(slot);
      const i = table.index(slot);
      const position = (chunk.position[i] ?? 0) + base;
      chunk.position[i] = position;
      live.add(position, chunk.length[i] ?? 0);
      live.share(position);
    }
  }

  /** Call when the entry is abandoned before it was appended. */
  unwrite({ slots }: Copies): void {
    this.#open = undefined;
    this.#count = 0;
    this.#views = [];
    // Count the copies as live, to balance the release that follows.
    const { live, table } = this.#core.queues;
    for (const slot of slots) live.add(table.position(slot), table.length(slot));
  }

  /** Enqueues the copies once they are durable. */
  land({ slots, queues, refused }: Copies): void {
    this.#queues.land(slots, queues);
    if (refused === undefined) return;
    for (const { queue, event } of refused)
      this.#queues.deadLetters.refuse(queue, {
        ...event,
        provenance: { source: event.channel, parentId: event.id },
      });
  }

  /** Discards the copies after their write failed. */
  abandon({ slots, queues }: Copies): void {
    this.#queues.abandon(slots, queues);
  }
}

/** Whether the enqueue record fits into a `copies` record, which stores only a sequence and a time. */
function isPlain({ expiresAt, delayedTo, priority, maxReceiveCount }: EnqueueRecord): boolean {
  return expiresAt === 0 && delayedTo === 0 && priority === 0 && maxReceiveCount === 0;
}
