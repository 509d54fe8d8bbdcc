import { afterJump, type Clock } from '../../../base/clock.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { topicResource } from '../shared/access/requirements.ts';
import { SCHEDULER_POINTS } from '../event-model/scheduler/strict-points.ts';
import type { Publication } from '../sns/publishing/publication.ts';
import { QUEUE_ATTRIBUTES } from '../config/queue-attribute-table.ts';
import { DEDUP_WINDOW_MS, numericAttribute } from '../sqs/queues/queue-attributes.ts';
import type { Queue } from '../sqs/queues/queue-registry.ts';
import type { Topic } from '../sns/topics/topic-registry.ts';
import type { HandOver } from '../event-model/target.ts';
import type { AwsContext } from '../shared/context.ts';

/*
 * A long jump of the test clock fires some occurrences later than their scheduled time, many at once (see `scheduler/firing/jumps.ts`).
 * These functions count a message's deduplication window, delay and retention from its scheduled time instead.
 */

export const DEFAULT_RETENTION_MS = QUEUE_ATTRIBUTES.MessageRetentionPeriod.default * 1000;
const WINDOWS_MAX = 10_000;

/** A deduplication window that began at `at`, and the id under which the broker knows it. */
interface Window {
  readonly at: number;
  readonly id: string;
}

/** The windows of the latest jump, oldest first. `aheadMs`, the offset of the test clock, identifies the jump. */
const windowsByClock = new WeakMap<
  Clock,
  { readonly aheadMs: number | undefined; readonly all: Map<string, Window> }
>();

export function sentOnTime(
  services: AwsContext,
  { scheduledAt }: HandOver,
  queue: Queue,
  message: OutgoingMessage,
): OutgoingMessage {
  if (scheduledAt === undefined) return message;
  const { clock, strict } = services;
  const retentionMs = numericAttribute(queue.record.attributes, 'MessageRetentionPeriod', queue.fifo) * 1000;
  noteIfOutlived(services, queue.channel, scheduledAt, retentionMs);
  const dedupId = message.dedupId && dedupIdAt(clock, queue.channel, message.dedupId, scheduledAt);
  const lateMs = clock.now() - scheduledAt;
  if (lateMs <= 0) return { ...message, dedupId };
  const delayMs = Math.max(0, (message.policy?.delayMs ?? 0) - lateMs);
  const expiry = strict.enforces(SCHEDULER_POINTS['scheduler-jump-retention']) && {
    expirationMs: Math.max(0, retentionMs - lateMs - delayMs),
  };
  return { ...message, dedupId, policy: { delayMs, ...expiry } };
}

export function publishedOnTime(
  services: AwsContext,
  { scheduledAt }: HandOver,
  topic: Topic,
  publication: Publication,
): Publication {
  if (scheduledAt === undefined) return publication;
  const { dedupId, groupId = '' } = publication;
  const resource = topicResource(topic.name);
  noteIfOutlived(services, resource, scheduledAt, DEFAULT_RETENTION_MS);
  const scope = topic.dedupPerGroup ? `${resource} ${groupId}` : resource;
  return { ...publication, dedupId: dedupId && dedupIdAt(services.clock, scope, dedupId, scheduledAt) };
}

/** Sends within five scheduled minutes share an id. A late send that begins a window gets a new one. */
function dedupIdAt(clock: Clock, scope: string, dedupId: string, at: number): string {
  const known = windowsByClock.get(clock);
  const all = known !== undefined && known.aheadMs === clock.aheadMs ? known.all : new Map<string, Window>();
  windowsByClock.set(clock, { aheadMs: clock.aheadMs, all });
  const key = `${scope} ${dedupId}`;
  const open = all.get(key);
  if (open !== undefined && at >= open.at && at < open.at + DEDUP_WINDOW_MS) return open.id;
  const id = clock.now() > at ? `${dedupId}@${at}` : dedupId;
  all.delete(key);
  all.set(key, { at, id });
  if (all.size > WINDOWS_MAX) all.delete(all.keys().next().value as string);
  return id;
}

function noteIfOutlived(
  { clock, strict }: AwsContext,
  resource: string,
  at: number,
  retentionMs: number,
): void {
  const keptSince = afterJump(clock) - retentionMs;
  if (at <= keptSince && clock.now() > keptSince)
    strict.allowed(
      SCHEDULER_POINTS['scheduler-jump-retention'],
      resource,
      `A jump of the clock has sent a scheduled message to ${resource} late. In real time, a queue's retention would have deleted it by the end of the jump.`,
    );
}
