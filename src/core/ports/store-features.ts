import { BrokerError } from '../errors.ts';

/** The feature that `BatchLogs` needs. */
export const BATCH_LOGS = 'batch-logs';

/** The feature that `Broker.commit`, parked messages and `GroupLocks` need. */
export const COMMITS = 'commits';

/** The feature for origins that hold a message's sections beside its properties. An earlier release would deliver it with neither. */
export const MESSAGE_SECTIONS = 'message-sections';

/** The feature for stored users. An earlier release would ignore them, and might leave every port open. */
export const USERS = 'users';

/** The feature for stored access rules, quotas and SCRAM credentials. An earlier release would ignore them, and so allow what a rule denies. */
export const STORED_ACCESS = 'stored-access';

/** The feature for the options of a route that an earlier release would ignore, and so move the wrong messages. */
export const ROUTE_OPTIONS = 'route-options';

/** The feature for a route that decodes. An earlier release would deliver the encoded messages. */
export const ROUTE_DECODING = 'route-decoding';

/** The feature for a route with `standardJson`. An earlier release would deliver another JSON form. */
export const ROUTE_STANDARD_JSON = 'route-standard-json';

/** The feature for a subscription in its user's own group. An earlier release would find the group's queue unused, and delete it. */
export const OWN_GROUPS = 'own-groups';

/**
 * The feature for a cluster whose partitions work without the controller. An earlier release would look for their state in the catalog,
 * and would confirm changes without waiting for every node that serves.
 */
export const INDEPENDENT_PARTITIONS = 'independent-partitions';

/** The feature for a cluster that stores the outcomes of its nodes' calls, so that a repeated call takes effect once. */
export const NUMBERED_CALLS = 'numbered-calls';

/** The features of a cluster with several partitions. They mean nothing to another store, so an export leaves them out. */
export const CLUSTER_FEATURES: readonly string[] = [INDEPENDENT_PARTITIONS, NUMBERED_CALLS];

/** The feature for windows over batch logs. Users see this name, and know them as Kafka's share groups. */
export const LOG_WINDOWS = 'share-groups';

/** The feature for `QueueSettings.groupKey`. An earlier release would ignore the order, and could not read these groups in a checkpoint. */
export const GROUP_KEYS = 'message-groups';

/** The feature for a stored `x-modulus-hash` exchange. An earlier release could not route its messages. */
export const MODULUS_HASH = 'modulus-hash-exchanges';

/** The feature that keeps the old part of a log's index in the journal. */
export const INDEX_PAGES = 'index-pages';

/**
 * The features that need journal records which an earlier release cannot read, each with the store format that it requires. The first
 * gets format 4, because the releases read checkpoints up to format 3, and each later one gets the next number. See docs/adr/0049.
 */
export const STORE_FEATURES = new Map<string, number>([
  [BATCH_LOGS, 4],
  [COMMITS, 5],
  [MESSAGE_SECTIONS, 6],
  [USERS, 7],
  [ROUTE_OPTIONS, 8],
  [INDEX_PAGES, 9],
  [ROUTE_DECODING, 10],
  [ROUTE_STANDARD_JSON, 11],
  [OWN_GROUPS, 12],
  [INDEPENDENT_PARTITIONS, 13],
  [NUMBERED_CALLS, 14],
  [LOG_WINDOWS, 15],
  [STORED_ACCESS, 16],
  [GROUP_KEYS, 17],
  [MODULUS_HASH, 18],
]);

/** The registry kind that lists the features which a store has begun to use. The key is the feature, and the value is its format. */
export const STORE_FEATURE_KIND = 'store-feature';

interface FeatureChange {
  readonly do: 'put';
  readonly kind: string;
  readonly key: string;
  readonly value: number;
}

/**
 * The change that allows a feature to write its records, in every partition, once `Broker.change` has confirmed it. From then on,
 * releases without the feature refuse the store. In a cluster, the change fails with `precondition` until every node has the feature.
 */
export function useStoreFeature(feature: string): FeatureChange {
  const format = STORE_FEATURES.get(feature);
  if (format === undefined) throw new BrokerError('internal', `Feature ${feature} is not in STORE_FEATURES`);
  return { do: 'put', kind: STORE_FEATURE_KIND, key: feature, value: format };
}

/** The part of a registry that says which features a store uses. */
interface UsedFeatures {
  list(kind: string): readonly { readonly key: string; readonly value: unknown }[];
}

export function featuresInUse(registry: UsedFeatures): readonly string[] {
  return registry.list(STORE_FEATURE_KIND).map(({ key }) => key);
}

/** Whether a cluster with several partitions has the format in which this version serves it. See docs/adr/0087. */
export function isFinalized(registry: UsedFeatures): boolean {
  return featuresInUse(registry).includes(NUMBERED_CALLS);
}

/** Throws `precondition` unless the store has begun to use the feature. */
export function requireFeatureInUse(registry: UsedFeatures, feature: string): void {
  if (featuresInUse(registry).includes(feature)) return;
  throw new BrokerError('precondition', `The store does not use the feature '${feature}' yet`);
}

/** The features that these changes use for the first time in this store. */
export function newFeaturesIn(
  changes: readonly { readonly do: string; readonly kind?: string; readonly key?: string }[],
  registry: UsedFeatures,
): readonly string[] {
  return changes.flatMap(({ do: action, kind, key = '' }) =>
    action === 'put' && kind === STORE_FEATURE_KIND && !featuresInUse(registry).includes(key) ? key : [],
  );
}

/** The store format that these features require, or 0 if there are none. Throws `precondition` if this version lacks one of them. */
export function formatFor(features: readonly string[]): number {
  return Math.max(0, ...features.map(requireKnownFeature));
}

/** The newest store format that this version can read, or 0 if it has no feature that needs one. */
export function newestFeatureFormat(): number {
  return Math.max(0, ...STORE_FEATURES.values());
}

/** Returns the feature's format. */
export function requireKnownFeature(feature: string): number {
  const format = STORE_FEATURES.get(feature);
  if (format !== undefined) return format;
  throw new BrokerError(
    'precondition',
    `The store uses the feature '${feature}', which this version of Polymq does not have. Use the version that wrote it, or a newer one`,
  );
}
