import type { CoreContext } from '../core-context.ts';
import type { LogEvent } from '../log-types.ts';
import { MessageView } from '../message-codec.ts';
import { DamagedBytes } from '../ports/journal.ts';
import { readOrDamage } from '../queue/state/stored-bytes.ts';
import type { EventLog } from './event-log.ts';
import { isOutdated, type IndexPages, type IndexPart } from './pages/index-pages.ts';
import { firstIndexWhere } from '../../base/binary-search.ts';

/** What reading a log needs. */
export interface LogSource {
  readonly core: CoreContext;
  readonly pages: IndexPages;
}

/** Reads the events of a log that is not a batch log, from the sequence `from`. */
export async function readEvents(
  { core, pages }: LogSource,
  log: EventLog,
  from: number,
  limits: { readonly max: number; readonly maxBytes: number },
): Promise<readonly LogEvent[]> {
  const events: LogEvent[] = [];
  let bytes = 0;
  /** Resolves with the sequence at which to go on. */
  const readPart = async (part: IndexPart): Promise<number> => {
    const { index } = part;
    for (let s = part.first; s <= part.last && events.length < limits.max; s++) {
      const length = index.length(s);
      // Set aside as damaged.
      if (length === 0) continue;
      if (events.length > 0 && bytes + length > limits.maxBytes) return Infinity;
      const sequence = index.endOffset(s) - 1;
      const storedAt = index.storedAt(s);
      const position = index.position(s);
      const peeked = core.journal.peek(position, length);
      const payload = peeked ?? (await readOrDamage(core, position, length));
      const hasMoved = peeked === undefined && isOutdated(log, part, s);
      if (payload instanceof DamagedBytes) {
        if (!hasMoved) pages.setAside(log, part, { sequence: s, position }, payload);
        // Retry this sequence: the event is now empty, trimmed or relocated.
        return sequence;
      }
      events.push({
        channel: log.name,
        sequence,
        storedAt,
        message: new MessageView(payload, core.translators),
      });
      bytes += length;
      if (hasMoved) return sequence + 1;
    }
    return part.page?.end ?? Infinity;
  };
  for (let next = from; events.length < limits.max && next <= log.committed && !log.deleted;)
    next = await pages.withPart(log, next, readPart);
  return events;
}

/** The key from which on all events were stored at or after `time`. It is a promise only if a page must be read. */
export function keyAtTime(pages: IndexPages, log: EventLog, time: number): number | Promise<number> {
  const at = firstIndexWhere(log.pages, ({ lastStoredAt }) => lastStoredAt >= time);
  const key = log.pages[at - 1]?.end ?? log.firstKey;
  if ((log.pages[at]?.firstStoredAt ?? -Infinity) >= time) return key;
  return pages.withPart(log, key, ({ index, page }) => {
    // Search again if the page has been replaced meanwhile by a page that ends earlier.
    if (page !== undefined && page.lastStoredAt < time) return keyAtTime(pages, log, time);
    const sequence = index.atTime(time);
    return Math.max(log.firstKey, sequence === index.first ? key : index.endOffset(sequence - 1));
  });
}
