// A store lists the features whose records it may hold, so that a release which lacks one refuses the store. See docs/adr/0049.
import { BrokerError } from '../errors.ts';

/** The format in which this version writes every store. It allows the records of all features up to this number. */
export const STORE_FORMAT = 18;

/** Windows over batch logs, which users know as Kafka's share groups. */
export const LOG_WINDOWS = 'share-groups';

/** A cluster's partitions work without the controller, and hold state that is not in the catalog. */
export const INDEPENDENT_PARTITIONS = 'independent-partitions';

/** A cluster stores the outcomes of its nodes' calls, so that a repeated call takes effect once. */
export const NUMBERED_CALLS = 'numbered-calls';

/** The features of a cluster with several partitions. They mean nothing to another store, so an export leaves them out. */
export const CLUSTER_FEATURES: readonly string[] = [INDEPENDENT_PARTITIONS, NUMBERED_CALLS];

/** Each feature with the store format that it requires. Stores hold these names, and nodes announce them, so none may change. */
export const STORE_FEATURES = new Map<string, number>([
  ['batch-logs', 4],
  ['commits', 5],
  ['message-sections', 6],
  ['users', 7],
  ['route-options', 8],
  ['index-pages', 9],
  ['route-decoding', 10],
  ['route-standard-json', 11],
  ['own-groups', 12],
  [INDEPENDENT_PARTITIONS, 13],
  [NUMBERED_CALLS, 14],
  [LOG_WINDOWS, 15],
  ['stored-access', 16],
  ['message-groups', 17],
  ['modulus-hash-exchanges', 18],
]);

/** The registry kind that lists the features which a store has recorded. The key is the feature, and the value is its format. */
export const STORE_FEATURE_KIND = 'store-feature';

interface FeatureChange {
  readonly do: 'put';
  readonly kind: string;
  readonly key: string;
  readonly value: number;
}

/**
 * The change that records a feature. `Broker.change` raises the store's format first, so releases without the feature refuse the store
 * from then on. In a cluster, the change fails with `precondition` until every node has the feature.
 */
export function useStoreFeature(feature: string): FeatureChange {
  return { do: 'put', kind: STORE_FEATURE_KIND, key: feature, value: requireKnownFeature(feature) };
}

/** The part of a registry that says which features a store uses. */
interface UsedFeatures {
  list(kind: string): readonly { readonly key: string; readonly value: unknown }[];
}

export function featuresInUse(registry: UsedFeatures): readonly string[] {
  return registry.list(STORE_FEATURE_KIND).map(({ key }) => key);
}

/** The changes that record what every store must list before it serves, and this one does not list yet. */
export function missingFeatures(registry: UsedFeatures): readonly FeatureChange[] {
  const recorded = featuresInUse(registry);
  return [...STORE_FEATURES.keys()]
    .filter((feature) => !CLUSTER_FEATURES.includes(feature) && !recorded.includes(feature))
    .map(useStoreFeature);
}

/** The features that these changes record for the first time. */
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

/** The newest store format that this version can read. */
export function newestFeatureFormat(): number {
  return Math.max(...STORE_FEATURES.values());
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
