import { canonicalState } from '../../kit/declared/states.ts';
import type { Definition } from '../../kit/resources/resources.ts';
import {
  DEFAULT_SETTINGS,
  millisecondsOf,
  type EntityRecord,
  type EntitySettings,
} from '../entities/entity.ts';
import type { Rule } from '../rules/rule.ts';

const DURATIONS = [
  'defaultMessageTimeToLive',
  'autoDeleteOnIdle',
  'duplicateDetectionHistoryTimeWindow',
  'lockDuration',
] as const;
const UNITS_MS = { D: 86_400_000, H: 3_600_000, M: 60_000 } as const;

/** The settings that differ from their defaults, and a subscription's rules. Each value has one spelling. The entity's own keys cannot be declared, and are left out. */
export function entityState({
  kind,
  settings,
  rules,
}: Pick<EntityRecord, 'kind' | 'settings' | 'rules'>): Definition {
  const own = Object.entries(normalSettings(settings)).filter(([name, value]) => value !== DEFAULTS[name]);
  return canonicalState({
    ...Object.fromEntries(own),
    rules: kind === 'subscription' ? Object.fromEntries(rules.map(ruleState)) : undefined,
  });
}

function normalSettings(settings: EntitySettings): Definition {
  return {
    ...settings,
    ...Object.fromEntries(DURATIONS.map((name) => [name, formatDuration(millisecondsOf(settings[name]))])),
    forwardTo: settings.forwardTo.toLowerCase(),
    forwardDeadLetteredMessagesTo: settings.forwardDeadLetteredMessagesTo.toLowerCase(),
    authorizationRules: undefined,
  };
}

const DEFAULTS = normalSettings(DEFAULT_SETTINGS);

/** In ISO 8601, with the largest unit that divides it. 0 stands for "never". */
function formatDuration(ms: number): string {
  if (ms === 0) return 'unlimited';
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([, length]) => ms % length === 0) ?? ['S', 1_000];
  return `P${unit === 'D' ? '' : 'T'}${ms / unitMs}${unit}`;
}

function ruleState({ name, filter, action }: Rule): [string, object] {
  if (filter.kind !== 'correlation') return [name, { filter, action }];
  const properties = (filter.properties ?? []).map(
    ({ name: property, ...value }) => [property, value] as const,
  );
  return [name, { filter: { ...filter, properties: Object.fromEntries(properties) }, action }];
}
