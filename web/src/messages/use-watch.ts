import { useEffect, useState } from 'preact/hooks';
import { watchLines } from '../api/client.ts';
import type { WatchedMessage } from '../api/types.ts';

export const SHOWN_MAX = 200;
const WARNINGS_MAX = 5;
/** A busy channel must not redraw the page for each message. */
const REDRAW_MS = 200;

export type NumberedMessage = WatchedMessage & { readonly number: number };

interface Watch {
  readonly isOpen: boolean;
  /** Newest first. */
  readonly messages: readonly NumberedMessage[];
  readonly received: number;
  readonly missed: number;
  readonly warnings: readonly string[];
  readonly error?: unknown;
}

const NOTHING: Watch = { isOpen: false, messages: [], received: 0, missed: 0, warnings: [] };

/** Watches a channel while `isOn`. What has been received stays until the next start. `onEnd` is called if the watch fails. */
export function useWatch(channel: string, isOn: boolean, onEnd: () => void): Watch {
  const [shown, setShown] = useState(NOTHING);
  useEffect(() => {
    if (!isOn) return;
    const stop = new AbortController();
    let watch = NOTHING;
    const read = async (): Promise<void> => {
      for await (const line of watchLines(channel, stop.signal)) {
        const { messages, received, missed, warnings } = watch;
        if ('channel' in line) {
          const newest = [{ ...line, number: received }, ...messages.slice(0, SHOWN_MAX - 1)];
          watch = { ...watch, messages: newest, received: received + 1 };
        } else if (line.warning === undefined)
          watch = { ...watch, isOpen: true, missed: missed + (line.missed ?? 0) };
        else watch = { ...watch, warnings: [...new Set([...warnings, line.warning])].slice(-WARNINGS_MAX) };
      }
      throw new Error('The broker has ended the watch.');
    };
    read().catch((error: unknown) => {
      if (stop.signal.aborted) return;
      watch = {
        ...watch,
        error: error instanceof TypeError ? new Error('The connection to the broker was lost.') : error,
      };
      onEnd();
    });
    const timer = setInterval(() => setShown(watch), REDRAW_MS);
    return () => {
      stop.abort();
      clearInterval(timer);
      setShown({ ...watch, isOpen: false });
    };
  }, [channel, isOn]);
  return shown;
}
