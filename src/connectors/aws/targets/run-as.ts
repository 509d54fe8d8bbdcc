import type { RegistryEntry } from '../../../core/registry/types.ts';
import { need } from '../../kit/access/declarations.ts';
import { pauseReason, type RunAsUser } from '../../kit/delivery/run-as-user.ts';
import type { AwsConfig } from '../config/config.ts';
import { scheduleRunAs, scheduleTargets } from '../event-model/scheduler/owners.ts';
import type { ScheduleRecord } from '../event-model/scheduler/records.ts';
import { destinationRunAs, ruleRunAs } from '../event-model/events/owners.ts';
import {
  DESTINATION_KIND,
  RULE_KIND,
  type DestinationRecord,
  type RuleRecord,
} from '../event-model/events/records.ts';
import { targetNeeds } from '../event-model/target-access.ts';
import { destinationOf, type HandOver, type TargetDescription } from '../event-model/target.ts';
import type { AwsContext } from '../shared/context.ts';

/** The part of a hand-over that says on whose behalf it is delivered. */
export type Addressed = Pick<HandOver, 'queue' | 'target' | 'behalf'>;

type EntryKey = Pick<RegistryEntry, 'kind' | 'key'>;

interface Sender {
  readonly runAs: RunAsUser;
  readonly targets: readonly TargetDescription[];
}

/** Cached by the record of a rule or schedule, because it is needed for every event. */
const SENDERS = new WeakMap<object, Sender>();

function readSender(config: AwsConfig, { kind, key, value }: RegistryEntry): Sender {
  if (kind === RULE_KIND) {
    const rule = value as RuleRecord;
    return { runAs: ruleRunAs(config, key, rule), targets: rule.targets };
  }
  const schedule = value as ScheduleRecord;
  return {
    runAs: scheduleRunAs(config, key, schedule),
    targets: scheduleTargets(config, key, schedule.settings),
  };
}

/** The current run-as user of the rule or schedule, so that a new owner gets the backlog. Undefined if it no longer has this target. */
function senderRunAs(
  { broker, config }: AwsContext,
  { behalf, target }: { readonly behalf?: EntryKey | undefined; readonly target: TargetDescription },
): RunAsUser | undefined {
  const entry = behalf && broker.registry.get<object>(behalf.kind, behalf.key);
  if (entry === undefined) return undefined;
  const sender = SENDERS.get(entry.value) ?? readSender(config, entry);
  SENDERS.set(entry.value, sender);
  return sender.targets.some(({ Arn }) => Arn === target.Arn) ? sender.runAs : undefined;
}

/** Whether this rule or schedule still exists and has the target. */
export function hasTarget(services: AwsContext, sender: EntryKey, target: TargetDescription): boolean {
  return senderRunAs(services, { behalf: sender, target }) !== undefined;
}

/** The run-as user whose rights decide whether a payload waits. An API destination has its own, in addition to the rule's. */
export function decidingRunAs(services: AwsContext, one: Addressed): RunAsUser | undefined {
  const { broker, clients, config } = services;
  const runAs = senderRunAs(services, one);
  if (pauseReason(clients, runAs) !== undefined) return runAs;
  const { kind, key } = destinationOf(config, one.target.Arn);
  const destination =
    kind === 'api-destination' ? broker.registry.get<DestinationRecord>(DESTINATION_KIND, key) : undefined;
  return destination === undefined ? runAs : destinationRunAs(key, destination.value);
}

/** Whether a payload must be given up: its target was removed, and the user who owned the sender when it was stored lacks a right. */
export function isAbandoned(services: AwsContext, one: Addressed): boolean {
  return (
    one.behalf !== undefined &&
    senderRunAs(services, one) === undefined &&
    !formerOwnerMay(services, one, one.target)
  );
}

/** Whether that user still has the rights to send an abandoned payload to the target's dead-letter queue. */
export function mayDeadLetter(services: AwsContext, one: Addressed): boolean {
  return formerOwnerMay(services, one, { Arn: one.target.DeadLetterConfig?.Arn ?? '' });
}

function formerOwnerMay(
  { clients, config }: AwsContext,
  { behalf, queue }: Addressed,
  target: TargetDescription,
): boolean {
  const needs = [
    need(behalf?.kind === RULE_KIND ? 'read' : 'any', 'queue', queue),
    ...targetNeeds(config, [target]),
  ];
  return pauseReason(clients, { owner: behalf?.owner, needs }) === undefined;
}

export function mayDeliver(services: AwsContext, one: Addressed): boolean {
  const { clients } = services;
  return (
    !clients.hasRules ||
    (pauseReason(clients, decidingRunAs(services, one)) === undefined && !isAbandoned(services, one))
  );
}
