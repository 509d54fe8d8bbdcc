import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { requireAccess } from '../../requests/access.ts';
import { creationError, detachedError, precondition, resourceExists } from '../../errors.ts';
import { checkLabels } from '../../requests/labels.ts';
import { snapshotResource } from '../../registry/records.ts';
import { SNAPSHOT_LIFE_MS } from '../../registry/snapshots.ts';
import {
  checkNewSnapshotId,
  parseResourceName,
  resourceName,
  subscriptionChannel,
  topicChannel,
} from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { GcpServices } from '../../services.ts';
import {
  SnapshotSchema,
  type CreateSnapshotRequest,
  type Snapshot,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { saveDirectMessages } from '../direct-messages.ts';
import type { ReplayGrant } from '../../../../core/access/grants.ts';
import { checkNewSnapshotStrictly } from '../../strict/resource-rules.ts';

const HOUR_MS = 3600 * 1000;

/**
 * Records which of its topic's messages a subscription has not acknowledged. Seek restores those
 * and everything published later. If the request has no name, the server generates one.
 */
export function createSnapshot(services: GcpServices, request: CreateSnapshotRequest): Promise<Snapshot> {
  return services.snapshots.whileCreating(() => storeSnapshot(services, request));
}

async function storeSnapshot(services: GcpServices, request: CreateSnapshotRequest): Promise<Snapshot> {
  const { broker, catalog, client, clock, ids, snapshots } = services;
  const info = catalog.requireSubscription(request.subscription);
  const name =
    request.name === ''
      ? resourceName(
          parseResourceName(request.subscription, 'subscriptions').project,
          'snapshots',
          `snapshot-${ids.uuid()}`,
        )
      : request.name;
  const id = catalog.projects.keyOf(name, 'snapshots');
  checkNewSnapshotId(name, nameOfKey(id));
  noteProject(services, name, 'snapshots');
  // A name that the server chose has not been checked yet.
  requireAccess({ client, projects: catalog.projects }, 'createSnapshot', { name });
  checkLabels(request.labels);
  if (info.resource.detached) throw detachedError();
  const topic = catalog.topic(info.record.topicId);
  if (topic === undefined) throw precondition('The topic of the subscription was deleted.');
  if (snapshots.find(id) !== undefined) throw resourceExists(id);
  checkNewSnapshotStrictly(services, name);
  const log = topicChannel(topic.id);
  const now = clock.now();
  const grant = catalog.grants.toReplay(client, 'queue', subscriptionChannel(info.id));
  const { upTo, runs, others = [] } = await grant.copiesLeft(subscriptionChannel(info.id), log);
  const direct = await saveDirectMessages(grant, info, others);
  // The oldest message may have been stored after `now` was read. That must not extend the
  // snapshot's life.
  const expiresAt = Math.min(now, await oldestAt(services, grant, log, runs[0])) + SNAPSHOT_LIFE_MS;
  if (expiresAt < now + HOUR_MS) {
    throw precondition(
      'The snapshot would expire within an hour: its oldest unacknowledged message is too old.',
    );
  }
  const snapshot = create(SnapshotSchema, {
    name,
    topic: topic.resource.name,
    expireTime: timestampFromMs(expiresAt),
    labels: request.labels,
  });
  const record = {
    createdAt: now,
    topicId: topic.id,
    topicCreatedAt: topic.record.createdAt,
    upTo,
    resource: snapshotResource(snapshot),
  };
  const created = broker.change(snapshots.creation(id, runs, record, direct));
  await created.catch((caught: unknown) => {
    throw creationError(caught, id);
  });
  return snapshot;
}

/** When the oldest of the messages was stored; now when there is none. */
async function oldestAt(
  { clock }: GcpServices,
  grant: ReplayGrant,
  channel: ReturnType<typeof topicChannel>,
  sequence: number | undefined,
): Promise<number> {
  if (sequence === undefined) return clock.now();
  const [event] = await grant.readLog({ channel, fromSequence: sequence, max: 1 });
  return event?.storedAt ?? clock.now();
}
