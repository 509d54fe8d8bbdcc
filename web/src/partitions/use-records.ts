import { useEffect, useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { RecordPage } from '../api/gen/responses.ts';
import type { Loaded } from '../lib/use-api.ts';

/** One page of a search ends after about this many records, so that a forgotten tab does not read a huge topic. */
const EXAMINED_MAX = 1_000_000;

export type FoundRecords = RecordPage & { readonly isSearching: boolean };

interface State {
  readonly request?: string;
  readonly data?: FoundRecords;
  readonly error?: unknown;
}

/** Loads a page of `max` records. The broker examines only so many for one request, so a search may take several. */
export function useRecords(path: string, query: { readonly max: number }): Loaded<FoundRecords> {
  const request = `${path} ${JSON.stringify(query)}`;
  const [state, setState] = useState<State>({});
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    let data: FoundRecords | undefined;
    const load = async (): Promise<void> => {
      do {
        const rest = data && { cursor: data.cursor, max: query.max - data.records.length };
        const step = await api<RecordPage>(path, { body: { ...query, ...rest }, signal: stop.signal });
        const page = data === undefined ? step : joined(data, step);
        data = {
          ...page,
          isSearching: page.more && page.records.length < query.max && page.examined < EXAMINED_MAX,
        };
        setState({ request, data });
      } while (data.isSearching);
    };
    load().catch((error: unknown) => {
      if (!stop.signal.aborted)
        setState({ request, error, ...(data && { data: { ...data, isSearching: false } }) });
    });
    return () => stop.abort();
  }, [request, round]);
  const { data, error } = state.request === request ? state : { data: undefined, error: undefined };
  return { data, error, refresh: () => setRound(round + 1) };
}

function joined(before: RecordPage, step: RecordPage): RecordPage {
  const partlyDecoded = (before.partlyDecoded ?? 0) + (step.partlyDecoded ?? 0);
  return {
    ...before,
    ...step,
    records: [...before.records, ...step.records],
    examined: before.examined + step.examined,
    ...(partlyDecoded > 0 && { partlyDecoded }),
  };
}
