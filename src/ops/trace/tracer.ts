import { globMatcher } from '../../base/glob.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEvents, MessageObserver, ProtocolView } from '../../core/ports/observer.ts';
import type { TraceSettings } from '../config/trace.ts';
import { selectWithMisses } from './missed-routes.ts';
import { selectionOf, tracesAll, type TraceRule } from './selection.ts';
import { TraceStore, type Forgotten, type TracedEvent } from './store.ts';

/** A rule, and when it was set at run time. The configured rule has the time 0. */
export type DatedRule = TraceRule & { readonly changedAt: number };

/** What one node is asked. It travels between nodes as JSON. */
export interface TraceQuestion {
  /** Adopt this rule if it is newer than the node's own. */
  readonly rule?: DatedRule;
  /** Find the events of these messages and of their direct copies. */
  readonly ids?: readonly string[];
  /** Find the events of the resources that match this pattern. */
  readonly channel?: string;
  /** The sequence to start at, by node id. */
  readonly from?: Readonly<Record<string, number>>;
  readonly max?: number;
}

export interface TraceAnswer {
  readonly node: string;
  readonly rule: DatedRule;
  readonly events: readonly TracedEvent[];
  /** The sequences of the node's oldest event and of its next one. */
  readonly first: number;
  readonly next: number;
  readonly forgotten?: Forgotten | undefined;
}

/** Rules that are remembered. A longer history counts as one in which tracing was off. */
const PAST_RULES_MAX = 100;
const OFF: TraceRule = { enable: false, channels: [], sampleRate: 0 };

/** Records the events of one node in its trace store, as far as the current rule selects them. */
export class Tracer {
  readonly store: TraceStore;
  readonly #events: MessageEvents;
  readonly #node: string;
  readonly #isContentConfigured: boolean;
  #rule: DatedRule;
  #pastRules: readonly TraceRule[] = [];
  #detach: (() => void) | undefined;
  #observer: MessageObserver | undefined;

  /** `node` must differ for each start, because sequences begin again. */
  constructor(
    events: MessageEvents,
    settings: TraceSettings,
    { node, keepsContent }: { readonly node: string; readonly keepsContent: boolean },
  ) {
    const { enable, sampleRate, eventsMax, memoryMaxBytes } = settings;
    const channels = settings.channels.split(',').flatMap((one) => one.trim() || []);
    this.store = new TraceStore({ eventsMax, memoryMaxBytes, keepsContent });
    this.#events = events;
    this.#node = node;
    this.#isContentConfigured = settings.content;
    this.#rule = { enable, channels, sampleRate, changedAt: 0 };
    this.#attach();
  }

  get rule(): DatedRule {
    return this.#rule;
  }

  /** The rules that have been in force since the start, or since `clear`. */
  get rules(): readonly TraceRule[] {
    return [...this.#pastRules, this.#rule];
  }

  /** The resource under which the events of a queue are reported, such as the topic of an SNS delivery queue. Undefined: it has none. */
  resourceOf(queue: ChannelName): ChannelName | undefined {
    return this.#events.placeNamed(queue)?.resource;
  }

  /** The view of the protocol that a name belongs to. An alias has its own, whichever channel it stands for. */
  viewOf(name: ChannelName): ProtocolView {
    return this.#events.viewOf(name);
  }

  /** Sets an observer that gets every event while tracing is on, also those that the rule does not select. */
  internalSubscription(observer: MessageObserver): void {
    this.#observer = observer;
  }

  clear(): void {
    this.store.clear();
    this.#events.clearings++;
    this.#pastRules = [];
  }

  /** Takes a rule unless the current one is as new. Recorded events stay. */
  adopt(rule: DatedRule): void {
    if (rule.changedAt <= this.#rule.changedAt) return;
    this.#pastRules = this.#pastRules.length < PAST_RULES_MAX ? this.rules : [OFF];
    this.#rule = rule;
    if (this.#pastRules.some((past) => !tracesAll(past, '*'))) this.store.breakLinks();
    this.#attach();
  }

  answer({ rule, ids, channel, from, max = 0 }: TraceQuestion): TraceAnswer {
    if (rule !== undefined) this.adopt(rule);
    const { store } = this;
    const isTarget = channel === undefined ? undefined : globMatcher(channel);
    const events = selectWithMisses(store, {
      matches: matcherOf(ids, channel),
      isTarget,
      max,
      from: from?.[this.#node],
    });
    const { first, next, forgotten } = store;
    return { node: this.#node, rule: this.#rule, events, first, next, forgotten };
  }

  #attach(): void {
    this.#detach?.();
    this.#detach = undefined;
    this.store.requestContent(this.#rule.content ?? this.#isContentConfigured);
    if (!this.#rule.enable) return;
    const { store } = this;
    const isSelected = selectionOf(this.#rule);
    this.#detach = this.#events.attach((event) => {
      this.#observer?.(event);
      if (isSelected(event)) store.add(event, this.#events.ownerOf?.(event.resource));
    });
  }
}

function matcherOf(ids: readonly string[] = [], channel?: string): (event: TracedEvent) => boolean {
  if (channel !== undefined) {
    const matches = globMatcher(channel);
    // A queue's events include why a message that was meant for it did not come.
    return ({ resource, target, suggestion }) => {
      const meant = target ?? suggestion;
      return matches(resource) || (meant !== undefined && matches(meant));
    };
  }
  const wanted = new Set(ids);
  return ({ messageId, parentId }) =>
    wanted.has(messageId) || (parentId !== undefined && wanted.has(parentId));
}
