import { api, hasStatus, queuePath } from '../api/client.ts';
import type { ActionStatement } from '../api/gen/responses.ts';
import type { Message, MessageStep } from '../api/types.ts';
import { download } from '../lib/download.ts';
import { count, plural } from '../lib/format.ts';
import type { Scope } from './use-scan.ts';

/** The messages of `refs`, or with `isAll` all other messages that match the search. */
export interface Selection {
  readonly isAll: boolean;
  readonly refs: readonly string[];
}

export const NOTHING_SELECTED: Selection = { isAll: false, refs: [] };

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
  readonly options: { readonly to?: string; readonly rate?: number; readonly edit?: object };
  readonly progress?: (done: number) => void;
}

const SKIPPED: Readonly<Record<string, string>> = {
  gone: 'no longer in the queue',
  'in-flight': 'held by a consumer',
};

function bodyOf({ scope: { filter = {}, state }, selection: { isAll, refs }, options }: Change): object {
  return { ...(isAll ? { filter, except: refs } : { refs }), state, ...options };
}

/** What `changeMessages` would do, in the broker's words. */
export async function rehearseChange(change: Change, signal: AbortSignal): Promise<ActionStatement> {
  const body = { ...bodyOf(change), dryRun: true };
  const path = `${queuePath(change.scope.channel)}/${change.route}`;
  return (await api<{ report: ActionStatement }>(path, { body, signal })).report;
}

/**
 * Redrives or deletes messages in steps, and returns a summary. It throws the summary if a message failed, or if all were skipped. `signal` stops it
 * between steps, so that the summary counts everything that was changed.
 */
export async function changeMessages(change: Change, signal: AbortSignal): Promise<string> {
  const { scope, selection, route, options, progress } = change;
  const refs = selection.isAll ? [] : [...selection.refs];
  const skipped = new Map<string, number>();
  let done = 0;
  let hasFailed = false;
  let cursor: string | undefined;
  do {
    const part = selection.isAll
      ? { cursor }
      : { refs: refs.splice(0, Math.min(options.rate ?? REFS_MAX, REFS_MAX)) };
    const step = await api<Step>(`${queuePath(scope.channel)}/${route}`, {
      body: { ...bodyOf(change), ...part },
    });
    for (const { status, error } of step.results) {
      const reason = error ?? SKIPPED[status];
      if (reason !== undefined) skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
      hasFailed ||= status === 'failed';
    }
    done += step.done;
    progress?.(done);
    cursor = step.cursor;
  } while (!signal.aborted && (cursor !== undefined || refs.length > 0));
  const summary = [
    `${route === 'redrive' ? 'Redrove' : 'Deleted'} ${plural(done)}.`,
    ...[...skipped].map(([reason, number]) => `Skipped ${count(number)}: ${reason.replace(/\.$/, '')}.`),
  ].join(' ');
  if (hasFailed || (done === 0 && skipped.size > 0)) throw new Error(summary);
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
  if (!selection.isAll) {
    for (const ref of selection.refs) {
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
    yield* step.messages.filter(({ ref }) => !selection.refs.includes(ref));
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
