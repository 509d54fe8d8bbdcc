import type { StreamConfig } from '@nats-io/jetstream';

/** The settings with which a stream can lose data that it would keep as Polymq creates it. */
export function unsafeSettings(config: Partial<StreamConfig>, replicas: number): readonly string[] {
  const { num_replicas: actual = 1, storage = 'file', retention = 'limits' } = config;
  // Treat MAX_SAFE_INTEGER as no limit. We set it on journal streams only to make NATS use smaller file blocks.
  const isSet = (limit: number | undefined): boolean =>
    limit !== undefined && limit > 0 && limit < Number.MAX_SAFE_INTEGER;
  // The key-value bucket is exempt from two checks, because it is meant to keep only the last values of each key.
  const isBucket = config.name?.startsWith('KV_') === true;
  const checks: readonly (readonly [boolean, string])[] = [
    [actual < replicas, `num_replicas ${actual} although NATS_REPLICAS is ${replicas}`],
    [storage !== 'file', `storage ${storage}`],
    [retention !== 'limits', `retention ${retention}`],
    [isSet(config.max_age), 'max_age'],
    [isSet(config.max_msgs), 'max_msgs'],
    [!isBucket && isSet(config.max_msgs_per_subject), 'max_msgs_per_subject'],
    [!isBucket && config.discard === 'old', 'discard old'],
    [config.persist_mode === 'async', 'persist_mode async'],
    [config.sealed === true, 'sealed'],
    [config.no_ack === true, 'no_ack'],
  ];
  return checks.flatMap(([isUnsafe, text]) => (isUnsafe ? [text] : []));
}
