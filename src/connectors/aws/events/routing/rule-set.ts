import { readBodyObject } from '../../../../base/body-json.ts';
import { StepLimitError } from '../../../../base/step-budget.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import type { MissedRoute, MissedRoutes } from '../../../../core/ports/observer.ts';
import type { RegistryEntry } from '../../../../core/registry/types.ts';
import type { AwsConfig } from '../../config/config.ts';
import { filterBudget } from '../../sns/filters/filter-values.ts';
import { partsOfRuleKey } from '../../event-model/events/names.ts';
import { compilePattern, type EventPattern } from '../patterns/compile-pattern.ts';
import { EventFields } from '../patterns/event-fields.ts';
import { PatternIndex } from '../patterns/pattern-index.ts';
import { explain, matches } from '../patterns/pattern.ts';
import type { RuleRecord } from '../../event-model/events/records.ts';
import { channelOf } from '../../event-model/target-access.ts';
import { destinationOf } from '../../event-model/target.ts';

/** The rules that the trace of one event explains singly. */
const EXPLAINED_RULES_MAX = 20;
/** An estimate of the memory of a compiled rule, for the limit of the trace store. */
const RULE_BYTES = 1_000;

export interface Rule {
  readonly key: string;
  readonly name: string;
  readonly record: RuleRecord;
}

interface PatternRule extends Rule {
  readonly pattern: EventPattern;
}

/** A rule is compiled once, however often its bus's other rules change. */
const COMPILED = new WeakMap<RuleRecord, EventPattern>();

/** The rules of one bus that have a pattern, at one moment. Traces keep it, and ask it why an event missed a rule. */
export class RuleSet implements MissedRoutes {
  readonly #config: AwsConfig;
  readonly #rules: PatternRule[] = [];
  readonly #index: PatternIndex;
  #isRetained = false;

  constructor(config: AwsConfig, entries: Iterable<RegistryEntry<RuleRecord>>) {
    this.#config = config;
    for (const { key, value: record } of entries) {
      if (record.pattern === undefined) continue;
      const pattern = COMPILED.get(record) ?? compilePattern(record.pattern);
      COMPILED.set(record, pattern);
      this.#rules.push({ key, name: partsOfRuleKey(key).name, record, pattern });
    }
    this.#index = new PatternIndex(this.#rules.map(({ pattern }) => pattern));
  }

  get size(): number {
    return this.#rules.length;
  }

  /** The enabled rules that match, by name. Throws `StepLimitError`. */
  matching(event: EventFields): Rule[] {
    const found: Rule[] = [];
    for (const number of this.#index.candidates(event)) {
      const rule = this.#rules[number] as PatternRule;
      if (rule.record.state !== 'DISABLED' && matches(rule.pattern, event)) found.push(rule);
    }
    return found;
  }

  retain(): number {
    const bytes = this.#isRetained ? 0 : this.size * RULE_BYTES;
    this.#isRetained = true;
    return bytes;
  }

  /** `text` is the event's. The rules that the index could not exclude come first, because they are the closest. */
  read(text: string, isTarget?: (target: ChannelName) => boolean): readonly MissedRoute[] {
    const event = new EventFields(
      readBodyObject(text, { depthMax: Infinity }) ?? {},
      text,
      filterBudget(1, text.length),
    );
    const routes: MissedRoute[] = [];
    let explained = 0;
    let others = 0;
    try {
      const candidates = new Set(this.#index.candidates(event));
      for (const number of new Set([...candidates, ...this.#rules.keys()])) {
        const rule = this.#rules[number] as PatternRule;
        const isMatch = candidates.has(number) && matches(rule.pattern, event);
        if (isMatch && rule.record.state !== 'DISABLED') continue;
        if (explained === EXPLAINED_RULES_MAX) {
          others++;
          continue;
        }
        const targets = this.#targetsOf(rule).filter(
          (one) => isTarget === undefined || (one !== undefined && isTarget(one)),
        );
        if (targets.length === 0) continue;
        explained++;
        const label = `rule ${rule.name}`;
        const reason = `${label}: ${isMatch ? 'it is disabled' : explain(rule.pattern, event)}`;
        for (const target of targets) routes.push({ target, reason, mentions: [label] });
      }
    } catch (error) {
      if (!(error instanceof StepLimitError)) throw error;
      return [...routes, { reason: 'the event is too large to compare it with the other rules' }];
    }
    return others === 0 || isTarget !== undefined
      ? routes
      : [...routes, { reason: `${others} more rules did not match` }];
  }

  /** Undefined stands for the targets that have no channel, and for none at all. */
  #targetsOf({ record }: Rule): readonly (ChannelName | undefined)[] {
    const channels = record.targets.map(({ Arn }) => channelOf(destinationOf(this.#config, Arn)));
    return channels.length === 0 ? [undefined] : [...new Set(channels)];
  }
}
