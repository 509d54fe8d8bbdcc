import { useEffect, useRef, useState } from 'preact/hooks';
import { api, queuePath } from '../api/client.ts';
import type { Message, MessageFilter, MessageStep } from '../api/types.ts';
import { query } from '../lib/route.ts';
import { PAGE_SIZE } from '../ui/table.tsx';

export interface Scope {
  readonly channel: string;
  readonly state: string;
  /** Undefined: all messages. */
  readonly filter: MessageFilter | undefined;
}

interface Progress {
  readonly messages: readonly Message[];
  readonly examined: number;
  readonly partlyDecoded: number;
  readonly total: number;
  /** Unix ms when the last step was answered. */
  readonly readAt: number;
  /** Where to continue. */
  readonly cursor?: string | undefined;
  readonly status: 'running' | 'paused' | 'finished';
  readonly error?: unknown;
}

export interface Scan extends Progress {
  readonly more: () => void;
  readonly cancel: () => void;
  readonly restart: () => void;
}

const START: Progress = {
  messages: [],
  examined: 0,
  partlyDecoded: 0,
  total: 0,
  readAt: 0,
  status: 'running',
};

function step(
  { channel, state, filter }: Scope,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<MessageStep> {
  const position = { state, cursor, max: PAGE_SIZE };
  return filter === undefined
    ? api(`${queuePath(channel)}/browse${query(position)}`, { signal })
    : api(`${queuePath(channel)}/search`, { body: { ...position, filter }, signal });
}

/** Browses or searches a queue in steps, and pauses after each page of matches. */
export function useScan(scope: Scope): Scan {
  const [progress, setProgress] = useState(START);
  const running = useRef<AbortController | undefined>(undefined);
  const run = async (from: Progress): Promise<void> => {
    running.current?.abort();
    const { signal } = (running.current = new AbortController());
    let now: Progress = { ...from, status: 'running', error: undefined };
    setProgress(now);
    while (now.status === 'running') {
      try {
        const {
          messages,
          examined = messages.length,
          partlyDecoded = 0,
          total,
          cursor,
        } = await step(scope, now.cursor, signal);
        const all = [...now.messages, ...messages];
        const unfinished = all.length - from.messages.length < PAGE_SIZE ? 'running' : 'paused';
        now = {
          messages: all,
          examined: now.examined + examined,
          partlyDecoded: now.partlyDecoded + partlyDecoded,
          total,
          readAt: Date.now(),
          cursor,
          status: cursor === undefined ? 'finished' : unfinished,
        };
      } catch (error) {
        now = { ...now, status: 'paused', error };
      }
      if (signal.aborted) return;
      setProgress(now);
    }
  };
  useEffect(() => {
    void run(START);
    return () => running.current?.abort();
  }, [JSON.stringify(scope)]);
  return {
    ...progress,
    more: () => void run(progress),
    restart: () => void run(START),
    cancel: () => {
      running.current?.abort();
      setProgress((before) => ({ ...before, status: 'paused' }));
    },
  };
}
