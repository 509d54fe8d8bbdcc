import { realTime } from '../../../base/clock.ts';
import type {
  BatchDescribeRequest,
  BatchLogDescription,
  BatchLogs,
  BatchMeasureRequest,
  BatchOutcome,
  BatchPage,
  BatchReadRequest,
  BatchRewriteRequest,
  BatchSpan,
  BatchTimeRequest,
  BatchWaitRequest,
  LeasedBatches,
  LogOffsets,
  NewBatch,
} from '../../batch-types.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { Admission } from '../../queue/enqueue/admission.ts';
import { sizeOf } from '../../queue/enqueue/batch-size.ts';
import { FORMS } from '../../queue/enqueue/forms.ts';
import { isBatchLog, type BatchLog, type EventLog } from '../event-log.ts';
import { countLogDrops } from '../log-drops.ts';
import { appendBatch, isRepeat } from './batch-appends.ts';
import { findTime, measure, readPage } from './batch-reads.ts';
import { BatchRewrites } from './batch-rewrites.ts';
import { requireIndexRoom } from './message-admission.ts';
import { isMarker } from './producers.ts';
import type { IndexPages } from '../pages/index-pages.ts';
import type { PageWriter } from '../pages/page-writer.ts';
import type {
  WindowDescription,
  WindowLeaseRequest,
  WindowRefusal,
  WindowSetRequest,
  WindowSettleRequest,
} from '../../window-types.ts';
import type { WindowService } from '../windows/window-service.ts';

/** What batch logs need from the log service. */
interface BatchHost {
  readonly pages: IndexPages;
  readonly writer: PageWriter;
  readonly windows: WindowService;
  retain(log: EventLog): void;
  find(name: ChannelName): EventLog | undefined;
  appended(log: EventLog): void;
  dropBefore(log: BatchLog, offset: number): void;
}

/** The operations on the batch logs of one partition. */
export class BatchService implements BatchLogs {
  readonly #core: CoreContext;
  readonly #admission: Admission;
  readonly #host: BatchHost;
  readonly #rewrites: BatchRewrites;

  constructor(core: CoreContext, admission: Admission, host: BatchHost) {
    this.#core = core;
    this.#admission = admission;
    this.#host = host;
    this.#rewrites = new BatchRewrites(core, host.pages, host.writer);
  }

  get pendingRewrites(): number {
    return this.#rewrites.pending.size;
  }

  #require(name: ChannelName): BatchLog {
    if (!this.#core.leadership.held) throw notLeader();
    const log = this.#host.find(name);
    if (log === undefined || !isBatchLog(log))
      throw new BrokerError('not-found', `Batch log '${name}' does not exist`);
    return log;
  }

  append(batch: NewBatch): Promise<BatchOutcome> {
    try {
      return this.#append(batch);
    } catch (caught) {
      this.#core.calls.failed(batch.call, caught);
      return Promise.reject(BrokerError.from(caught));
    }
  }

  #append(batch: NewBatch): Promise<BatchOutcome> {
    const log = this.#require(batch.channel);
    requireValid(batch);
    // A marker passes a resource alarm, because an open transaction blocks the log's readers.
    if (isMarker(batch)) this.#admission.checkChange(false);
    else {
      // A repeat of a stored batch passes the quotas, because its producer must learn that the batch is stored.
      const passesQuotas = this.#core.storageQuotas !== undefined && isRepeat(log, batch);
      const form = passesQuotas ? FORMS['checked-send'] : FORMS.send;
      const batches = [batch];
      this.#admission.admit(form, sizeOf(batches), batches, undefined);
      requireIndexRoom(this.#core, log);
    }
    return appendBatch(this.#core, this.#host, log, batch);
  }

  async read(request: BatchReadRequest): Promise<BatchPage> {
    const page = await readPage(
      { core: this.#core, pages: this.#host.pages },
      this.#require(request.channel),
      request,
    );
    // This leader may have been fenced during the read.
    if (!this.#core.leadership.held) throw notLeader();
    return page;
  }

  async wait({ positions, committedOnly, window, waitMs, signal }: BatchWaitRequest): Promise<void> {
    const watched = positions.map(({ channel, offset }) => ({ log: this.#require(channel), offset }));
    const isOver = ({ log, offset }: (typeof watched)[number]): boolean =>
      log.deleted ||
      this.#admission.draining ||
      (window === undefined
        ? (committedOnly ? log.batches.stable : log.batches.end) > offset
        : this.#host.windows.canLease(log, window));
    if (signal?.aborted === true || watched.some(isOver)) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', end);
        for (const { waiters, wake } of wakers) waiters.delete(wake);
        resolve();
      };
      const timer = realTime(this.#core.clock).after(waitMs, end);
      const wakers = watched.map((one) => ({
        waiters: one.log.batches.waiters,
        wake: (): void => {
          if (isOver(one)) end();
        },
      }));
      for (const { waiters, wake } of wakers) waiters.add(wake);
      signal?.addEventListener('abort', end);
    });
  }

  async findTime(request: BatchTimeRequest): Promise<number | undefined> {
    return findTime(this.#host.pages, this.#require(request.channel), request);
  }

  async measure(request: BatchMeasureRequest): Promise<BatchSpan> {
    return measure(this.#host.pages, this.#require(request.channel), request);
  }

  async describe({ channel, producerId }: BatchDescribeRequest): Promise<BatchLogDescription> {
    const { batches, bytes } = this.#require(channel);
    return { offsets: batches.offsets, bytes, producers: batches.producers.describe(producerId) };
  }

  async trim({ channel, before }: Parameters<BatchLogs['trim']>[0]): Promise<LogOffsets> {
    const log = this.#require(channel);
    this.#admission.checkChange(false);
    const start = Math.min(before, log.batches.end);
    countLogDrops(this.#core, log, 'purged', () => this.#host.dropBefore(log, start));
    // Releases the deleted part of a page that is not in memory.
    if (log.pages.length > 0) this.#host.retain(log);
    await new Promise<void>((commit, lose) =>
      this.#core.pipeline.whenDurable({ position: -1, commit, lose }),
    );
    return log.batches.offsets;
  }

  async rewrite(request: BatchRewriteRequest): Promise<void> {
    const log = this.#require(request.channel);
    this.#admission.checkChange(false);
    await this.#rewrites.rewrite(log, request);
  }

  async setWindow(request: WindowSetRequest): Promise<void> {
    await this.#host.windows.set(this.#require(request.channel), request);
  }

  async describeWindow({
    channel,
    window,
    withRuns = false,
  }: Parameters<BatchLogs['describeWindow']>[0]): Promise<WindowDescription | undefined> {
    return this.#host.windows.describe(this.#require(channel), window, withRuns);
  }

  async lease(request: WindowLeaseRequest): Promise<LeasedBatches | undefined> {
    return this.#host.windows.lease(this.#require(request.channel), request);
  }

  async settle(request: WindowSettleRequest): Promise<WindowRefusal | undefined> {
    return this.#host.windows.settle(this.#require(request.channel), request);
  }
}

/**
 * Throws `invalid-argument` for a number that the header's encoding cannot hold, which would damage the offsets of every
 * later batch.
 */
function requireValid({ count, maxTime, producerId, producerEpoch, firstSequence }: NewBatch): void {
  for (const value of [count - 1, maxTime + 1, producerId + 1, producerEpoch, firstSequence])
    if (!Number.isSafeInteger(value) || value < 0)
      throw new BrokerError('invalid-argument', 'A number in the header of the batch is out of range');
}
