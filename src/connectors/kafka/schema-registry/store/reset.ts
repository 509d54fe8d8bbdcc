import type { Broker } from '../../../../core/broker-api.ts';
import type { Change } from '../../../../core/registry/types.ts';
import type { SavedResources } from '../../../kit/connector.ts';
import {
  COUNTER_KIND,
  DELETED_KIND,
  isLive,
  REFERENCE_KIND,
  SCHEMA_KIND,
  VERSION_KIND,
  type VersionRecord,
} from './records.ts';

const KEPT_KINDS = new Set([SCHEMA_KIND, REFERENCE_KIND, DELETED_KIND, COUNTER_KIND]);

/**
 * Adds the schema registry's part to the test API's reset. Subjects go back to what they were, but serializers cache ids, so every
 * schema stays, and so does each version that one of them refers to.
 */
export function keepingSchemas(broker: Broker, others: SavedResources): SavedResources {
  const { registry } = broker;
  const isReferenced = (key: string): boolean => {
    const [first] = registry.scan(REFERENCE_KIND, '', key);
    return first !== undefined;
  };
  return {
    ...others,
    async restore() {
      await others.restore?.();
      // The reset then restores those of them that it has saved.
      const changes = registry
        .list<VersionRecord>(VERSION_KIND)
        .filter(({ key, value }) => isLive(value) && isReferenced(key))
        .map(({ kind, key, value }): Change => ({
          do: 'put',
          kind,
          key,
          value: { ...value, deleted: true, retained: true },
        }));
      if (changes.length > 0) await broker.change(changes);
    },
    revise(kind, key, values) {
      const { saved, current } = values;
      if (KEPT_KINDS.has(kind)) return current ?? saved;
      if (kind === VERSION_KIND) return saved ?? (isReferenced(key) ? current : undefined);
      return others.revise === undefined ? saved : others.revise(kind, key, values);
    },
  };
}
