import type { DropReason } from '../../../core/drop-reasons.ts';
import { nextTurn } from '../../../base/turn.ts';
import type { BatchPlace, BatchPage, NewBatch, StoredBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { newEvent, type EventDetails, type PlainEventKind } from '../../../core/ports/observer.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { channelOf, topicOfChannel } from '../topics/names.ts';
import type { EndReason, TransactionEnd } from '../transactions/transaction.ts';
import { groupNameOf } from './group-names.ts';
import { pageAt, recordsOf, visibleBatchesOf, type TracedRecord } from './traced-records.ts';
import { firstIndexWhere } from '../../../base/binary-search.ts';

/** The limits for one batch, one partition of a Fetch, one commit and one transaction. An event without an id stands for the rest. */
export const TRACED_LIMITS = { records: 10_000, pagesRead: 256 } as const;
/** Commits and transactions whose records may wait to be read. */
const PENDING_MAX = 1_000;

/** One event that each record of a range gets. */
export type Step = EventDetails & { readonly at: number } & (
    | { readonly event: PlainEventKind }
    | { readonly drop: DropReason }
  );

/** The offsets `[from, to)` of a partition's log. */
interface Range {
  readonly log: ChannelName;
  readonly from: number;
  readonly to: number;
}

interface SharedRange extends Omit<Range, 'log'> {
  readonly steps: readonly Step[];
  /** See `WindowEvent.ids`. */
  readonly ids: readonly string[] | undefined;
}

/** The events of the record at an offset. */
type StepsAt = (offset: number) => readonly Step[];

const ABORTS: Readonly<Record<EndReason, string>> = {
  requested: 'its transaction was aborted',
  fenced: 'its transaction was aborted, because another producer started with the same transactional.id',
  timeout: 'its transaction was aborted, because it took longer than transaction.timeout.ms',
  orphaned: 'its transaction was aborted, because some of its records arrived after it had ended',
  reset: 'its transaction was aborted by a reset',
};

/** Reports what happens to records, because the core does not look inside batches. Call it only while events are observed. */
export class RecordEvents {
  readonly #context: Pick<ServerContext, 'ownBroker' | 'events' | 'clock' | 'log'>;
  /** By log: the last report that has to read it, and the last of those that is about a transaction. */
  readonly #reading = new Map<ChannelName, Promise<void>>();
  readonly #ending = new Map<ChannelName, Promise<void>>();
  #pending = 0;

  constructor(context: Pick<ServerContext, 'ownBroker' | 'events' | 'clock' | 'log'>) {
    this.#context = context;
  }

  /** The records of a transaction are `enqueued` when it commits. */
  produced(batch: NewBatch, { outcome, offset, storedAt }: BatchPlace): void {
    const { channel: log, clientId: client } = batch;
    const records = recordsOf(log, { ...batch, offset, storedAt });
    if (outcome === 'stored') {
      const steps: Step[] = [{ event: 'published', at: storedAt, client }];
      if (batch.kind === 'records') steps.push({ event: 'enqueued', at: storedAt });
      this.#emitAll(log, records, steps);
      return;
    }
    const at = this.#context.clock.now();
    const reason = 'duplicate of a batch that is already stored: the idempotent producer sent it again';
    // With a number of its own, the second publish does not take the place of the first in the links of later events.
    const publication = this.#context.events.nextPublication();
    this.#emitAll(log, records, [
      { event: 'published', at, client, publication },
      { drop: 'duplicate', at, reason, publication },
    ]);
  }

  /** Reports a record that a fault has stored a second time. */
  copied(
    log: ChannelName,
    copy: TracedRecord,
    { parentId, reason }: Pick<Step, 'parentId' | 'reason'>,
  ): void {
    const at = this.#context.clock.now();
    this.#emit(log, copy, [
      { event: 'published', at, parentId, source: resourceOf(log) },
      { event: 'fault', at, reason },
      { event: 'enqueued', at },
    ]);
  }

  /** `from` is the offset that the consumer has asked for. It skips the earlier records of the first batch. */
  async delivered(
    { log, from }: Omit<Range, 'to'>,
    pages: readonly Pick<BatchPage, 'batches' | 'aborted'>[],
    consumer: Pick<Step, 'consumer' | 'connection'>,
  ): Promise<void> {
    await this.#ending.get(log);
    const step = { event: 'delivered', at: this.#context.clock.now(), ...consumer } as const;
    this.#emitAll(log, recordsIn(log, pages, from), [step]);
  }

  committed(range: Range, groupId: string): void {
    const step: Step = {
      event: 'acked',
      at: this.#context.clock.now(),
      consumer: groupNameOf(groupId),
      reason: `the group committed offset ${range.to}`,
    };
    void this.#readLater(range, visibleBatchesOf, () => [step]);
  }

  /** Call it as soon as the markers are durable, so that the deliveries of the records come after it. */
  transactionEnded({ producerId, outcome, reason, partitions }: TransactionEnd): void {
    const at = this.#context.clock.now();
    const step: Step =
      outcome === 'commit'
        ? { event: 'enqueued', at, reason: 'its transaction was committed' }
        : { drop: 'aborted', at, reason: ABORTS[reason] };
    const ownBatchesOf = ({ batches }: BatchPage): StoredBatch[] =>
      batches.filter((batch) => batch.kind === 'transactional' && batch.producerId === producerId);
    for (const { topic, partition, firstOffset: from, markerOffset: to } of partitions) {
      const log = channelOf(topic, partition);
      if (from >= 0)
        keepUntilDone(
          this.#ending,
          log,
          this.#readLater({ log, from, to }, ownBatchesOf, () => [step]),
        );
    }
  }

  /** Reports what a share group has done with these ranges, which are in order. */
  shared(log: ChannelName, all: readonly SharedRange[]): void {
    for (const { ids = [], steps } of all) for (const id of ids) this.#emit(log, { id }, steps);
    const ranges = all.filter(({ ids }) => ids === undefined);
    const from = ranges[0]?.from;
    if (from === undefined) return;
    // A waiting member is woken before the Produce or the transaction that has woken it reports its records.
    if (!this.#reading.has(log)) keepUntilDone(this.#reading, log, nextTurn());
    const reported = this.#readLater(
      { log, from, to: ranges.at(-1)?.to ?? from },
      ({ batches }) => [...batches],
      (offset) => {
        const range = ranges[firstIndexWhere(ranges, ({ to }) => to > offset)];
        return range !== undefined && range.from <= offset ? range.steps : [];
      },
    );
    this.#context.clock.track?.(reported);
  }

  /** Resolves when everything that has happened so far is reported, in one log or in all. */
  async settled(log?: ChannelName): Promise<void> {
    await (log === undefined ? Promise.all(this.#reading.values()) : this.#reading.get(log));
  }

  #readLater(range: Range, batchesOf: (page: BatchPage) => StoredBatch[], stepsAt: StepsAt): Promise<void> {
    const { log, from } = range;
    if (this.#pending >= PENDING_MAX) {
      this.#emitRest(log, stepsAt(from));
      return Promise.resolve();
    }
    this.#pending++;
    const done = (this.#reading.get(log) ?? Promise.resolve())
      .then(() => this.#read(range, batchesOf, stepsAt))
      .catch((error: unknown) => {
        const { kind } = BrokerError.from(error);
        if (kind === 'internal')
          this.#context.log.error('Internal error while tracing Kafka records', { error });
        if (kind !== 'not-found') this.#emitRest(log, stepsAt(from));
      })
      .finally(() => this.#pending--);
    keepUntilDone(this.#reading, log, done);
    return done;
  }

  async #read(
    { log, from, to }: Range,
    batchesOf: (page: BatchPage) => StoredBatch[],
    stepsAt: StepsAt,
  ): Promise<void> {
    let recordsLeft: number = TRACED_LIMITS.records;
    let offset = from;
    for (let pages = 0; offset < to && pages < TRACED_LIMITS.pagesRead; pages++) {
      if (pages > 0) await nextTurn();
      const page = await pageAt(this.#context.ownBroker.batches, log, offset);
      for (const batch of batchesOf(page))
        for (const record of recordsOf(log, batch, Math.max(offset, page.offsets.start))) {
          if (record.offset >= to) return;
          if (recordsLeft-- === 0) {
            this.#emitRest(log, stepsAt(from));
            return;
          }
          this.#emit(log, record, stepsAt(record.offset));
        }
      if (page.next >= page.offsets.end) return;
      offset = page.next;
    }
    if (offset < to) this.#emitRest(log, stepsAt(from));
  }

  #emitAll(log: ChannelName, records: Iterable<TracedRecord>, steps: readonly Step[]): void {
    const resource = resourceOf(log);
    let left: number = TRACED_LIMITS.records;
    for (const record of records) {
      if (left-- === 0) {
        this.#emitRest(log, steps);
        return;
      }
      this.#emit(log, record, steps, resource);
    }
  }

  #emitRest(log: ChannelName, steps: readonly Step[]): void {
    const reason = `further records of partition ${topicOfChannel(log).partition} are not traced singly, because too many came at once`;
    this.#emit(
      log,
      { id: '' },
      steps.map((step) => ({ ...step, reason })),
    );
  }

  #emit(
    log: ChannelName,
    { id, content }: Pick<TracedRecord, 'id'> & Partial<TracedRecord>,
    steps: readonly Step[],
    resource = resourceOf(log),
  ): void {
    for (const step of steps) {
      if ('drop' in step) {
        const { drop, ...details } = step;
        this.#context.events.traceCountedDrop(drop, {
          ...details,
          resource,
          resourceKind: 'log',
          messageId: id,
          content,
        });
        continue;
      }
      const event = Object.assign(newEvent(step.event, step.at, resource, id), step);
      event.resourceKind = 'log';
      event.content = content;
      this.#context.events.emit(event);
    }
  }
}

/** The channel of a partition's topic. */
export function resourceOf(log: ChannelName): ChannelName {
  return channelOf(topicOfChannel(log).topic);
}

/** The records that a consumer gets from the pages of a Fetch at the offset `from`. */
export function* recordsIn(
  log: ChannelName,
  pages: readonly Pick<BatchPage, 'batches' | 'aborted'>[],
  from: number,
): Generator<TracedRecord> {
  for (const page of pages) for (const batch of visibleBatchesOf(page)) yield* recordsOf(log, batch, from);
}

function keepUntilDone(last: Map<ChannelName, Promise<void>>, log: ChannelName, work: Promise<void>): void {
  last.set(log, work);
  void work.then(() => last.get(log) === work && last.delete(log));
}
