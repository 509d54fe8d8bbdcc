import type { Change } from '../../../core/registry/types.ts';
import { millisecondsOf, recordOf, type Entity, type EntityRecord } from './entity.ts';
import { ENTITY_KIND } from './names.ts';
import { DEAD_LETTER_QUEUE_SETTINGS, queueSettingsOf } from './queue-settings.ts';

/** All channels of an entity share a partition, and so do a topic and its subscriptions, so that one journal entry can change them. */
export function creationOf(
  { kind, key, channel, deadLetters }: Entity,
  record: EntityRecord,
  topic: Entity | undefined,
): readonly Change[] {
  const changes: Change[] = [
    { do: 'put', kind: ENTITY_KIND, key, value: record, expected: 0 },
    {
      do: 'create-queue',
      channel,
      settings: queueSettingsOf(record),
      ...(topic && { at: { queue: topic.channel } }),
    },
  ];
  if (kind !== 'topic')
    changes.push({
      do: 'create-queue',
      channel: deadLetters,
      settings: DEAD_LETTER_QUEUE_SETTINGS,
      at: { queue: channel },
    });
  if (topic !== undefined) {
    // Writing the topic again makes its deletion conflict with this change, so that no subscription is left without a topic.
    const isAutoDeleted = millisecondsOf(topic.settings.autoDeleteOnIdle) > 0;
    const value: EntityRecord = { ...recordOf(topic), ...(isAutoDeleted && { usedAt: record.createdAt }) };
    changes.push({ do: 'put', kind: ENTITY_KIND, key: topic.key, value, expected: topic.version });
  }
  return changes;
}

export function deletionOf({
  key,
  version,
  channel,
  deadLetters,
  transferDeadLetters,
}: Entity): readonly Change[] {
  return [
    { do: 'remove', kind: ENTITY_KIND, key, expected: version },
    ...[channel, deadLetters, transferDeadLetters].map(
      (one) => ({ do: 'delete-queue', channel: one }) as const,
    ),
  ];
}
