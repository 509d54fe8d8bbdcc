import type { Steps } from '../../../base/slices.js';
import type { Tracer } from '../tracer.js';
import type { Families } from './families.js';
import { isAside, isFailure, leavesInQueue } from './outcome.js';
import type { Findings, Hit } from './question.js';
import type { Scan } from './scan.js';

type Suspect = Hit & { readonly resource: string };

/**
 * The messages that may have a problem, as far as one node's events tell. Failures have a limit of their own, so that a backlog
 * cannot hide them. Of the others, those that have waited longest are the likeliest to be stuck.
 */
export function* suspectsIn(
  scan: Scan,
  families: Families,
  max: number,
  tracer: Pick<Tracer, 'viewOf'>,
): Steps<Findings> {
  const failed = new Map<string, Suspect>();
  const filtered = new Map<string, Suspect>();
  const waiting = new Map<string, Suspect>();
  const arrived = new Set<string>();
  const copies = new Set<string>();
  yield* scan.each((entry) => {
    const { event, resource, messageId, at, sequence } = entry;
    if (event === 'published' || !scan.isInScope(entry)) return undefined;
    const family = families.messageOf(entry);
    const slot = families.isShared(messageId) ? entry.queueSlot : undefined;
    const isLastOfCopy =
      isAside(entry) || copies.size < copies.add(`${resource} ${messageId} ${slot ?? ''}`).size;
    const add = (hits: Map<string, Suspect>): void => {
      if (!hits.has(family)) hits.set(family, { messageId, at, sequence, resource });
    };
    if (isFailure(entry)) add(failed);
    else if (!isLastOfCopy) return undefined;
    else if (event === 'filtered' || event === 'fault') add(filtered);
    else {
      arrived.add(family);
      const mayWaitInLog =
        entry.resourceKind === 'log' && event !== 'acked' && tracer.viewOf(resource).readers !== undefined;
      if (leavesInQueue(entry) || mayWaitInLog) add(waiting);
    }
    return undefined;
  });
  const newest = [...failed.values()];
  const unrouted = [...filtered].flatMap(([family, hit]) => (arrived.has(family) ? [] : hit));
  const lists = [newest, unrouted, [...waiting.values()].reverse()];
  return {
    hits: lists.flatMap((hits) => ranked(hits).slice(0, max)),
    hasMore: lists.some((hits) => hits.length > max),
  };
}

function ranked(suspects: readonly Suspect[]): Hit[] {
  const counts = new Map<string, number>();
  const ranks: Hit[][] = [];
  for (const { messageId, at, sequence, resource } of suspects) {
    const rank = counts.get(resource) ?? 0;
    counts.set(resource, rank + 1);
    (ranks[rank] ??= []).push({ messageId, at, sequence, rank });
  }
  return ranks.flat();
}
