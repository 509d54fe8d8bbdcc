import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import type { Json } from '../api/responses/json.ts';
import { decodeBody } from '../messages/decode/decode-body.ts';
import type { WaitingSteps } from '../messages/decode/waiting-steps.ts';
import type { KeptContent, TraceEntry, TraceStore } from '../trace/store.ts';
import { shortened, SHOWN_LENGTH_MAX } from './differences.ts';
import { reported, type MessageSearch, type ReportedEvent } from './message-search.ts';
import { missedEvents } from '../trace/missed-routes.ts';

/** How many near messages are reported, and how many events of each. */
const NEAREST_MAX = 5;
const NEAREST_EVENTS_MAX = 10;
/** How many of the newest messages are considered: those that missed the channel, those in it, and those elsewhere. */
const CANDIDATES_MAX = 200;
/** Bytes of bodies that are compared in other channels than the wanted one. */
const ELSEWHERE_BYTES_MAX = 256 * 1024;
/** A longer body is shown as it is stored, without decoding. */
const DECODED_BYTES_MAX = 16 * 1024;
const EXPANDED_BYTES_MAX = 256 * 1024;
const EVENTS_PER_STEP = 1000;

const ELSEWHERE = 'it is in another channel';
const REFUSED = 'its send was refused';
const NOT_COMPARED = 'its content was not compared';

/** A message that did not match. */
export type NearMessage = Json<'WaitTimeout'>['nearest'][number];

interface Candidate {
  readonly sequence: number;
  readonly differences: readonly string[];
  readonly distance: number;
}

/** The messages with the fewest differences from a search. Among equals, lost messages come first, and then the newest. */
export function* nearestTo(search: MessageSearch, store: TraceStore): WaitingSteps<NearMessage[]> {
  const ranked = yield* rank(search, store, yield* candidatesOf(search, store));
  const nearest: NearMessage[] = [];
  const listed = new Set<number>();
  for (const { sequence, differences } of ranked) {
    if (nearest.length === NEAREST_MAX) break;
    const before = listed.has(sequence) ? undefined : store.at(sequence);
    const body = before && (yield* beginningOf(store.contentOf(before), search.decoders));
    const entry = before && store.at(sequence);
    if (entry === undefined) continue;
    const { resource: channel, messageId } = entry;
    const events = yield* journeyOf(store.at(entry.publishedAt) ?? entry, store, listed, search.isChannel);
    const wanted = search.query.event;
    const hasIt =
      wanted === undefined
        ? search.hasCounted({ resource: channel, messageId })
        : events.some((one) => one.event === wanted && search.isAt({ ...one, sequence }));
    const absence = entry.event === 'refused' ? REFUSED : 'it has not arrived';
    const lacking = wanted === undefined ? absence : `it has not been ${wanted} here`;
    const all = differences.length > 0 || hasIt ? differences : [lacking];
    nearest.push({ channel, messageId, body, differences: all, events });
  }
  return nearest;
}

/** A sentence about the nearest refused send whose message meets the conditions, wherever it was sent. */
export function refusalLines({ query }: MessageSearch, nearest: readonly NearMessage[]): string[] {
  const refused = nearest
    .filter(({ differences }) => differences.every((one) => one === ELSEWHERE || one === REFUSED))
    .map(({ events }) => events.at(-1))
    .find((last) => last?.event === 'refused');
  if (refused === undefined || query.event === 'refused') return [];
  return [
    `A matching send to ${refused.resource} was refused: ${refused.reason ?? ''}${meant(refused.suggestion)}`,
  ];
}

function meant(suggestion: string | undefined): string {
  return suggestion === undefined ? '' : ` (did you mean ${suggestion}?)`;
}

export function nearLines(
  { channel, messageId, body = '', differences, events }: NearMessage,
  waiting: readonly Json<'Waiting'>[],
): string[] {
  return [
    `- ${messageId || 'a message'} at ${channel}: ${body}`,
    ...differences.map((difference) => `    differs: ${difference}`),
    ...events.map(({ event, resource, target, reason, suggestion }) =>
      [
        `    ${event} at ${resource}`,
        target && ` to ${target}`,
        reason && `: ${reason}`,
        meant(suggestion),
      ].join(''),
    ),
    ...waiting
      .filter((one) => events.some((event) => event.messageId === one.messageId))
      .map(({ resource, sentence }) => `    waiting at ${resource}: ${sentence}`),
  ];
}

/** The sequences of one event for each message and channel. */
function* candidatesOf(search: MessageSearch, store: TraceStore): Generator<void, number[]> {
  const lost: number[] = [];
  const here: number[] = [];
  const elsewhere: number[] = [];
  const wanted: number[] = [];
  for (let sequence = store.next - 1; ; sequence--) {
    if (sequence % EVENTS_PER_STEP === 0) yield;
    const entry = store.at(sequence);
    if (entry === undefined) return [...lost, ...wanted, ...here, ...elsewhere];
    const { event, queueSlot, resource, source = resource } = entry;
    const isLost =
      event === 'dropped' ||
      event === 'filtered' ||
      (event === 'refused' && entry.messageId !== '') ||
      (event === 'fault' && queueSlot === undefined);
    const isArrival =
      event === 'enqueued' && (source !== resource || store.at(entry.publishedAt) === undefined);
    if (!isLost && !isArrival && event !== 'published') continue;
    const isWanted = search.query.messageId !== undefined && search.hasId(entry.messageId);
    const isMeantHere = entry.suggestion !== undefined && search.isChannel(entry.suggestion);
    const list = !search.isAt(entry) && !isMeantHere ? elsewhere : isLost ? lost : here;
    const into = isWanted ? wanted : list;
    if (into.length < CANDIDATES_MAX) into.push(sequence);
  }
}

function* rank(
  search: MessageSearch,
  store: TraceStore,
  sequences: readonly number[],
): WaitingSteps<Candidate[]> {
  const { conditions } = search;
  const candidates: Candidate[] = [];
  let bytesLeft = ELSEWHERE_BYTES_MAX;
  for (const sequence of sequences) {
    yield;
    const entry = store.at(sequence);
    if (entry === undefined) continue;
    const [content] = search.contentsOf(entry);
    const isHere = search.isAt(entry);
    const bytes = isHere || conditions.isEmpty ? 0 : (content?.body.length ?? 0);
    const isCompared = bytes <= bytesLeft;
    if (isCompared) bytesLeft -= bytes;
    const differences = [
      ...(isHere ? [] : [ELSEWHERE]),
      ...(search.hasId(entry.messageId) ? [] : ['it has another id']),
      ...(isCompared ? yield* conditions.differencesOf(content, entry.messageId) : [NOT_COMPARED]),
    ];
    candidates.push({ sequence, differences, distance: differences.length });
  }
  return candidates.sort((a, b) => a.distance - b.distance);
}

function* beginningOf(
  content: KeptContent | undefined,
  decoders: readonly BodyDecoder[],
): WaitingSteps<string | undefined> {
  if (content === undefined) return undefined;
  const { body } =
    content.body.length > DECODED_BYTES_MAX
      ? content
      : yield* decodeBody(content, decoders, EXPANDED_BYTES_MAX);
  return shortened(body.toString('utf8', 0, 4 * SHOWN_LENGTH_MAX + 4));
}

/** The newest events that follow from one, leaving out other publishes with the same id. Adds the sequences of all to `listed`. */
function* journeyOf(
  start: TraceEntry,
  store: TraceStore,
  listed: Set<number>,
  isAwaited: (channel: string) => boolean,
): Generator<void, ReportedEvent[]> {
  const first = start.sequence;
  const end = store.next;
  const ids = new Set([start.messageId]);
  const sequences = new Set<number>();
  const queueSlots = new Set<number>();
  const follows = (entry: TraceEntry): boolean => {
    const { event, messageId, parentId = messageId, publishedAt, queueSlot, source } = entry;
    if (messageId === '' || !ids.has(parentId)) return false;
    if (publishedAt >= 0) return sequences.has(publishedAt);
    if (source !== undefined) return true;
    if (event === 'published' || event === 'enqueued') return false;
    return queueSlot === undefined || queueSlots.has(queueSlot);
  };
  const events: ReportedEvent[] = [];
  for (let sequence = first; sequence < end; sequence++) {
    if (sequence > first && sequence % EVENTS_PER_STEP === 0) yield;
    const entry = store.at(sequence);
    if (entry === undefined) continue;
    const { queueSlot } = entry;
    if (sequence > first && !follows(entry)) {
      if (entry.event === 'enqueued' && queueSlot !== undefined) queueSlots.delete(queueSlot);
      continue;
    }
    ids.add(entry.messageId);
    sequences.add(sequence);
    listed.add(sequence);
    if (queueSlot !== undefined) queueSlots.add(queueSlot);
    events.push(reported(entry));
    // Of the routes that a publish missed, only those to the awaited channel explain the failure.
    for (const missed of missedEvents(entry, entry.missed?.read(entry.routingKey ?? '', isAwaited) ?? [])) {
      const { sequence: _sequence, resourceKind: _kind, mentions: _mentions, ...event } = missed;
      events.push(event);
    }
    events.splice(0, events.length - NEAREST_EVENTS_MAX);
  }
  return events;
}
