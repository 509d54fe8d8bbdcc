import type { BatchRewriteRequest, StoredBatch } from '../../batch-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { RecordType, type BatchEdit } from '../../records/records.ts';
import type { BatchLog } from '../event-log.ts';
import { BATCH_HEADER_BYTES, writeBatch } from '../../records/batch-codec.ts';
import { ByteWriter } from '../../../base/bytes.ts';
import type { IndexPages } from '../pages/index-pages.ts';
import type { PageDraft, PageWriter } from '../pages/page-writer.ts';
import type { StoredPage } from '../pages/stored-page.ts';

/** The index closes its gaps once more than this share of its events are removed ones. */
const REMOVED_SHARE_MAX = 0.25;

type Edits = Pick<BatchRewriteRequest, 'remove' | 'replace'>;

/** Replaces and removes batches, one part of the index after another. */
export class BatchRewrites {
  readonly #core: CoreContext;
  readonly #pages: IndexPages;
  readonly #writer: PageWriter;
  /** Rewrites take effect once they are durable, so a checkpoint cannot represent a pending one. */
  readonly pending = new Set<Edits>();

  constructor(core: CoreContext, pages: IndexPages, writer: PageWriter) {
    this.#core = core;
    this.#pages = pages;
    this.#writer = writer;
  }

  /** See `BatchLogs.rewrite`. */
  async rewrite(log: BatchLog, request: BatchRewriteRequest): Promise<void> {
    requireRewritable(log, request);
    for (let rest: Edits = request; rest.remove.length + rest.replace.length > 0;)
      rest = await this.#writer.exclusively(log, () => this.#rewriteFirstPart(log, rest));
  }

  /** Resolves with the edits of the later parts. */
  async #rewriteFirstPart(log: BatchLog, all: Edits): Promise<Edits> {
    const first = [...all.remove, ...all.replace.map(lastOffsetOf)].reduce((a, b) => Math.min(a, b));
    const page = log.pages[log.pageAt(first)];
    const end = page?.end ?? Infinity;
    const edits = editsWhere(all, (offset) => offset < end);
    const draft = page && (await this.#draft(log, page, edits));
    const settled = (): void => void this.pending.delete(edits);
    this.pending.add(edits);
    try {
      if (page === undefined) await rewriteTail(this.#core, log, edits, settled);
      else if (draft !== undefined) await this.#writer.write(log, draft, settled);
    } finally {
      settled();
    }
    return editsWhere(all, (offset) => offset >= end);
  }

  /** Undefined if the page has been dropped meanwhile. */
  async #draft(log: BatchLog, page: StoredPage, { remove, replace }: Edits): Promise<PageDraft | undefined> {
    const content = await this.#pages.load(log, page);
    const draft = await this.#writer.draftBefore(log, page.end - 1, page.count - remove.length);
    if (content === undefined || page.isGone) return undefined;
    const removed = new Set(remove);
    const replaced = new Map(replace.map((batch) => [lastOffsetOf(batch), batch]));
    const aborted = content.aborted.filter(({ markerOffset }) => !removed.has(markerOffset));
    draft.extend(log, { index: content.index, aborted }, page.end);
    const { index } = draft;
    for (let sequence = index.first; sequence < index.end; sequence++) {
      const lastOffset = index.endOffset(sequence) - 1;
      const batch = replaced.get(lastOffset);
      if (removed.has(lastOffset)) index.clear(sequence);
      else if (batch !== undefined) {
        const w = new ByteWriter(BATCH_HEADER_BYTES + batch.body.length);
        writeBatch(w, batch, batch.offset);
        index.setOffsets(sequence, lastOffset + 1, batch.maxTime);
        draft.bodies.push({ sequence, bytes: w.buffer.subarray(0, w.length) });
      }
    }
    return draft;
  }
}

function lastOffsetOf({ offset, count }: StoredBatch): number {
  return offset + count - 1;
}

function editsWhere({ remove, replace }: Edits, test: (lastOffset: number) => boolean): Edits {
  return { remove: remove.filter(test), replace: replace.filter((batch) => test(lastOffsetOf(batch))) };
}

function requireRewritable(log: BatchLog, { logId, remove, replace }: BatchRewriteRequest): void {
  if (logId !== log.mintId)
    throw new BrokerError(
      'precondition',
      `Cannot rewrite log '${log.name}': it was deleted and created again`,
    );
  const { stable } = log.batches;
  const isUnstable =
    remove.some((last) => last >= stable) || replace.some((one) => one.offset + one.count > stable);
  if (isUnstable || replace.some(({ message }) => message !== undefined))
    throw new BrokerError('invalid-argument', `Only stable batches of log '${log.name}' can be rewritten`);
}

/** Journals a batchRewrite record. `settled` is called in the tick in which it takes effect. */
function rewriteTail(
  core: CoreContext,
  log: BatchLog,
  { remove, replace }: Edits,
  settled: () => void,
): Promise<void> {
  const { main } = core.pipeline;
  main.begin(replace.reduce((sum, { body }) => sum + body.length + BATCH_HEADER_BYTES, remove.length * 12));
  main.u8(RecordType.batchRewrite);
  main.u32(log.id);
  main.varint(remove.length + replace.length);
  const edits: BatchEdit[] = [];
  for (const lastOffset of remove) {
    main.u64(lastOffset);
    main.u32(0);
    edits.push({ lastOffset, position: 0, length: 0, maxTime: -1 });
  }
  for (const batch of replace) {
    const lastOffset = lastOffsetOf(batch);
    main.u64(lastOffset);
    main.u32(0);
    const position = main.offset;
    writeBatch(main, batch, batch.offset);
    main.patchU32(position - 4, main.offset - position);
    edits.push({ lastOffset, position, length: main.offset - position, maxTime: batch.maxTime });
  }
  return new Promise((resolve, reject) => {
    const base = core.pipeline.append(main, true, {
      position: -1,
      commit: () => {
        const placed = edits.map((edit) => ({ ...edit, position: base + edit.position }));
        if (!log.deleted) applyRewrite(core, log, placed);
        settled();
        resolve();
      },
      lose: reject,
    });
  });
}

/** Applies a batchRewrite record in memory. Batches that are gone already are skipped. */
export function applyRewrite({ queues }: CoreContext, log: BatchLog, edits: readonly BatchEdit[]): void {
  const { index, batches } = log;
  const removed = new Set<number>();
  for (const { lastOffset, position, length, maxTime } of edits) {
    const sequence = index.atOffset(lastOffset);
    if (sequence > log.committed || index.endOffset(sequence) !== lastOffset + 1) continue;
    const former = index.length(sequence);
    if (former === 0) continue;
    queues.live.remove(index.position(sequence), former);
    log.bytes += length - former;
    if (length === 0) {
      index.clear(sequence);
      removed.add(lastOffset);
    } else {
      index.replace(sequence, position, length);
      index.setOffsets(sequence, lastOffset + 1, maxTime);
      queues.live.add(position, length);
    }
  }
  batches.revision++;
  if (removed.size > 0) batches.forgetAborted(removed);
  if (index.cleared > index.size * REMOVED_SHARE_MAX) index.closeGaps(log.committed);
}
