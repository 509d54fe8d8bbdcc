import { api, hasStatus, queuePath } from '../api/client.ts';
import type { Message, MessageStep } from '../api/types.ts';
import { download } from '../lib/download.ts';
import { count, plural } from '../lib/format.ts';
import type { Scope } from './use-scan.ts';

/** The `ref` of each selected message, or all messages that match the search. */
export type Selection = readonly string[] | 'all';

/** The API's limit for one request. */
const REFS_MAX = 1000;
/** The browser holds a download in memory. */
const DOWNLOAD_BYTES_MAX = 512 * 1024 * 1024;

interface Step {
  readonly done: number;
  readonly results: readonly { readonly status: string; readonly error?: string }[];
  readonly cursor?: string;
}

interface Change {
  readonly scope: Scope;
  readonly selection: Selection;
  readonly route: 'redrive' | 'delete-messages';
  readonly options?: object;
  readonly progress?: (done: number) => void;
}

const SKIPPED: Readonly<Record<string, string>> = {
  gone: 'no longer in the queue',
  'in-flight': 'held by a consumer',
};

/**
 * Redrives or deletes messages in steps, and returns a summary. It throws the summary if a message failed. `signal` stops it
 * between steps, so that the summary counts everything that was changed.
 */
export async function changeMessages(
  { scope, selection, route, options, progress }: Change,
  signal: AbortSignal,
): Promise<string> {
  const skipped = new Map<string, number>();
  let [done, offset, hasFailed] = [0, 0, false];
  let cursor: string | undefined;
  do {
    const part =
      selection === 'all'
        ? { filter: scope.filter ?? {}, state: scope.state, cursor }
        : { refs: selection.slice(offset, (offset += REFS_MAX)) };
    const step = await api<Step>(`${queuePath(scope.channel)}/${route}`, { body: { ...part, ...options } });
    for (const { status, error } of step.results) {
      const reason = error ?? SKIPPED[status];
      if (reason !== undefined) skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
      hasFailed ||= status === 'failed';
    }
    done += step.done;
    progress?.(done);
    cursor = step.cursor;
  } while (!signal.aborted && (selection === 'all' ? cursor !== undefined : offset < selection.length));
  const summary = [
    `${route === 'redrive' ? 'Redrove' : 'Deleted'} ${plural(done)}.`,
    ...[...skipped].map(([reason, number]) => `Skipped ${count(number)}: ${reason.replace(/\.$/, '')}.`),
  ].join(' ');
  if (hasFailed) throw new Error(summary);
  return summary;
}

export function messagePath(channel: string, ref: string): string {
  return `${queuePath(channel)}/messages/${encodeURIComponent(ref)}`;
}

async function* wholeMessages(
  { channel, state, filter = {} }: Scope,
  selection: Selection,
  signal: AbortSignal,
): AsyncGenerator<Message> {
  if (selection !== 'all') {
    for (const ref of selection) {
      try {
        yield await api<Message>(messagePath(channel, ref), { signal });
      } catch (error) {
        if (!hasStatus(error, 404)) throw error;
      }
    }
    return;
  }
  let cursor: string | undefined;
  do {
    const step = await api<MessageStep>(`${queuePath(channel)}/search`, {
      body: { filter, state, cursor, whole: true, max: REFS_MAX },
      signal,
    });
    yield* step.messages;
    cursor = step.cursor;
  } while (cursor !== undefined);
}

/** Saves the messages as JSON Lines, and returns their number. */
export async function downloadMessages(
  scope: Scope,
  selection: Selection,
  signal: AbortSignal,
): Promise<number> {
  const lines: string[] = [];
  let size = 0;
  for await (const message of wholeMessages(scope, selection, signal)) {
    const line = `${JSON.stringify({ ...message, decoded: undefined })}\n`;
    size += line.length;
    if (size > DOWNLOAD_BYTES_MAX)
      throw new Error('The selection is too large for a download. Narrow the search.');
    lines.push(line);
  }
  download(`${scope.channel}.jsonl`, lines, 'application/x-ndjson');
  return lines.length;
}
