import type { RegistryEntry } from '../../../core/registry/types.js';
import { need } from '../../kit/access/declarations.js';
import { pauseReason, type Mandate } from '../../kit/delivery/mandate.js';
import type { AwsConfig } from '../config/config.js';
import { scheduleMandate, scheduleTargets } from '../event-model/scheduler/owners.js';
import type { ScheduleRecord } from '../event-model/scheduler/records.js';
import { destinationMandate, ruleMandate } from '../event-model/events/owners.js';
import {
  DESTINATION_KIND,
  RULE_KIND,
  type DestinationRecord,
  type RuleRecord,
} from '../event-model/events/records.js';
import { targetNeeds } from '../event-model/target-access.js';
import { destinationOf, type HandOver, type TargetDescription } from '../event-model/target.js';
import type { AwsContext } from '../shared/context.js';

/** The part of a hand-over that says on whose behalf it is delivered. */
export type Addressed = Pick<HandOver, 'queue' | 'target' | 'behalf'>;

interface Sender {
  readonly mandate: Mandate;
  readonly targets: readonly TargetDescription[];
}

/** By the record of a rule or schedule, because every event asks. */
const SENDERS = new WeakMap<object, Sender>();

function readSender(config: AwsConfig, { kind, key, value }: RegistryEntry): Sender {
  if (kind === RULE_KIND) {
    const rule = value as RuleRecord;
    return { mandate: ruleMandate(config, key, rule), targets: rule.targets };
  }
  const schedule = value as ScheduleRecord;
  return {
    mandate: scheduleMandate(config, key, schedule),
    targets: scheduleTargets(config, key, schedule.settings),
  };
}

/** That of the rule or schedule as it is now, so that a new owner gets the backlog. Undefined once it has lost this target. */
function senderMandate({ broker, config }: AwsContext, { behalf, target }: Addressed): Mandate | undefined {
  const entry = behalf && broker.registry.get<object>(behalf.kind, behalf.key);
  if (entry === undefined) return undefined;
  const sender = SENDERS.get(entry.value) ?? readSender(config, entry);
  SENDERS.set(entry.value, sender);
  return sender.targets.some(({ Arn }) => Arn === target.Arn) ? sender.mandate : undefined;
}

/** The mandate that decides whether a payload waits. An API destination has one of its own, beside that of the rule. */
export function decidingMandate(services: AwsContext, one: Addressed): Mandate | undefined {
  const { broker, clients, config } = services;
  const mandate = senderMandate(services, one);
  if (pauseReason(clients, mandate) !== undefined) return mandate;
  const { kind, key } = destinationOf(config, one.target.Arn);
  const destination =
    kind === 'api-destination' ? broker.registry.get<DestinationRecord>(DESTINATION_KIND, key) : undefined;
  return destination === undefined ? mandate : destinationMandate(key, destination.value);
}

/** A removed target still gets the payloads that wait for it, but only with the rights of the owner at their time. */
export function isAbandoned(services: AwsContext, one: Addressed): boolean {
  const { behalf, queue, target } = one;
  if (behalf === undefined || senderMandate(services, one) !== undefined) return false;
  const needs = [
    need(behalf.kind === RULE_KIND ? 'read' : 'any', 'queue', queue),
    ...targetNeeds(services.config, [target]),
  ];
  return pauseReason(services.clients, { owner: behalf.owner, needs }) !== undefined;
}

export function mayDeliver(services: AwsContext, one: Addressed): boolean {
  const { clients } = services;
  return (
    !clients.hasRules ||
    (pauseReason(clients, decidingMandate(services, one)) === undefined && !isAbandoned(services, one))
  );
}
