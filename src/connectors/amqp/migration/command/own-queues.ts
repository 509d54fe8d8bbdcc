// The queues and policies that the command adds to RabbitMQ.
import { createHash } from 'node:crypto';
import type { Table } from '../../../../input/schemas/read.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { QueueName } from '../steps.ts';
import type { SourceApi, SourcePolicy } from './source-api.ts';
import type { SourceQueue } from './source-fields.ts';

export const OWN_PREFIX = 'polymq-migrate-';
/** Of the durable queues, which outlive a killed command so that the next run finds their messages. */
export const CATCH_PREFIX = `${OWN_PREFIX}catch-`;
export const PROXY_PREFIX = `${OWN_PREFIX}proxy-`;

/** The options of the others, which RabbitMQ deletes however the command ends. */
export const EXCLUSIVE = { exclusive: true, durable: false, arguments: { 'x-queue-type': 'classic' } };

const LIMITS = ['max-length', 'max-length-bytes', 'message-ttl', 'expires'];

/** The same in each run. `queue` is the one that it stands in for. */
export function ownQueueName(prefix: string, queue: string): string {
  return prefix + createHash('sha256').update(queue).digest('hex').slice(0, 32);
}

export function isOwnQueue({ name, exclusive }: Pick<SourceQueue, 'name' | 'exclusive'>): boolean {
  return exclusive === true ? name.startsWith(OWN_PREFIX) : isOwnPolicy(name);
}

/** A policy is named after one of the durable queues. */
export function isOwnPolicy(name: string): boolean {
  return name.startsWith(CATCH_PREFIX) || name.startsWith(PROXY_PREFIX);
}

/** A policy for one queue that ranks above all of the user's. */
export function overriding(
  policies: readonly SourcePolicy[],
  queue: string,
  definition: Table,
): Omit<SourcePolicy, 'name'> {
  const others = policies.filter(({ name }) => !isOwnPolicy(name));
  return {
    pattern: `^${queue.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`,
    'apply-to': 'queues',
    priority: Math.max(0, ...others.map(({ priority }) => priority)) + 1,
    definition,
  };
}

/**
 * Takes one of the durable queues out of the user's policies, if they may limit it. Resolves with the limits that remain, which an operator
 * policy has set, or with undefined if RabbitMQ does not say.
 */
export async function removeLimits(api: SourceApi, queue: QueueName): Promise<readonly string[] | undefined> {
  const { vhost, name } = queue;
  let settings = await api.settingsOf(queue);
  if (settings === undefined || limitsIn(settings.definition).length > 0) {
    // A policy needs a key, and this one has no effect without a limit.
    const policy = overriding(await api.policies(vhost), name, { overflow: 'reject-publish' });
    await api.setPolicy(vhost, keepingPolicyName(name), policy);
    settings = await api.settingsOf(queue);
    if (settings?.policy !== keepingPolicyName(name)) return undefined;
  }
  return limitsIn(settings.definition);
}

/** The name of the policy that `removeLimits` may have added. */
export function keepingPolicyName(queue: string): string {
  return `${queue}-keep`;
}

/** Whether a queue with these arguments, merged with its policies, keeps every message that reaches it. */
export function isUnlimited(settings: Table): boolean {
  const entries = Object.entries(settings).map(([key, value]) => [key.replace(/^x-/, ''), value] as const);
  return limitsIn(Object.fromEntries(entries)).length === 0;
}

/** Hosted brokers give every queue a maximum length of several millions. */
function limitsIn(definition: Table): readonly string[] {
  const isAmple =
    Number(definition['max-length']) >= MIGRATION_LIMITS.ampleLimit &&
    definition['overflow'] === 'reject-publish';
  return LIMITS.filter((key) => key in definition && !(key === 'max-length' && isAmple));
}
