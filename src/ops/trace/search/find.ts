import { nextTurn } from '../../../base/turn.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { matcherOf, type Filter } from '../../messages/filter.ts';
import { splitBySend, waitsBySend } from '../shared-ids.ts';
import type { TracedEvent } from '../store.ts';
import type { Traces } from '../traces.ts';
import type { CopyWaiting } from '../waiting.ts';
import type { Json } from '../../api/responses/json.ts';
import { Families, hasConditions } from './matches.ts';
import { SearchGaps } from './gaps.ts';
import { outcomeSeenIn, type Outcome } from './outcome.ts';
import { placeKey, type Hit, type Place, type Preview, type Scope, type SearchQuestion } from './question.ts';

/** Most messages that a search returns, and of each kind that a node offers as possible problems. */
export const FOUND_MAX = 1000;
/** The journeys of this many messages are read at a time. */
const BATCH_MESSAGES = 200;

export interface SearchRequest {
  readonly filter: Filter;
  readonly onlyProblems: boolean;
  readonly channel?: string | undefined;
  readonly max: number;
}

/** The caller's rights. */
export interface Reader {
  /** Absent: it may read everything. */
  readonly mayRead?: ((place: Place) => boolean) | undefined;
  /** Set together with `mayRead`. */
  readonly clientId?: string | undefined;
  /** The events of a journey that it may see. */
  visibleOf(journey: readonly TracedEvent[]): readonly TracedEvent[];
  /** Why the copies that are still in a queue wait there. */
  waitingOf(events: readonly TracedEvent[]): Promise<readonly CopyWaiting[]>;
}

interface Found {
  readonly messageId: string;
  readonly at: number;
  readonly resource: ChannelName;
  readonly preview: Preview | undefined;
  readonly outcome: Outcome;
  readonly events: readonly TracedEvent[];
  readonly waiting: readonly Json<'Waiting'>[];
}

/**
 * One search of all nodes' traces. The nodes are told where the caller may read and look nowhere else, so that no count, limit or
 * delay depends on whether a message in another channel matches.
 */
export class TraceSearch {
  readonly gaps = new SearchGaps();
  readonly #traces: Traces;
  readonly #request: SearchRequest;
  readonly #reader: Reader;
  /** The ids of all journeys that have been looked at. */
  readonly #seen = new Set<string>();
  #places: Scope['places'];

  /** Throws `invalid-argument` for a filter that is too large. */
  constructor(traces: Traces, request: SearchRequest, reader: Reader) {
    matcherOf(request.filter);
    this.#traces = traces;
    this.#request = request;
    this.#reader = reader;
  }

  /** The messages, newest first. */
  async run(): Promise<{ readonly found: readonly Found[]; readonly truncated: boolean }> {
    const { filter, onlyProblems, channel } = this.#request;
    const max = Math.min(this.#request.max, FOUND_MAX);
    this.#places = await this.#readablePlaces();
    const { hits, hasMore } = await this.#ask(
      onlyProblems
        ? { find: 'suspects', channel, max: FOUND_MAX }
        : { find: 'matches', channel, filter, max },
    );
    const found: Found[] = [];
    for (let at = 0; at < hits.length && found.length <= max; at += BATCH_MESSAGES) {
      await nextTurn();
      const batch = hits.slice(at, at + BATCH_MESSAGES);
      found.push(...(await this.#examine(batch, hits)).slice(0, max + 1 - found.length));
    }
    const truncated = found.length > max || (hasMore && !onlyProblems);
    this.gaps.hasUnexamined = hasMore && !truncated;
    this.gaps.hasResults = found.length > 0;
    return { found: found.slice(0, max).sort((a, b) => b.at - a.at), truncated };
  }

  async #readablePlaces(): Promise<Scope['places']> {
    const { mayRead } = this.#reader;
    if (mayRead === undefined) return undefined;
    const { answers, gaps } = await this.#traces.search({ find: 'places', channel: this.#request.channel });
    this.gaps.note(answers, gaps);
    return answers.flatMap(({ places = [] }) => places.filter(mayRead).map(placeKey));
  }

  async #ask(question: SearchQuestion): Promise<{ hits: readonly Hit[]; hasMore: boolean }> {
    const { answers, gaps } = await this.#traces.search({
      ...question,
      places: this.#places,
      clientId: this.#reader.clientId,
    });
    this.gaps.note(answers, gaps);
    return {
      hits: answers
        .flatMap(({ hits = [] }) => hits)
        .sort((a, b) => (a.rank ?? 0) - (b.rank ?? 0) || b.at - a.at),
      hasMore: answers.some(({ hasMore }) => hasMore === true),
    };
  }

  /** The results among the messages of a batch, in its order. The other hits may be of messages with the same ids. */
  async #examine(batch: readonly Hit[], hits: readonly Hit[]): Promise<readonly Found[]> {
    const { filter, onlyProblems } = this.#request;
    const { journeys, families } = await this.#journeysOf(batch);
    const ids = [...journeys.values()].flat().map(({ messageId }) => messageId);
    // The match and the problem of one message may be on different nodes.
    const matches = onlyProblems
      ? (await this.#ask({ find: 'matches', filter, ids: [...new Set(ids)], max: ids.length })).hits
      : hits;
    const candidates = [...journeys].flatMap(([family, journey]) => {
      const isOwn = ({ messageId }: Hit): boolean => families.of(messageId) === family;
      const own = matches.filter(isOwn);
      if (own.length === 0 && hasConditions(filter)) return [];
      const sends = splitBySend(journey);
      const isHit = hitsBySend(sends, hits.filter(isOwn)).map(({ length }) => length > 0);
      const visible = sends.map((send) => this.#reader.visibleOf(send));
      return [{ family, sends, visible, isHit, hitsOf: hitsBySend(sends, own) }];
    });
    const waits = await this.#reader.waitingOf(candidates.flatMap(({ visible }) => visible.flat()));
    return candidates.flatMap(({ family, sends, visible, isHit, hitsOf }) => {
      const own = waits.filter(({ messageId }) => families.of(messageId) === family);
      const waitsOf = waitsBySend(sends, own);
      const found = sends.flatMap((send, index) => {
        const sendHits = hitsOf[index] ?? [];
        const isWanted = isHit[index] === true && (sendHits.length > 0 || !hasConditions(filter));
        return isWanted ? this.#resultOf(send, visible[index] ?? [], sendHits, waitsOf[index] ?? []) : [];
      });
      return found.reverse();
    });
  }

  /** Empty if the caller may not see the message, or wants only problems and it is none. */
  #resultOf(
    journey: readonly TracedEvent[],
    events: readonly TracedEvent[],
    hits: readonly Hit[],
    waiting: readonly Json<'Waiting'>[],
  ): Found[] {
    const { onlyProblems } = this.#request;
    const [first] = events;
    if (first === undefined) return [];
    const outcome = outcomeSeenIn(events, journey, waiting);
    if (onlyProblems && !outcome.isProblem) {
      this.gaps.hasUnknownWaits ||= waiting.some(({ code }) => code === 'unknown');
      return [];
    }
    const { messageId, at, resource } = first;
    const previews = hits.flatMap((hit) => hit.preview ?? []);
    const preview = previews.findLast(({ bytes }) => bytes > 0) ?? previews.at(-1);
    return [{ messageId, at, resource, preview, outcome, events, waiting }];
  }

  /** The journeys that have not been looked at yet, by family, in the order of the hits. */
  async #journeysOf(
    hits: readonly Hit[],
  ): Promise<{ journeys: Map<string, TracedEvent[]>; families: Families }> {
    const ids = hits.map(({ messageId }) => messageId).filter((id) => !this.#seen.has(id));
    const events = (await this.#eventsOf(ids)).filter(({ messageId }) => messageId !== '');
    const families = new Families();
    for (const event of events) families.link(event);
    const journeys = new Map(ids.map((id): [string, TracedEvent[]] => [families.of(id), []]));
    for (const event of events) journeys.get(families.of(event.messageId))?.push(event);
    return { journeys, families };
  }

  /** Splits a batch that has too many events for one trace, so that a long journey does not displace the others. */
  async #eventsOf(messageIds: readonly string[]): Promise<readonly TracedEvent[]> {
    const ids = messageIds.filter((id) => !this.#seen.has(id));
    if (ids.length === 0) return [];
    const trace = await this.#traces.journeys(ids);
    this.gaps.note([], trace);
    if (trace.truncated && ids.length > 1) {
      await nextTurn();
      const half = Math.ceil(ids.length / 2);
      return [...(await this.#eventsOf(ids.slice(0, half))), ...(await this.#eventsOf(ids.slice(half)))];
    }
    this.gaps.hasCutJourneys ||= trace.truncated;
    for (const { messageId } of trace.events) this.#seen.add(messageId);
    return trace.events;
  }
}

/** For each of the messages that share an id, the hits that are its events. */
function hitsBySend(sends: readonly (readonly TracedEvent[])[], hits: readonly Hit[]): (readonly Hit[])[] {
  if (sends.length === 1) return [hits];
  const byEvent = new Map(hits.map((hit) => [`${hit.at} ${hit.sequence}`, hit]));
  return sends.map((send) => send.flatMap(({ at, sequence }) => byEvent.get(`${at} ${sequence}`) ?? []));
}
