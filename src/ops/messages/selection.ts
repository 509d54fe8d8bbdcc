// Applies a deletion or a redrive to the messages that a request selects, or says what it would do.
import type { MessageRef, MessageState } from '../../core/browse-types.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import type { Filter } from './filter.ts';
import type { Pace } from './pace.ts';
import type { QueueReader, ReadMessage } from './queue-reader.ts';
import type { TakeResult } from './redrive.ts';
import { readCursor, refText, type Cursor } from './refs.ts';

/** Most messages that one step takes, and that a dry run lists. */
export const STEP_RESULTS_MAX = 1000;
/** A dry run stops searching after this many messages. */
export const DRY_RUN_EXAMINED_MAX = 50_000;

export interface Selection {
  readonly refs?: readonly MessageRef[] | undefined;
  readonly filter?: Filter | undefined;
  /** The matches of `filter` that stay. */
  readonly except: readonly MessageRef[];
  readonly state: MessageState;
  readonly cursor?: Cursor | undefined;
}

export type Take = (messages: readonly ReadMessage[]) => Promise<readonly TakeResult[]>;

export type Results = Omit<Json<'SelectionResults'>, 'results'> & { readonly results: readonly TakeResult[] };

/** Applies `take` to the messages that `refs` names, or to the matches of one search step. */
export async function takeSelected(
  reader: QueueReader,
  { refs, filter, except, state, cursor }: Selection,
  { take, pace }: { readonly take: Take; readonly pace: Pace },
): Promise<Results> {
  const paced: Take = async (messages) => {
    const results = await take(messages);
    await pace.after(summaryOf(results).done);
    return results;
  };
  if (filter !== undefined && refs === undefined) {
    const max = pace.stepOf(STEP_RESULTS_MAX);
    const { messages, ...progress } = await reader.search(filter, { state, cursor, max });
    const staying = new Set(except.map(refText));
    const chosen = messages.filter(({ browsed }) => !staying.has(refText(browsed)));
    return { ...summaryOf(await paced(chosen)), ...progress };
  }
  if (refs === undefined || filter !== undefined || except.length > 0)
    throw new BrokerError(
      'invalid-argument',
      "Select the messages with either 'refs' or 'filter'. An empty filter selects all, and only a filter can have 'except'.",
    );
  const results = new Map(
    refs.map(refText).map((ref): [string, TakeResult] => [ref, { ref, status: 'gone' }]),
  );
  const ordered = refs.toSorted((a, b) => a.sequence - b.sequence);
  for (let at = 0, size = pace.stepOf(refs.length); at < ordered.length; at += size)
    for await (const messages of reader.byRefs(ordered.slice(at, at + size)))
      for (const result of await paced(messages)) results.set(result.ref, result);
  return summaryOf([...results.values()]);
}

/** All steps of a dry run, up to `DRY_RUN_EXAMINED_MAX`. The result has a cursor if the search has not ended by then. */
export async function rehearseSelected(
  reader: QueueReader,
  selection: Selection,
  parts: Parameters<typeof takeSelected>[2],
): Promise<Results> {
  let step = await takeSelected(reader, selection, parts);
  const results = [...step.results];
  let { examined = 0, partlyDecoded } = step;
  while (step.cursor !== undefined && examined < DRY_RUN_EXAMINED_MAX) {
    step = await takeSelected(reader, { ...selection, cursor: readCursor(step.cursor) }, parts);
    results.push(...step.results);
    examined += step.examined ?? 0;
    if (step.partlyDecoded !== undefined) partlyDecoded = (partlyDecoded ?? 0) + step.partlyDecoded;
  }
  return { ...step, ...summaryOf(results), ...(step.examined !== undefined && { examined, partlyDecoded }) };
}

function summaryOf(results: readonly TakeResult[]): Results {
  return {
    done: results.filter(({ status }) => status === 'redriven' || status === 'deleted').length,
    results,
  };
}
