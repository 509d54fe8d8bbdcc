import { useEffect, useMemo, useState } from 'preact/hooks';

interface Task {
  readonly isBusy: boolean;
  readonly error: unknown;
  /** `signal` is aborted when the component is removed. Work in several steps stops there. */
  readonly run: (work: (signal: AbortSignal) => Promise<unknown>) => void;
}

/** The state of something that the user started. */
export function useTask(): Task {
  const [state, setState] = useState<{ readonly isBusy: boolean; readonly error?: unknown }>({
    isBusy: false,
  });
  const removed = useMemo(() => new AbortController(), []);
  useEffect(() => () => removed.abort(), [removed]);
  const run: Task['run'] = (work) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    work(removed.signal).then(
      () => setState({ isBusy: false }),
      (error: unknown) => setState({ isBusy: false, error }),
    );
  };
  return { isBusy: state.isBusy, error: state.error, run };
}

const TYPING_PAUSE_MS = 250;

/** The value once the user has stopped typing. */
export function useDebounced<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
