import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import type { MessageEventKind } from '../../../core/ports/observer.ts';
import { decodeBody, type DecodedBody } from '../../messages/decode/decode-body.ts';
import { keyValue } from '../../messages/decode/key-values.ts';
import { withoutPauses, type WaitingSteps } from '../../messages/decode/waiting-steps.ts';
import { matcherOf, type Filter } from '../../messages/filter.ts';
import { isSend } from '../shared-ids.ts';
import { NO_EVENT } from '../slot.ts';
import type { OwnContent, TraceEntry, TracedEvent } from '../store.ts';
import type { Tracer } from '../tracer.ts';
import type { Findings, Hit, SearchQuestion, Preview } from './question.ts';
import type { Scan } from './scan.ts';
import { attributeValues } from '../attribute-values.ts';

type Question = Extract<SearchQuestion, { find: 'matches' }>;

/** A text of this length also finds the ids that begin with it. Shorter texts, or the middle of a random id, would match by accident. */
const ID_PREFIX_LENGTH_MIN = 12;
/** A body up to this size is compared in one step, because the pauses would cost more than the work. */
const UNPAUSED_BYTES_MAX = 4096;
/** The events that bring a message's content, if it is kept. */
const WITH_CONTENT: readonly MessageEventKind[] = ['published', 'enqueued', 'delivered', 'refused'];

const PREVIEW_LENGTH_MAX = 200;
/** A match that begins later than this is moved to the front, where a table's column still shows it. */
const MATCH_OFFSET_MAX = 40;
/** How much of the text before such a match is shown. */
const LEAD_LENGTH = 20;
/** The match is looked for in this much of a body. */
const READ_BYTES_MAX = 256 * 1024;

/** Tells which ids belong to one message and its copies. It is a union-find structure. */
export class Families {
  readonly #parents = new Map<string, string>();
  /** For each id, a publish that had it. */
  readonly #publishes = new Map<string, number>();
  readonly #shared = new Set<string>();

  /** Notes the publish that an event belongs to, if it names one. */
  countPublish(entry: TraceEntry): void {
    if (entry.publication === undefined && !isSend(entry)) return;
    const known = this.#publishes.get(entry.messageId);
    if (known === undefined) this.#publishes.set(entry.messageId, publishOf(entry));
    else if (known !== publishOf(entry)) this.#shared.add(entry.messageId);
  }

  /** Whether several publishes had this id. */
  isShared(messageId: string): boolean {
    return this.#shared.has(messageId);
  }

  /** Stands for the message of an event: its family, or its publish if the id is shared. */
  messageOf(entry: TraceEntry): string {
    const family = this.of(entry.messageId);
    return this.isShared(entry.messageId) ? `${family} ${publishOf(entry)}` : family;
  }

  link({ messageId, parentId }: Pick<TracedEvent, 'messageId' | 'parentId'>): void {
    if (parentId === undefined || parentId === '' || messageId === '') return;
    const [own, parent] = [this.of(messageId), this.of(parentId)];
    if (own !== parent) this.#parents.set(own, parent);
  }

  /** The id that stands for the whole family. */
  of(messageId: string): string {
    for (let id = messageId; ;) {
      const parent = this.#parents.get(id);
      if (parent === undefined) return id;
      const next = this.#parents.get(parent) ?? parent;
      this.#parents.set(id, next);
      id = next;
    }
  }
}

export function hasConditions({ text = '', fields, attributes }: Filter): boolean {
  return text !== '' || Object.keys({ ...fields, ...attributes }).length > 0;
}

/** One search for the messages that match a filter. Its collections go by `Families.messageOf`. */
export class Matches {
  readonly #question: Question;
  readonly #tracer: Tracer;
  readonly #families: Families;
  readonly #decoders: readonly BodyDecoder[];
  readonly #matches: ReturnType<typeof matcherOf>;
  /** The conditions that remain for a message whose id is the text. Undefined: there are none. */
  readonly #matchesRest: ReturnType<typeof matcherOf> | undefined;
  readonly #hits = new Map<string, Hit>();
  readonly #withoutContent = new Set<string>();
  readonly #compared = new Set<string>();
  readonly #cut = new Set<string>();
  readonly #undecoded = new Set<string>();
  #whyUndecoded: string | undefined;
  readonly #refusedUnread = new Set<string>();
  /** A publish and its copy in a queue are neighbours that share their content. */
  #lastContentAt = NO_EVENT;

  constructor(question: Question, tracer: Tracer, families: Families, decoders: readonly BodyDecoder[]) {
    this.#decoders = decoders;
    this.#question = question;
    this.#tracer = tracer;
    this.#families = families;
    this.#matches = matcherOf(question.filter);
    const rest = { ...question.filter, text: '' };
    this.#matchesRest = hasConditions(rest) ? matcherOf(rest) : undefined;
  }

  *findIn(scan: Scan): WaitingSteps<Findings> {
    const { ids, max } = this.#question;
    const wanted = ids && new Set(ids);
    yield* scan.each((entry) =>
      wanted?.has(entry.messageId) !== false && scan.isInScope(entry) ? this.#visit(entry) : undefined,
    );
    const isOpen = (family: string): boolean => !this.#hits.has(family);
    return {
      hits: [...this.#hits.values()].slice(0, max),
      hasMore: this.#hits.size > max,
      withoutContent: [...this.#withoutContent].filter((one) => isOpen(one) && !this.#compared.has(one))
        .length,
      cut: [...this.#cut].filter(isOpen).length,
      undecoded: [...this.#undecoded].filter(isOpen).length,
      whyUndecoded: this.#whyUndecoded,
      refusedUnread: [...this.#refusedUnread].filter(isOpen).length,
    };
  }

  #visit(entry: TraceEntry): WaitingSteps<boolean> | undefined {
    const { event, messageId, at, resource, sequence, contentAt } = entry;
    // The later events of a shared id do not name their publish, and would each count as a message.
    if (this.#families.isShared(messageId) && !isSend(entry) && event !== 'enqueued') return undefined;
    const family = this.#families.messageOf(entry);
    const preview = this.#hits.get(family)?.preview;
    // An empty copy, such as a dead letter, may have an original with a body.
    if (preview !== undefined && preview.bytes > 0) return undefined;
    const { text = '' } = this.#question.filter;
    const isId =
      text === '' ||
      messageId === text ||
      (text.length >= ID_PREFIX_LENGTH_MIN && messageId.startsWith(text));
    const matches = isId ? this.#matchesRest : this.#matches;
    if (contentAt !== NO_EVENT && contentAt === this.#lastContentAt && !isId) return undefined;
    const content = this.#tracer.store.ownContentAt(sequence);
    if (content === undefined) {
      if (matches === undefined) this.#hits.set(family, { messageId, at, sequence, preview });
      else if (event === 'refused') this.#refusedUnread.add(family);
      else if (WITH_CONTENT.includes(event)) this.#withoutContent.add(family);
      return undefined;
    }
    this.#lastContentAt = contentAt;
    return this.#compare({ messageId, at, sequence }, { family, event, resource }, content, matches);
  }

  /** Returns whether the search goes on. */
  *#compare(
    hit: Hit,
    { family, event, resource }: Pick<TraceEntry, 'event' | 'resource'> & { readonly family: string },
    content: OwnContent,
    matches: ReturnType<typeof matcherOf> | undefined,
  ): WaitingSteps<boolean> {
    const { body, bodyBytes, attributes, properties } = content;
    const { unsearchedProperties = [] } = this.#tracer.viewOf(resource);
    const searchTexts = Object.keys(properties)
      .filter((name) => !unsearchedProperties.includes(name))
      .map((name) => properties[name]);
    const { groupId, routingKey } = properties;
    this.#compared.add(family);
    yield;
    const decoded = yield* decodeBody(content, this.#decoders);
    const { decodedKey, schemaProblem = decoded.keyProblem } = decoded;
    searchTexts.push(decodedKey?.text);
    // An envelope's own text has ids and times that would match by accident. A guess may have got the body wrong.
    const readings = decoded.isGuess ? [decoded, { body, attributes }] : [decoded];
    const held = Object.entries(this.#question.filter.attributes).filter(
      ([name, value]) =>
        attributeValues(name, content, hit.messageId).includes(value) || keyValue(name, decodedKey) === value,
    );
    let isMatch = matches === undefined;
    for (const reading of readings) {
      if (isMatch || matches === undefined) break;
      const steps = matches({
        messageId: '',
        body: reading.body,
        attributes: held.length === 0 ? reading.attributes : new Map([...reading.attributes, ...held]),
        properties,
        searchTexts,
        groupId,
        routingKey,
        deadLetter: undefined,
      });
      isMatch = yield* reading.body.length > UNPAUSED_BYTES_MAX ? steps : withoutPauses(steps);
    }
    if (isMatch)
      this.#hits.set(family, { ...hit, preview: previewOf(decoded, bodyBytes, this.#question.filter.text) });
    else if (body.length < bodyBytes || (decoded.isCut && !decoded.isGuess))
      (event === 'refused' ? this.#refusedUnread : this.#cut).add(family);
    else if (schemaProblem !== undefined) {
      this.#undecoded.add(family);
      this.#whyUndecoded ??= schemaProblem.problem;
    }
    return this.#hits.size <= this.#question.max;
  }
}

/** One line of a decoded body: its beginning, or the part around `wanted`. `bytes` is the size of the whole body. */
function previewOf({ body, layers }: DecodedBody, bytes: number, wanted = ''): Preview {
  const line = body.toString('utf8', 0, READ_BYTES_MAX).replaceAll(/\s+/g, ' ').trim();
  const matchAt = line.toLowerCase().indexOf(wanted.toLowerCase());
  const start = matchAt > MATCH_OFFSET_MAX ? matchAt - LEAD_LENGTH : 0;
  const end = start + PREVIEW_LENGTH_MAX;
  // The copy lets go of the long text, and replaces half a surrogate pair.
  const part = Buffer.from(line.slice(start, end)).toString();
  const encodings = layers.length === 0 ? undefined : layers.map(({ encoding }) => encoding);
  return { encodings, text: `${start > 0 ? '…' : ''}${part}${end < line.length ? '…' : ''}`, bytes };
}

function publishOf({ publication, sequence }: TraceEntry): number {
  return publication ?? -1 - sequence;
}
