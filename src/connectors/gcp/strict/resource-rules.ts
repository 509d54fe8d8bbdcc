/** What Google refuses of a resource. Only what a request changes is checked, so that stored resources stay usable. */
import { BrokerError } from '../../../core/errors.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { VERSION_ATTRIBUTE } from '../push/push-endpoint.ts';
import { SNAPSHOT_KIND } from '../registry/records.ts';
import type { GcpServices } from '../services.ts';
import type { Subscription, Topic } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { hasReservedPrefix } from './request-rules.ts';
import { PUBSUB_POINTS as POINTS } from './strict-points.ts';

const COUNTS_MAX = { topics: 10_000, subscriptions: 10_000, snapshots: 5_000 } as const;
const KMS_KEY = /^projects\/[^/]+\/locations\/[^/]+\/keyRings\/[^/]+\/cryptoKeys\/[^/]+$/;

const projectOf = (name: string): string => name.split('/', 2).join('/');

/** `owner` is a project or a topic, which has `count` of them so far. */
function checkCount(
  strict: StrictMode,
  owner: string,
  collection: keyof typeof COUNTS_MAX,
  count: number,
): void {
  if (count >= COUNTS_MAX[collection])
    strict.hit(
      POINTS['pubsub-resource-count'],
      owner,
      `${owner} has ${count} ${collection} already, and Google allows ${COUNTS_MAX[collection]}.`,
      (problem) => new BrokerError('limit', problem),
    );
}

function checkNewId(strict: StrictMode, name: string): void {
  if (hasReservedPrefix(name.slice(name.lastIndexOf('/') + 1)))
    strict.hit(
      POINTS['pubsub-reserved-prefix'],
      name,
      `The id of ${name} must not begin with "goog" in any case.`,
    );
}

/** `before` is undefined for a new topic. */
export function checkTopicStrictly(
  { strict, catalog }: GcpServices,
  topic: Topic,
  before: Topic | undefined,
): void {
  const { name, kmsKeyName, messageStoragePolicy } = topic;
  if (kmsKeyName !== '' && kmsKeyName !== before?.kmsKeyName && !KMS_KEY.test(kmsKeyName))
    strict.hit(
      POINTS['pubsub-kms-key'],
      name,
      `The kms_key_name of ${name} must have the form projects/*/locations/*/keyRings/*/cryptoKeys/*.`,
    );
  if (before !== undefined) return;
  checkNewId(strict, name);
  if (messageStoragePolicy?.allowedPersistenceRegions.length === 0)
    strict.hit(
      POINTS['pubsub-storage-policy'],
      name,
      `The message_storage_policy of ${name} must name at least one region. To allow all regions, leave it unset.`,
    );
  checkCount(strict, projectOf(name), 'topics', catalog.countBeside(name));
}

/** `before` is undefined for a new subscription. */
export function checkSubscriptionStrictly(
  { strict, catalog }: GcpServices,
  { name, topic, pushConfig }: Subscription,
  before: Subscription | undefined,
): void {
  const unknown = Object.keys(pushConfig?.attributes ?? {}).find(
    (key) => key !== VERSION_ATTRIBUTE && !Object.hasOwn(before?.pushConfig?.attributes ?? {}, key),
  );
  if (unknown !== undefined)
    strict.hit(
      POINTS['pubsub-push-attribute'],
      name,
      `The push_config of ${name} has the attribute ${unknown.slice(0, 100)}. Only ${VERSION_ATTRIBUTE} has an effect.`,
    );
  if (before !== undefined) return;
  checkNewId(strict, name);
  checkCount(strict, projectOf(name), 'subscriptions', catalog.countBeside(name));
  checkCount(
    strict,
    topic,
    'subscriptions',
    catalog.subscriptionCountOf(catalog.projects.keyOf(topic, 'topics')),
  );
}

export function checkNewSnapshotStrictly({ strict, broker, snapshots }: GcpServices, name: string): void {
  if (broker.registry.count(SNAPSHOT_KIND) < COUNTS_MAX.snapshots) return;
  const project = projectOf(name);
  const inProject = [...snapshots.list('')].filter(({ resource }) => projectOf(resource.name) === project);
  checkCount(strict, project, 'snapshots', inProject.length);
}

/** For a resource that was created as `ownName`, and that a client has found as `name`. */
export function checkProjectStrictly(
  strict: StrictMode,
  defaultProject: string,
  name: string,
  ownName: string,
): void {
  // Declarations without a project, the console and the command line all use the default project.
  if ([name, ownName].some((one) => projectOf(one) === `projects/${defaultProject}`)) return;
  strict.hit(
    POINTS['pubsub-other-project'],
    name,
    `Google would not find ${name}, because it was created as ${ownName}. To use the same id in several projects, set NAMESPACES_ENABLE.`,
    (problem) => new BrokerError('not-found', problem),
  );
}
