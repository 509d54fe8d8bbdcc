import type { ChannelName } from '../channel-name.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveActivity, LiveKind } from './types.ts';

/** The counters of one live channel. */
export interface Activity {
  lastAt: number;
  inMessages: number;
  inBytes: number;
  outMessages: number;
  outBytes: number;
  replies: number;
  timedOut: number;
  subscribers: number;
}

/**
 * The stats of live channels. An entry is created on first use. At the limit, the least recently used entries are
 * evicted.
 */
export class Activities {
  /** Called after entries were removed, so that callers drop their references to them. */
  onForget: (() => void) | undefined;
  readonly #byKind: Readonly<Record<LiveKind, Map<string, Activity>>> = {
    events: new Map(),
    commands: new Map(),
    queries: new Map(),
  };

  of(kind: LiveKind, channel: string): Activity {
    const byName = this.#byKind[kind];
    let activity = byName.get(channel);
    if (activity === undefined) {
      activity = {
        lastAt: 0,
        inMessages: 0,
        inBytes: 0,
        outMessages: 0,
        outBytes: 0,
        replies: 0,
        timedOut: 0,
        subscribers: 0,
      };
      byName.set(channel, activity);
      if (byName.size > LIVE_LIMITS.activitiesMax) {
        evictIdle(byName, channel);
        this.onForget?.();
      }
    }
    return activity;
  }

  forget(kind: LiveKind, channel: string): void {
    const byName = this.#byKind[kind];
    if (byName.get(channel)?.subscribers !== 0) return;
    byName.delete(channel);
    this.onForget?.();
  }

  list(kind: LiveKind): readonly LiveActivity[] {
    return [...this.#byKind[kind]]
      .map(([channel, activity]) => ({ channel: channel as ChannelName, ...activity }))
      .sort((a, b) => (a.channel < b.channel ? -1 : 1));
  }
}

/** The counters of an activity that can be summed over nodes. */
export const COUNTS = [
  'inMessages',
  'inBytes',
  'outMessages',
  'outBytes',
  'replies',
  'timedOut',
  'subscribers',
] as const;

/** Merges the lists of several nodes by channel name, summing the counters. */
export function addedUp(lists: readonly (readonly LiveActivity[])[]): readonly LiveActivity[] {
  const byName = new Map<ChannelName, Activity & LiveActivity>();
  for (const one of lists.flat()) {
    const total = byName.get(one.channel);
    if (total === undefined) byName.set(one.channel, { ...one });
    else {
      total.lastAt = Math.max(total.lastAt, one.lastAt);
      for (const count of COUNTS) total[count] += one[count];
    }
  }
  return [...byName.values()].sort((a, b) => (a.channel < b.channel ? -1 : 1));
}

/** Evicts up to a tenth of the limit: the least recently used entries that have no subscribers. */
function evictIdle(byName: Map<string, Activity>, fresh: string): void {
  const idle = [...byName]
    .filter(([name, activity]) => activity.subscribers === 0 && name !== fresh)
    .sort(([, a], [, b]) => a.lastAt - b.lastAt);
  for (const [name] of idle.slice(0, Math.ceil(LIVE_LIMITS.activitiesMax / 10))) byName.delete(name);
}
