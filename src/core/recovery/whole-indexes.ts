import type { AbortedTransaction } from '../batch-types.ts';
import { EventIndex } from '../log/event-index.ts';
import type { EventLog } from '../log/event-log.ts';
import { readOrDamage } from '../queue/state/stored-bytes.ts';
import { isBatch, readBatch } from '../records/batch-codec.ts';
import type { PartitionState } from './checkpoint.ts';
import { BrokerError } from '../errors.ts';

/** An import reads the state into one buffer, which holds at most 4 GiB. */
const EXPORT_EVENTS_MAX = 100_000_000;

/** Throws `limit` if an export of these states could not be imported. */
export function requireExportable(states: readonly PartitionState[]): void {
  let events = 0;
  for (const { logs } of states)
    for (const log of logs.byId.values()) events += log.pagedEvents + log.index.size;
  if (events <= EXPORT_EVENTS_MAX) return;
  throw new BrokerError(
    'limit',
    `Cannot export logs with ${events} events and batches (limit ${EXPORT_EVENTS_MAX}). Shorten their retention, or copy the stopped store instead`,
  );
}

/** Reads all index pages back into memory, in a state that is not being served. An export gives every body a new position, so it has no pages. */
export async function loadWholeIndexes(state: PartitionState): Promise<void> {
  requireExportable([state]);
  for (const log of [...state.logs.pages.pagedLogs]) await loadWholeIndex(state, log);
}

async function loadWholeIndex({ core, logs: { pages } }: PartitionState, log: EventLog): Promise<void> {
  const { index: tail, batches, firstKey } = log;
  const all = new EventIndex(true);
  const aborted = new Map<number, AbortedTransaction>();
  await pages.scan(log, firstKey, {
    skips: () => false,
    visit: ({ index, first, last, aborted: more = [] }) => {
      for (let s = first; s <= last; s++) all.pushFrom(index, s);
      for (const one of more) aborted.set(one.markerOffset, one);
      return true;
    },
  });
  const { end } = tail;
  pages.dropAll(log);
  pages.trimTail(log, end);
  batches?.addAborted(await withoutCompacted(core, all, [...aborted.values()]));
  tail.startAt(batches === undefined ? firstKey : end - all.size);
  for (let s = all.first; s < all.end; s++) {
    // Pages leave out damaged events, whose sequences stay taken.
    while (batches === undefined && tail.end < all.endOffset(s) - 1) tail.push(0, 0, all.storedAt(s));
    tail.pushFrom(all, s);
    core.queues.live.add(all.position(s), all.length(s));
    log.bytes += all.length(s);
  }
  while (tail.end < end) tail.push(0, 0, log.lastStoredAt);
}

/**
 * Returns the aborted transactions that still have their marker or a batch in the log. A page may list a transaction whose
 * marker was in a later page, and has since been compacted away.
 */
async function withoutCompacted(
  core: PartitionState['core'],
  index: EventIndex,
  aborted: readonly AbortedTransaction[],
): Promise<AbortedTransaction[]> {
  const kept: AbortedTransaction[] = [];
  for (const one of aborted) {
    const marker = index.atOffset(one.markerOffset);
    let counts =
      marker < index.end && index.endOffset(marker) === one.markerOffset + 1 && index.length(marker) > 0;
    for (let s = index.atOffset(one.firstOffset); s < marker && !counts; s++) {
      if (index.length(s) === 0) continue;
      const body = await readOrDamage(core, index.position(s), index.length(s));
      counts =
        body instanceof Uint8Array && isBatch(body) && readBatch(body, 0).producerId === one.producerId;
    }
    if (counts) kept.push(one);
  }
  return kept;
}
