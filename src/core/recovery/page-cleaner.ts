import type { EventLog } from '../log/event-log.ts';
import { isOutdated, type IndexPart } from '../log/pages/index-pages.ts';
import { PageDraft } from '../log/pages/page-writer.ts';
import { DamagedBytes, type Position } from '../ports/journal.ts';
import { readOrDamage } from '../queue/state/stored-bytes.ts';
import type { PartitionState } from './checkpoint.ts';

/** Bytes of bodies after which a page is written, even if more of its bodies have to move. */
const ENTRY_BYTES = 1024 * 1024;

interface PageCleaning {
  /** The extents to empty. */
  readonly extents: ReadonlySet<number>;
  /** For the new pages, without the bodies. */
  readonly bytesMax: number;
  mayGoOn(): boolean;
  /** If messages in queues share the body at `position`, returns the function that moves them. They must move with their event. */
  takeSharers(position: Position): ((to: Position) => void) | undefined;
  copied(bytes: number): void;
}

/** Moves index pages, and the bodies that they refer to, out of sparse extents. Resolves with whether all have moved. */
export async function cleanPages(state: PartitionState, cleaning: PageCleaning): Promise<boolean> {
  const { pages, writer } = state.logs;
  const { extentBytes } = state.core.journal;
  let written = 0;
  for (const log of [...pages.pagedLogs]) {
    for (let at = 0, page = log.pages[0]; page !== undefined; page = log.pages[at]) {
      at++;
      if (!page.usesAny(cleaning.extents, extentBytes)) continue;
      if (written > cleaning.bytesMax || !cleaning.mayGoOn()) return false;
      const key = page.end - 1;
      written += await writer
        .exclusively(log, async () =>
          pages.withPart(log, key, (part) => movePage(state, log, part, cleaning)),
        )
        .catch((caught: unknown) => {
          if (log.deleted) return 0;
          throw caught;
        });
      at = log.pageAt(key);
    }
  }
  return true;
}

async function movePage(
  { core, logs }: PartitionState,
  log: EventLog,
  part: IndexPart,
  cleaning: PageCleaning,
): Promise<number> {
  const { index, page, aborted = [] } = part;
  if (page === undefined) return 0;
  const { journal } = core;
  const bodies = new Map<Position, Uint8Array>();
  let bytes = 0;
  for (let sequence = index.first; sequence < index.end && bytes < ENTRY_BYTES; sequence++) {
    const position = index.position(sequence);
    const length = index.length(sequence);
    if (length === 0 || isOutdated(log, part, sequence)) continue;
    if (!cleaning.extents.has(Math.floor(position / journal.extentBytes))) continue;
    const body = journal.peek(position, length) ?? (await readOrDamage(core, position, length));
    if (!(body instanceof DamagedBytes)) bodies.set(position, Buffer.from(body));
    else if (!isOutdated(log, part, sequence)) logs.pages.setAside(log, part, { sequence, position }, body);
    bytes += length;
  }
  if (page.isGone) return 0;
  const draft = new PageDraft(log.pages[log.pageAt(page.end - 1) - 1]?.end ?? 0);
  draft.extend(log, { index, aborted }, page.end);
  for (let sequence = draft.index.first; sequence < draft.index.end; sequence++) {
    const from = draft.index.position(sequence);
    const body = bodies.get(from);
    if (body !== undefined) {
      const moved = cleaning.takeSharers(from);
      draft.bodies.push({ sequence, bytes: body, shared: moved && { from, moved } });
    } else if (page.damaged.includes(from)) draft.index.clear(sequence);
  }
  const written = await logs.writer.write(log, draft);
  cleaning.copied(bytes);
  return written;
}
