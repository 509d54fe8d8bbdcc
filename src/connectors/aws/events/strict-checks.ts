import { isIP } from 'node:net';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import { isFromAwsClient } from '../shared/lenience.ts';
import { isOwnKey, keyOf } from '../shared/namespaces.ts';
import type { Call } from '../shared/calls/operation.ts';
import { AwsError } from '../wire/error.ts';
import { EVENTS_ERRORS, invalid, limitExceeded } from '../shared/events-errors.ts';
import { busChannel, isDefaultBus, partsOfRuleKey } from '../event-model/events/names.ts';
import { awsRefusalOf } from './patterns/aws-refusals.ts';
import { BUS_KIND, type RuleRecord, type TagTable } from '../event-model/events/records.ts';
import { ruleCountOf, rulesOf } from './rules.ts';
import { EVENTS_POINTS } from './strict-points.ts';
import type { AwsContext } from '../shared/context.ts';

/* AWS's further rules for patterns, rules, buses and endpoints. Those for targets are in strict-targets.ts. */

/** AWS's default quotas. */
const PATTERN_CHARS_MAX = 2_048;
const RULES_MAX = 300;
const WILDCARD_RULES_MAX = 30;
const BUSES_MAX = 100;
const WILDCARD = /"wildcard"\s*:/;

/** `pattern` must have passed `checkPattern`. */
export function checkPatternStrictly({ strict }: AwsContext, resource: string, pattern: string): void {
  const reason = awsRefusalOf(pattern);
  if (reason === undefined) return;
  strict.hit(
    EVENTS_POINTS['events-pattern-syntax'],
    resource,
    `Event pattern is not valid. Reason: ${reason} (${resource}).`,
    (problem) => new AwsError(EVENTS_ERRORS.invalidPattern, problem),
  );
}

/** Checks what PutRule adds or changes. */
export function checkRuleStrictly(
  services: AwsContext,
  key: string,
  pattern: string | undefined,
  before: RuleRecord | undefined,
): void {
  const resource = `rule ${key}`;
  const { bus } = partsOfRuleKey(key);
  const overQuota = (point: keyof typeof EVENTS_POINTS, what: string): void => {
    const problem = `The bus '${nameOfKey(bus)}' already has ${what}, which is AWS's quota.`;
    services.strict.hit(EVENTS_POINTS[point], busChannel(bus), problem, limitExceeded);
  };
  if (before === undefined && ruleCountOf(services, bus) >= RULES_MAX)
    overQuota('events-rule-quota', `${RULES_MAX} rules`);
  if (pattern === undefined || pattern === before?.pattern) return;
  checkPatternStrictly(services, resource, pattern);
  if (pattern.length > PATTERN_CHARS_MAX)
    services.strict.hit(
      EVENTS_POINTS['events-pattern-size'],
      resource,
      `The pattern of the ${resource} has ${pattern.length} characters, and AWS's quota is ${PATTERN_CHARS_MAX}.`,
      invalid,
    );
  const hasWildcard = (text = ''): boolean => WILDCARD.test(text);
  if (!hasWildcard(pattern) || hasWildcard(before?.pattern)) return;
  if (
    hasAtLeast(rulesOf(services, bus).from(''), WILDCARD_RULES_MAX, ({ value }) => hasWildcard(value.pattern))
  )
    overQuota('events-wildcard-rule-quota', `${WILDCARD_RULES_MAX} rules with wildcards`);
}

export function checkNewBusStrictly({ strict, broker, config }: AwsContext, key: string): void {
  const name = nameOfKey(key);
  if (name.startsWith('aws.'))
    strict.hit(
      EVENTS_POINTS['events-reserved-bus-name'],
      busChannel(key),
      `EventBus name starting with 'aws.' is not valid: ${name}.`,
      invalid,
    );
  const buses = broker.registry.scan(BUS_KIND, '', keyOf(config, ''));
  if (hasAtLeast(buses, BUSES_MAX, (bus) => isOwnKey(config, bus.key) && !isDefaultBus(bus.key)))
    strict.hit(
      EVENTS_POINTS['events-bus-quota'],
      `account ${config.accountId}`,
      `The bus '${name}' exceeds AWS's quota of ${BUSES_MAX} buses.`,
      limitExceeded,
    );
}

/** The rule of an archive does not count, because no client can delete it. */
export function checkBusDeletionStrictly(call: Call, key: string): void {
  const { services } = call;
  if (
    isFromAwsClient(call) &&
    hasAtLeast(rulesOf(services, key).from(''), 1, ({ value }) => value.archive === undefined)
  )
    services.strict.hit(
      EVENTS_POINTS['events-bus-has-rules'],
      busChannel(key),
      `EventBus can't be deleted since it has rules. Delete those of '${nameOfKey(key)}' first.`,
      invalid,
    );
}

/** Returns the tags. */
export function checkTagsStrictly(
  { strict }: AwsContext,
  resource: string,
  tags: TagTable,
  before: TagTable = {},
): TagTable {
  const reserved = Object.keys(tags).find((key) => /^aws:/i.test(key) && !Object.hasOwn(before, key));
  if (reserved !== undefined)
    strict.hit(
      EVENTS_POINTS['events-reserved-tag'],
      resource,
      `The tag '${reserved}' of ${resource} must not begin with aws:.`,
      invalid,
    );
  return tags;
}

/** A test must be able to receive deliveries without a certificate, so this machine is exempt. */
export function checkEndpointStrictly(call: Call, resource: string, endpoint: string | undefined): void {
  if (endpoint === undefined || !isFromAwsClient(call)) return;
  const { protocol, hostname, origin } = new URL(endpoint);
  const isLocal =
    ['localhost', '[::1]'].includes(hostname) || (isIP(hostname) === 4 && hostname.startsWith('127.'));
  if (protocol !== 'https:' && !isLocal)
    call.services.strict.hit(
      EVENTS_POINTS['events-plain-http'],
      resource,
      `Endpoint '${origin}' is invalid, please provide a valid HTTPS endpoint URL.`,
      invalid,
    );
}

function hasAtLeast<T>(
  items: Iterable<T>,
  count: number,
  counts: (item: T) => boolean = () => true,
): boolean {
  let found = 0;
  for (const item of items) if (counts(item) && ++found >= count) return true;
  return false;
}
