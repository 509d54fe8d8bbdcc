import type { Steps } from '../../../base/slices.ts';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import { runWaiting, type WaitingSteps } from '../../messages/decode/waiting-steps.ts';
import { missedRouteReader } from '../missed-routes.ts';
import type { Tracer } from '../tracer.ts';
import { Families, Matches } from './matches.ts';
import {
  placeKey,
  type Findings,
  type Place,
  type SearchAnswer,
  type SearchQuestion,
  type Hit,
} from './question.ts';
import { Scan } from './scan.ts';
import { isAside, isFailure, leavesInQueue } from './outcome.ts';

type Suspect = Hit & { readonly resource: string };

/** Searches the trace store of one node. There is no index, so recording costs nothing more, and a search reads every event. */
export class NodeSearch {
  readonly #tracer: Tracer;
  readonly #decoders: readonly BodyDecoder[];

  constructor(tracer: Tracer, decoders: readonly BodyDecoder[]) {
    this.#decoders = decoders;
    this.#tracer = tracer;
  }

  async answer(question: SearchQuestion, timeMaxMs: number): Promise<SearchAnswer> {
    const { store } = this.#tracer;
    const deadline = performance.now() + timeMaxMs;
    const scan = new Scan(store, question, () => performance.now() >= deadline);
    const findings = await runWaiting(this.#find(question, scan));
    return { ...findings, forgotten: store.forgotten, unreadUntil: scan.unreadUntil };
  }

  *#find(question: SearchQuestion, scan: Scan): WaitingSteps<Findings> {
    if (question.find === 'places') return { places: yield* placesIn(scan) };
    const families = new Families();
    yield* scan.each((entry) => {
      families.link(entry);
      families.countPublish(entry);
      scan.noteMeant(entry);
      return undefined;
    });
    if (question.find === 'suspects') return yield* suspectsIn(scan, families, question.max, this.#tracer);
    return yield* new Matches(question, this.#tracer, families, this.#decoders).findIn(scan);
  }
}

function* placesIn(scan: Scan): Steps<readonly Place[]> {
  const places = new Map<string, Place>();
  const missedRoutes = missedRouteReader();
  yield* scan.each((entry) => {
    const { resource, resourceKind, owner, target, missed, routingKey = '' } = entry;
    places.getOrInsertComputed(placeKey(entry), () => ({ resource, resourceKind, owner }));
    // A queue that has never got a message has no event of its own.
    const routes =
      missed === undefined || scan.isChannel === undefined
        ? []
        : missedRoutes(missed, routingKey, scan.isChannel);
    for (const name of [target, ...routes.map((route) => route.target)])
      if (name !== undefined) places.getOrInsert(placeKey({ resource: name }), { resource: name });
    return undefined;
  });
  return [...places.values()];
}

/**
 * The messages that may have a problem, as far as one node's events tell. Failures have a limit of their own, so that a backlog
 * cannot hide them. Of the others, those that have waited longest are the likeliest to be stuck.
 */
function* suspectsIn(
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
      hits.getOrInsertComputed(family, () => ({ messageId, at, sequence, resource }));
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
