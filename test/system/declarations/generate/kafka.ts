import type { Dice } from './dice.ts';
import { AVRO_SCHEMAS } from './pub-sub.ts';

export const KAFKA_GROUPS = ['g1', 'g2'];
/** The files beside a configuration that a subject may name. */
export const SCHEMA_FILES = { 'order.avsc': AVRO_SCHEMAS[0] };

/** The schemas of a subject are compatible with each other, because the registry keeps its history. */
function subjectsOf(d: Dice): object[] {
  const compatibilityOf = (one: Dice) => one.maybe('NONE', 'BACKWARD', 'FULL_TRANSITIVE');
  const bases = d.some('subject', ['order'], (one) => ({
    ...one.pick<object>(...AVRO_SCHEMAS.map((schema) => ({ schema })), {
      file: '${POLYMQ_CONFIG_DIR}/order.avsc',
    }),
    compatibility: compatibilityOf(one),
  }));
  const part = { name: 'part', schema: '{"type":"fixed","name":"Part","size":4}' };
  // One name sorts before `part` and one after it.
  const users = d.some('subject', ['assembly', 'whole'], (one, name) => ({
    schema: JSON.stringify({ type: 'record', name, fields: [{ name: 'part', type: 'Part' }] }),
    references: [{ name: 'Part', subject: part.name, version: one.maybe(1) }],
  }));
  const notes = d.some('subject', ['note'], (one) => ({
    type: 'JSON',
    schema: '{"type":"string"}',
    compatibility: compatibilityOf(one),
  }));
  return [...bases, ...(users.length > 0 ? [part] : []), ...users, ...notes];
}

export function kafkaLists(d: Dice) {
  return {
    topics: d.some('topic', ['a', 'b', 'c'], (one) => ({
      partitions: one.maybe(1, 2, 3),
      configs: {
        'retention.ms': one.maybe(3_600_000, 86_400_000),
        'max.message.bytes': one.maybe(4096, 8192),
        'cleanup.policy': one.maybe('delete', 'compact'),
      },
    })),
    groups: d.some('group', KAFKA_GROUPS, (one) => ({
      configs: {
        'share.record.lock.duration.ms': one.maybe(20_000, 40_000),
        'share.auto.offset.reset': one.maybe('earliest', 'latest'),
      },
    })),
    acls: d.each('acl', ['ann', 'bob'], (one, user) => ({
      principal: `User:${user}`,
      resourceType: one.pick('topic', 'group'),
      resourceName: one.pick('a', 'b'),
      patternType: one.maybe('literal', 'prefixed'),
      host: one.maybe('*', '127.0.0.1'),
      allow: one.pick(['Read'], ['Read', 'Describe']),
      deny: one.maybe(['Delete']),
      optional: one.flag(),
    })),
    quotas: d.each('quota', ['ann', 'bob'], (one, name) => ({
      ...one.pick<object>({ user: name }, { clientId: name }, { user: name, clientId: name }),
      ...one.pick<object>(
        { producerByteRate: 1e6 },
        { consumerByteRate: 2e6 },
        { producerByteRate: 3e6, consumerByteRate: 0 },
      ),
      optional: one.flag(),
    })),
    subjects: subjectsOf(d),
  };
}
