import { isObject, tryParseObject } from '../../../../base/json.ts';
import { statementsOf } from '../../shared/access/policy-statements.ts';
import { SQS_ERRORS } from '../../shared/errors.ts';
import { queueChannel } from '../../shared/names.ts';
import { AwsError } from '../../wire/error.ts';
import { SQS_POINTS } from '../strict-points.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { isFromAwsClient } from '../../shared/lenience.ts';
import type { QueueAttributes } from './queue-attributes.ts';
import type { Queue, QueueContext, QueueRecord } from './queue-registry.ts';

const PRINCIPALS_MAX = 50;
const CONDITIONS_MAX = 10;
/** AWS's wait between two purges of a queue, and before the name of a deleted queue can be used again. */
const WAIT_MS = 60_000;
/** The longest that AWS takes to apply a changed attribute. */
const PROPAGATION_MS = 60_000;
/** The queues whose last purge or deletion is remembered. */
const RECENT_MAX = 10_000;

/** Checks a queue's new `Policy` against AWS's quotas. */
export function checkPolicyQuotas({ strict }: AwsContext, queue: string, policy: string | undefined): void {
  if (policy === undefined) return;
  for (const { Principal, Condition } of statementsOf(tryParseObject(policy))) {
    const principals = valuesOf(Principal).flat().length;
    const conditions = valuesOf(Condition).flatMap(valuesOf).length;
    if (principals > PRINCIPALS_MAX || conditions > CONDITIONS_MAX)
      strict.hit(
        SQS_POINTS['sqs-policy-quota'],
        queueChannel(queue),
        `A statement in the policy of '${queue}' has ${principals} principals and ${conditions} conditions. AWS allows ${PRINCIPALS_MAX} and ${CONDITIONS_MAX}.`,
        (problem) => new AwsError(SQS_ERRORS.overLimit, problem),
      );
  }
}

/** What a queue's record needs to keep its deduplication scope for a while after it gets these attributes. */
export function formerScopeOf(
  call: Call,
  queue: Queue,
  attributes: QueueAttributes,
): Pick<QueueRecord, 'formerScope'> {
  const { strict, clock } = call.services;
  const isChanged = (attributes['DeduplicationScope'] === 'messageGroup') !== queue.dedupPerGroup;
  if (!isChanged || !isFromAwsClient(call)) return {};
  const problem = `On AWS, the new DeduplicationScope of '${queue.name}' can take 60 seconds to apply.`;
  if (!strict.applies(SQS_POINTS['sqs-deduplication-scope'], queue.channel, problem)) return {};
  const now = clock.now();
  return { formerScope: { isPerGroup: isDedupPerGroup(queue, now), until: now + PROPAGATION_MS } };
}

export function isDedupPerGroup({ record: { formerScope }, dedupPerGroup }: Queue, now: number): boolean {
  return formerScope !== undefined && now < formerScope.until ? formerScope.isPerGroup : dedupPerGroup;
}

function valuesOf(value: unknown): readonly unknown[] {
  return isObject(value) ? Object.values(value) : [];
}

/** The queues to which something has happened within AWS's wait. */
export class RecentQueues {
  /** Unix ms, oldest first. */
  readonly #times = new Map<string, number>();

  add(name: string, now: number): void {
    this.#times.delete(name);
    this.#times.set(name, now);
    for (const [oldest, time] of this.#times) {
      if (time + WAIT_MS > now && this.#times.size <= RECENT_MAX) break;
      this.#times.delete(oldest);
    }
  }

  has(name: string, now: number): boolean {
    return (this.#times.get(name) ?? -Infinity) + WAIT_MS > now;
  }

  clear(): void {
    this.#times.clear();
  }
}

/* Strict mode enforces the two waits through their settings, which a user can override. */

export function notePurge({ strict, queues, clock }: QueueContext, name: string): void {
  if (queues.purged.has(name, clock.now()))
    strict.allowed(
      SQS_POINTS['sqs-purged-recently'],
      queueChannel(name),
      `The queue '${name}' was purged twice within 60 seconds. AWS refuses that, and so does \`polymq serve\` unless you set CONNECTORS_AWS_PURGE_WAIT_SECONDS=0.`,
    );
  queues.purged.add(name, clock.now());
}

export function noteCreation({ strict, queues, clock }: QueueContext, name: string): void {
  if (queues.deleted.has(name, clock.now()))
    strict.allowed(
      SQS_POINTS['sqs-deleted-recently'],
      queueChannel(name),
      `The queue '${name}' was created within 60 seconds of its deletion.`,
    );
}
