import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import { MESSAGE_EVENT_KINDS } from '../../core/ports/observer.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { withMovesLinked } from './moves.ts';
import type { WaitingRoute } from './route-waits.ts';
import type { SearchAnswer, SearchQuestion } from './search/question.ts';
import type { TraceRule } from './selection.ts';
import type { Forgotten, TracedEvent } from './store.ts';
import type { DatedRule, TraceAnswer, TraceQuestion, Tracer } from './tracer.ts';
import { TRACE, TRACE_SEARCH } from '../services.ts';

/** Most events in one trace, and from one node in one answer. */
export const TRACE_EVENTS_MAX = 10_000;
/** A journey is followed through at most this many changes of the message's id. Each route makes up to two. */
const ID_CHANGES_MAX = 40;

type LoadDecoders = (clientId: string | undefined) => Promise<readonly BodyDecoder[]>;

/** How long a node searches for a request of its own, and for another node, which waits 3 s for the answer. */
const OWN_SEARCH_MS_MAX = 10_000;
const PEER_SEARCH_MS_MAX = 2_000;

/** The nodes that did not answer, whose events are missing. */
export interface Gaps {
  readonly unreachableNodes: number;
}

export interface Trace extends Gaps {
  /** Oldest first. */
  readonly events: readonly TracedEvent[];
  /** More events matched than were returned. */
  readonly truncated: boolean;
  readonly forgotten: Forgotten | undefined;
}

/** The next sequence of each node. */
export type TraceCursor = Readonly<Record<string, number>>;

/** Answers questions about traces from the stores of all nodes. */
export class Traces {
  readonly tracer: Tracer;
  readonly waitingRoutes: () => Promise<readonly WaitingRoute[]>;
  #bus: NodeBus = SINGLE_NODE;
  #loadDecoders: LoadDecoders = async () => [];

  constructor(tracer: Tracer, waitingRoutes: Traces['waitingRoutes'] = async () => []) {
    this.tracer = tracer;
    this.waitingRoutes = waitingRoutes;
  }

  /** Starts to answer the other nodes, and takes over a rule that was set on them at run time. Never rejects. */
  async join(bus: NodeBus): Promise<void> {
    this.#bus = bus;
    TRACE.serve(bus, (question) => this.tracer.answer(question));
    TRACE_SEARCH.serve(bus, (question) => this.#searchHere(question, PEER_SEARCH_MS_MAX));
    await this.#ask({});
  }

  /** Sets where each search gets the connectors' decoders. */
  decodeWith(load: LoadDecoders): void {
    this.#loadDecoders = load;
  }

  /** Changes the rule on all nodes. */
  async setRule(rule: TraceRule, now: number): Promise<Gaps & { rule: DatedRule }> {
    await this.#ask({});
    this.tracer.adopt({ ...rule, changedAt: Math.max(now, this.tracer.rule.changedAt + 1) });
    const { gaps } = await this.#ask({});
    return { rule: this.tracer.rule, ...gaps };
  }

  /** The events of a message, of the messages that it was copied from, and of all their copies. */
  journey(messageId: string): Promise<Trace> {
    return this.journeys([messageId]);
  }

  /** The events of several journeys, in one list. */
  async journeys(messageIds: readonly string[]): Promise<Trace> {
    const ids = new Set(messageIds);
    for (let round = 0; ; round++) {
      const known = ids.size;
      const { answers, gaps } = await this.#ask({ ids: [...ids], max: TRACE_EVENTS_MAX + 1 });
      const trace = traceOf(answers, TRACE_EVENTS_MAX, gaps);
      for (const { messageId: id, parentId = id } of trace.events) ids.add(id).add(parentId);
      // Events without an id belong to many messages.
      ids.delete('');
      const isComplete = ids.size === known && !trace.truncated;
      if (isComplete || trace.truncated || round === ID_CHANGES_MAX)
        return { ...trace, events: withMovesLinked(trace.events), truncated: !isComplete };
    }
  }

  /** The newest events that `accepts` lets through, of the resources that match a pattern. With a cursor, only those after it. */
  async recent(query: {
    readonly channel: string;
    readonly max: number;
    readonly after?: TraceCursor | undefined;
    readonly accepts: (event: TracedEvent) => boolean;
  }): Promise<Trace & { readonly next: TraceCursor }> {
    const { channel, max, after, accepts } = query;
    const asked = await this.#ask({ channel, max: TRACE_EVENTS_MAX + 1, ...(after && { from: after }) });
    const answers = asked.answers.map((answer) => ({
      ...answer,
      events: answer.events.filter(accepts),
      // Forgotten events are not reported to a reader whose cursor is already past them.
      forgotten: (after?.[answer.node] ?? 0) < answer.first ? answer.forgotten : undefined,
    }));
    const next = Object.fromEntries(answers.map(({ node, next: sequence }) => [node, sequence]));
    // A node that did not answer this time keeps its position in the cursor.
    const kept = asked.gaps.unreachableNodes > 0 ? after : undefined;
    return { ...traceOf(answers, max, asked.gaps), next: { ...kept, ...next } };
  }

  /** Lets every node search its store. */
  async search(question: SearchQuestion): Promise<{ answers: SearchAnswer[]; gaps: Gaps }> {
    const [own, others] = await Promise.all([
      this.#searchHere(question, OWN_SEARCH_MS_MAX),
      TRACE_SEARCH.askAll(this.#bus, question),
    ]);
    return {
      answers: [own, ...others.answers.values()],
      gaps: { unreachableNodes: others.unreachable },
    };
  }

  async #searchHere(question: SearchQuestion, timeMaxMs: number): Promise<SearchAnswer> {
    const [{ NodeSearch }, decoders] = await Promise.all([
      import('./search/node-search.ts'),
      this.#loadDecoders(question.clientId),
    ]);
    return new NodeSearch(this.tracer, decoders).answer(question, timeMaxMs);
  }

  /** Every question carries this node's rule and every answer the other node's, so the newest rule spreads. */
  async #ask(question: TraceQuestion): Promise<{ answers: TraceAnswer[]; gaps: Gaps }> {
    const { tracer } = this;
    const others = await TRACE.askAll(this.#bus, { ...question, rule: tracer.rule });
    const answers = [tracer.answer(question), ...others.answers.values()];
    for (const { rule } of answers) tracer.adopt(rule);
    return { answers, gaps: { unreachableNodes: others.unreachable } };
  }
}

/** What several nodes have forgotten together. */
export function forgottenBy(answers: readonly Pick<TraceAnswer, 'forgotten'>[]): Forgotten | undefined {
  const forgotten = answers.flatMap((answer) => answer.forgotten ?? []);
  if (forgotten.length === 0) return undefined;
  return forgotten.reduce((a, b) => ({ events: a.events + b.events, until: Math.max(a.until, b.until) }));
}

function traceOf(answers: readonly TraceAnswer[], max: number, gaps: Gaps): Trace {
  const events = answers.map((answer) => answer.events).reduce(merged);
  return {
    events: events.slice(-max),
    truncated: events.length > max,
    forgotten: forgottenBy(answers),
    ...gaps,
  };
}

/** Merges two nodes' events by time, keeping the order within each. In the same millisecond, an earlier stage of a journey comes first. */
function merged(first: readonly TracedEvent[], second: readonly TracedEvent[]): readonly TracedEvent[] {
  const stageOf = ({ event }: TracedEvent): number => MESSAGE_EVENT_KINDS.indexOf(event);
  const isBefore = (a: TracedEvent, b: TracedEvent): boolean => (a.at - b.at || stageOf(a) - stageOf(b)) < 0;
  const all: TracedEvent[] = [];
  let taken = 0;
  for (const event of first) {
    for (let other = second[taken]; other !== undefined && isBefore(other, event); other = second[++taken])
      all.push(other);
    all.push(event);
  }
  return all.concat(second.slice(taken));
}
