import { useCallback, useEffect, useState } from 'preact/hooks';
import { api } from '../api/client.ts';

const POLL_MS = 2_000;
/** The pause after a request is at least this many times its duration, so that a large or busy broker is asked less often. */
const PAUSE_FACTOR = 5;
const PAUSE_MS_MAX = 15_000;

export interface Loaded<T> {
  /** The newest response. It stays while a request fails, and while another path is loading. */
  readonly data: T | undefined;
  readonly error: unknown;
  readonly refresh: () => void;
}

/** Polls a GET route while the tab is visible. With `everyMs` 0, it loads once, and without a path not at all. */
export function useApi<T>(path: string | undefined, everyMs = POLL_MS): Loaded<T> {
  const [state, setState] = useState<{ readonly data?: T; readonly error?: unknown }>({});
  const [round, setRound] = useState(0);
  useEffect(() => {
    if (path === undefined) return undefined;
    const stop = new AbortController();
    const { signal } = stop;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (): Promise<void> => {
      const start = performance.now();
      const result = await api<T>(path, { signal }).then(
        (data) => ({ data, error: undefined }),
        (error: unknown) => ({ error }),
      );
      if (signal.aborted) return;
      setState((before) => ({ ...before, ...result }));
      const pause = Math.min(PAUSE_MS_MAX, (performance.now() - start) * PAUSE_FACTOR);
      if (everyMs > 0) timer = setTimeout(loadWhenVisible, Math.max(everyMs, pause));
    };
    const loadWhenVisible = (): void => {
      if (document.hidden)
        document.addEventListener('visibilitychange', loadWhenVisible, { once: true, signal });
      else void load();
    };
    void load();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [path, everyMs, round]);
  const refresh = useCallback(() => setRound((before) => before + 1), []);
  return { data: state.data, error: state.error, refresh };
}
