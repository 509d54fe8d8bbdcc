import { runAtOnce, type Steps } from '../../../../base/slices.ts';
import type { DropReason } from '../../../../core/drop-reasons.ts';
import { StepLimitError, type StepBudget } from '../../../../base/step-budget.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { asSideCopy, NO_TAGS, type OutgoingMessage } from '../../../../core/message.ts';
import type { EventDetails } from '../../../../core/ports/observer.ts';
import { keysOf } from '../../../kit/refusals/nearest-name.ts';
import { configFor } from '../../shared/namespaces.ts';
import { filterBudget } from '../../sns/filters/filter-values.ts';
import {
  archiveChannel,
  busChannel,
  isDefaultBus,
  partsOfRuleKey,
  ruleArn,
  ruleKey,
} from '../../event-model/events/names.ts';
import { EventFields } from '../patterns/event-fields.ts';
import { BUS_KIND, RULE_KIND, type RuleRecord } from '../../event-model/events/records.ts';
import { handOver, handOverCopies, type HandOverOptions } from '../../targets/hand-over.ts';
import type { HandOver } from '../../event-model/target.ts';
import type { BusEvent } from './event.ts';
import { RuleSet, type Rule } from './rule-set.ts';
import { TargetInputs } from './target-input.ts';
import type { Copies } from '../../../kit/portable/writer.ts';
import type { QueueContext } from '../../sqs/queues/queue-registry.ts';
import { UNKNOWN_HOST } from '../../../../core/access/resource.ts';

/** A trace keeps the text of an event up to this size, to explain its misses when asked. Those of a larger one are explained at once. */
const KEPT_EVENT_CHARS_MAX = 8_192;

/** An event that arrives at a bus. */
export interface IncomingEvent {
  /** The bus's key. The bus need not exist. */
  readonly bus: string;
  readonly event: BusEvent;
  /** Who sent it, for the trace. */
  readonly senderId: string;
  /** See `OutgoingMessage.note`. */
  readonly note?: string | undefined;
  /** The message that it continues in the trace. */
  readonly parent?: { readonly resource: ChannelName; readonly id: string } | undefined;
  /** The keys of the buses that it has passed before. */
  readonly buses?: readonly string[] | undefined;
  /** For a replay: the keys of the only rules that may take it. */
  readonly onlyRules?: ReadonlySet<string> | undefined;
  /** For a scheduled event: the rule that gets it, whatever its pattern. */
  readonly rule?: Rule | undefined;
  /** See `Pending.scheduledAt`. */
  readonly scheduledAt?: number | undefined;
  /** Makes the hand-over to each target idempotent. */
  readonly once?: string | undefined;
}

/** The rules that match an incoming event, and the payloads for their targets. */
export interface Route {
  readonly incoming: IncomingEvent;
  /** Undefined if the bus does not exist. */
  readonly ruleSet: RuleSet | undefined;
  readonly rules: readonly Rule[];
  readonly handOvers: readonly HandOver[];
}

/** Matches events with the rules of their bus, and hands them to the targets. It runs on every node. */
export class Router {
  readonly #services: QueueContext;
  readonly #ruleSets = new Map<string, RuleSet>();
  readonly #noRules: RuleSet;
  readonly #unwatch: readonly (() => void)[];
  /** The events of each bus since the metrics history last read them. */
  readonly published = new Map<string, number>();
  readonly counters = { accepted: 0, unmatched: 0 };

  constructor(services: QueueContext) {
    const { registry } = services.broker;
    this.#services = services;
    this.#noRules = new RuleSet(services.config, []);
    this.#unwatch = [
      registry.watch(RULE_KIND, (key) => this.#ruleSets.delete(partsOfRuleKey(key).bus)),
      registry.watch(BUS_KIND, (key) => {
        this.#ruleSets.delete(key);
        if (registry.get(BUS_KIND, key) === undefined) this.published.delete(key);
      }),
    ];
  }

  stop(): void {
    for (const unwatch of this.#unwatch) unwatch();
  }

  /** Plans and stores. Resolves when every target has the events, or they are durably waiting for it. */
  put(batch: readonly IncomingEvent[], options?: HandOverOptions): Promise<void> {
    return this.store(this.plan(batch), options);
  }

  /** Decides where events go, and has no effect. Throws `invalid-argument` if that takes too many steps. */
  plan(batch: readonly IncomingEvent[]): readonly Route[] {
    return runAtOnce(this.planInSteps(batch));
  }

  *planInSteps(batch: readonly IncomingEvent[]): Steps<readonly Route[]> {
    const chars = batch.reduce((sum, { event }) => sum + event.text.length, 0);
    const budget = filterBudget(batch.length, chars);
    try {
      const routes: Route[] = [];
      for (const incoming of batch) if (routes.push(this.#route(incoming, budget)) < batch.length) yield;
      return routes;
    } catch (error) {
      if (!(error instanceof StepLimitError)) throw error;
      throw new BrokerError(
        'invalid-argument',
        `Cannot match the events against the bus's rules: ${error.message}. Send fewer values under the matched fields, or simplify the rules.`,
      );
    }
  }

  async store(routes: readonly Route[], options: HandOverOptions = {}): Promise<void> {
    const append = this.#announce(routes, [...(options.append ?? [])]);
    const handOvers =
      routes.length === 1 ? (routes[0] as Route).handOvers : routes.flatMap((route) => route.handOvers);
    await handOver(this.#services, handOvers, { ...options, append });
    this.#count(routes);
  }

  /** Like `store` for the events of one bus, but the caller stores the copies. */
  copiesOf(routes: readonly Route[]): Copies {
    const appends = this.#announce(routes, []);
    this.#count(routes);
    const handOvers = routes.flatMap((route) => route.handOvers);
    return { ...handOverCopies(this.#services, handOvers), appends };
  }

  /** Reports the events, and adds their copies for archives to `append`. */
  #announce(routes: readonly Route[], append: OutgoingMessage[]): readonly OutgoingMessage[] {
    for (const route of routes) {
      if (this.#services.events.isObserved) this.#report(route);
      this.#reportDrops(route);
      for (const { record } of route.rules)
        if (record.archive !== undefined) append.push(...this.#archived(record.archive, route.incoming));
    }
    return append;
  }

  #count(routes: readonly Route[]): void {
    for (const { incoming, ruleSet, rules } of routes) {
      this.counters.accepted++;
      if (rules.length === 0) this.counters.unmatched++;
      if (ruleSet !== undefined && ruleSet !== this.#noRules)
        this.published.set(incoming.bus, (this.published.get(incoming.bus) ?? 0) + 1);
    }
  }

  #ruleSetOf(bus: string): RuleSet | undefined {
    const { broker, config } = this.#services;
    let ruleSet = this.#ruleSets.get(bus);
    if (ruleSet !== undefined) return ruleSet;
    if (broker.registry.get(BUS_KIND, bus) === undefined)
      return isDefaultBus(bus) ? this.#noRules : undefined;
    ruleSet = new RuleSet(config, broker.registry.scan<RuleRecord>(RULE_KIND, '', ruleKey(bus, '')));
    this.#ruleSets.set(bus, ruleSet);
    return ruleSet;
  }

  #route(incoming: IncomingEvent, budget: StepBudget): Route {
    const { bus, event, onlyRules, once } = incoming;
    const ruleSet = this.#ruleSetOf(bus);
    const matching =
      incoming.rule === undefined
        ? (ruleSet?.matching(new EventFields(event.fields(), event.text, budget)) ?? [])
        : [incoming.rule];
    const rules = onlyRules === undefined ? matching : matching.filter(({ key }) => onlyRules.has(key));
    const { config, clock } = this.#services;
    const inputs = new TargetInputs(event, budget);
    const buses = [...(incoming.buses ?? []), bus];
    const handOvers: HandOver[] = [];
    for (const { key, name, record } of rules) {
      if (record.archive !== undefined) continue;
      const arn = ruleArn(configFor(config, record), key);
      for (const target of record.targets) {
        const payload = inputs.payloadFor(target, () => ({ ruleName: name, ruleArn: arn, now: clock.now() }));
        const isBuilt = typeof payload === 'string';
        handOvers.push({
          queue: busChannel(bus),
          id: event.id,
          payload: isBuilt ? payload : event.text,
          failure: isBuilt ? undefined : payload,
          target: inputs.describe(target),
          sender: `rule ${name}`,
          behalf: record.owner === undefined ? undefined : { kind: RULE_KIND, key, owner: record.owner },
          deadLetterAttributes: { RULE_ARN: arn },
          traceHeader: event.traceHeader,
          buses,
          note: incoming.note,
          scheduledAt: incoming.scheduledAt,
          once: once && `${once} ${target.Id}`,
        });
      }
    }
    return { incoming, ruleSet, rules, handOvers };
  }

  /** Nothing if the archive's log has been deleted. */
  #archived(archive: string, { bus, event }: IncomingEvent): readonly OutgoingMessage[] {
    const { broker, events } = this.#services;
    const channel = archiveChannel(archive);
    if (broker.logStats(channel) === undefined) return [];
    const provenance = events.isObserved ? { source: busChannel(bus), parentId: event.id } : undefined;
    return [{ channel, id: event.id, body: Buffer.from(event.text), provenance: asSideCopy(provenance) }];
  }

  #report({ incoming, ruleSet, rules }: Route): void {
    const { events, clock } = this.#services;
    const { bus, event, senderId } = incoming;
    const about = { at: clock.now(), resource: busChannel(bus), messageId: event.id };
    const missed =
      incoming.rule === undefined && ruleSet !== undefined && ruleSet.size > rules.length
        ? ruleSet
        : undefined;
    const isKept = event.text.length <= KEPT_EVENT_CHARS_MAX;
    events.report({
      event: 'published',
      ...about,
      client: senderId,
      source: incoming.parent?.resource,
      parentId: incoming.parent?.id,
      traceContext: event.traceHeader,
      content: () => ({
        body: Buffer.from(event.text),
        attributes: NO_TAGS,
        readProperties: () => ({
          source: String(event.fields()['source']),
          'detail-type': String(event.fields()['detail-type']),
        }),
      }),
      ...(isKept && missed !== undefined && { missed, routingKey: event.text }),
    });
    if (!isKept)
      for (const { reason, mentions } of missed?.read(event.text) ?? [])
        events.report({ event: 'filtered', ...about, reason, mentions });
  }

  #reportDrops({ incoming: { bus, event, senderId }, ruleSet, rules }: Route): void {
    const { events, clock, clients, broker } = this.#services;
    const drop = (dropReason: DropReason, describe: () => EventDetails): void =>
      events.drop(dropReason, () => ({
        at: clock.now(),
        resource: busChannel(bus),
        messageId: event.id,
        ...describe(),
      }));
    if (ruleSet === undefined)
      drop('target-missing', () => {
        const reason = 'the event bus does not exist; EventBridge accepts such events and discards them';
        // The search reads every bus, and only a trace shows its result.
        if (!events.isObserved) return { reason };
        const keys = keysOf(broker.registry.scan(BUS_KIND, ''), ({ key }) => key);
        const suggestion = clients
          .clientOf(senderId, UNKNOWN_HOST)
          .suggest({ typed: bus, keys, channelOf: busChannel });
        return { reason, suggestion };
      });
    else if (rules.length === 0)
      drop('unrouted', () => ({
        reason:
          ruleSet.size === 0 ? 'the event bus has no rules with a pattern' : 'no rule matches the event',
      }));
    for (const { name, record } of rules)
      if (record.targets.length === 0)
        drop('unrouted', () => ({
          reason: `rule ${name} matches, but has no targets`,
          mentions: [`rule ${name}`],
        }));
  }
}
