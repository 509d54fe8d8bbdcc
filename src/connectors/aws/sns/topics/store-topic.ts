import type { Change } from '../../../../core/registry/types.ts';
import { FIFO_SUFFIX, ledgerChannel } from '../../shared/names.ts';
import { archiveChanges } from '../archive/archive.ts';
import { TOPIC_KIND, type Topic, type TopicRecord, LEDGER_SETTINGS } from './topic-registry.ts';
import { routeSubscriptionChanges } from './route-subscriptions.ts';
import type { AwsContext } from '../../shared/context.ts';

/**
 * Keeps a FIFO topic's sequence numbers apart from those of the queues that are created with it. It is stored as a part of `createdAt`, so
 * that the numbers still rise when an earlier release takes the topic over.
 */
const SEQUENCE_OFFSET_SECONDS = 1_000_000;

/** Creates a topic with its internal channels, or defines an `implied` one. Throws `precondition` on a concurrent change. */
export async function storeTopic(
  services: AwsContext,
  name: string,
  given: Omit<TopicRecord, 'createdAt' | 'archivedSince'>,
  implied?: Topic,
): Promise<void> {
  const { broker, clock } = services;
  const now = clock.now();
  const before = implied?.record;
  const attributes = { ...before?.attributes, ...given.attributes };
  const record: TopicRecord = {
    createdAt: Math.floor(now / 1000) + (name.endsWith(FIFO_SUFFIX) ? SEQUENCE_OFFSET_SECONDS : 0),
    ...given,
    attributes,
    tags: { ...before?.tags, ...given.tags },
    dataProtectionPolicy: given.dataProtectionPolicy ?? before?.dataProtectionPolicy,
    archivedSince: attributes['ArchivePolicy'] === undefined ? undefined : (before?.archivedSince ?? now),
  };
  const changes: Change[] = [
    { do: 'put', kind: TOPIC_KIND, key: name, value: record, expected: implied?.version ?? 0 },
  ];
  if (name.endsWith(FIFO_SUFFIX)) {
    const channel = ledgerChannel(name);
    changes.push({ do: 'create-queue', channel, settings: LEDGER_SETTINGS, ifMissing: true });
    changes.push(...archiveChanges(name, before?.attributes ?? {}, attributes));
  }
  if (implied === undefined) changes.push(...routeSubscriptionChanges(services, name));
  await broker.change(changes);
}
