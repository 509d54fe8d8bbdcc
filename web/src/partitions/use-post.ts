import { useEffect, useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { Loaded } from '../lib/use-api.ts';

/** Loads a POST route that changes nothing, whenever its body changes. The response to another body is never returned. */
export function usePost<T>(path: string, body: object): Loaded<T> {
  const request = `${path} ${JSON.stringify(body)}`;
  const [state, setState] = useState<{
    readonly request?: string;
    readonly data?: T;
    readonly error?: unknown;
  }>({});
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    api<T>(path, { body, signal: stop.signal }).then(
      (data) => setState({ request, data }),
      (error: unknown) => !stop.signal.aborted && setState({ request, error }),
    );
    return () => stop.abort();
  }, [request, round]);
  const { data, error } = state.request === request ? state : { data: undefined, error: undefined };
  return { data, error, refresh: () => setRound(round + 1) };
}
