import { create } from '@bufbuild/protobuf';
import { timestampMs } from '@bufbuild/protobuf/wkt';
import { BrokerError } from '../../../../core/errors.ts';
import type { RewindRequest } from '../../../../core/log-types.ts';
import { detachedError, invalidArgument, precondition } from '../../errors.ts';
import { routeOf } from '../../registry/catalog.ts';
import type { SnapshotInfo, SubscriptionInfo } from '../../registry/records.ts';
import { retentionMs } from '../../registry/topic-rules.ts';
import { runsHave } from '../../registry/unacked.ts';
import { topicChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  SeekResponseSchema,
  type SeekRequest,
  type SeekResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { restoreDirectMessages } from '../direct-messages.ts';

type Wanted = Pick<RewindRequest, 'wants' | 'keeps'>;

/**
 * Resets a subscription to a time or a snapshot. Its messages and message leases are replaced in
 * one step, during which nothing is dispatched. Restored messages must pass its filter again. It
 * fails if it would restore more than `maxSeekReplay` messages. A snapshot's messages
 * that are not in the topic's log are restored in a second step.
 */
export async function seek(
  services: GcpServices,
  { subscription: name, target }: SeekRequest,
): Promise<SeekResponse> {
  const { catalog, client, clock, config, snapshots, subscriptions } = services;
  const live = subscriptions.require(name);
  const { info } = live;
  const broker = catalog.grants.toReplay(client, 'queue', live.name);
  const topic = catalog.topic(info.record.topicId);
  if (target.case === undefined) throw invalidArgument('The SeekRequest must have a time or a snapshot.');
  if (info.resource.detached) throw detachedError();
  if (broker.resolve(live.name) !== live.name) {
    throw precondition('Cannot seek this subscription: its queue is an alias of another queue.');
  }
  const snapshot = target.case === 'snapshot' ? snapshots.require(target.value) : undefined;
  if (snapshot !== undefined) checkSameTopic(snapshot, topic);
  const time = target.case === 'time' ? timestampMs(target.value) : undefined;
  const now = clock.now();
  const wanted =
    snapshot !== undefined
      ? wantedBySnapshot(snapshot, snapshots.unackedOf(snapshot))
      : wantedByTime(services, info, { time: time ?? now, now });
  const direct = snapshot === undefined ? '' : snapshots.directMessagesOf(snapshot);
  await broker
    .rewind({
      queue: live.name,
      log: topic === undefined ? undefined : topicChannel(topic.id),
      ...wanted,
      route: routeOf(broker, info),
      restoreMax: config.maxSeekReplay,
    })
    .catch(explainLimit);
  live.held.releaseAll();
  live.used(now);
  client.noteChange('Seek', live.name);
  if (direct !== '') await restoreDirectMessages(broker, info, direct);
  return create(SeekResponseSchema);
}

function explainLimit(caught: unknown): never {
  if (!(caught instanceof BrokerError && caught.errorCode === 'rewind-too-large')) throw caught;
  throw precondition(`${caught.message} Seek to a later point, or raise CONNECTORS_PUB_SUB_MAX_SEEK_REPLAY.`);
}

function checkSameTopic({ record }: SnapshotInfo, topic: ReturnType<GcpServices['catalog']['topic']>): void {
  const isSame = record.topicId === topic?.id && record.topicCreatedAt === topic.record.createdAt;
  if (!isSame) throw precondition('The snapshot and the subscription belong to different topics.');
}

/** Selects the messages that were unacknowledged at the snapshot, and all later ones. */
function wantedBySnapshot({ record }: SnapshotInfo, runs: readonly number[]): Wanted {
  const wasUnacked = runsHave(runs);
  return { wants: (sequence) => sequence > record.upTo || wasUnacked(sequence), keeps: () => true };
}

/**
 * Selects the messages published at or after `time`. Acknowledged ones are restored only within the
 * topic's retention, or the subscription's if it retains acknowledged messages. A future time
 * discards all current messages and does not affect later ones. Google's own client tests that with
 * the year 3000.
 */
function wantedByTime(
  { catalog }: GcpServices,
  info: SubscriptionInfo,
  { time, now }: { readonly time: number; readonly now: number },
): Wanted {
  const { record, resource } = info;
  if (time >= now) return { wants: () => false, keeps: () => false };
  const topic = catalog.topic(record.topicId);
  const topicRetention = topic === undefined ? 0 : retentionMs(topic.resource);
  const keptByTopic = topicRetention === 0 ? Infinity : now - topicRetention;
  const keptByIt = resource.retainAckedMessages
    ? Math.max(now - retentionMs(resource), catalog.creationTimes.startOf(info))
    : Infinity;
  const replayFrom = Math.min(keptByTopic, keptByIt);
  return {
    wants: (_, storedAt, held) => storedAt >= time && (held || storedAt >= replayFrom),
    keeps: (enqueuedAt) => enqueuedAt >= time,
  };
}
