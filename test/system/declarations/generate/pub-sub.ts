import { namesOf, type Dice } from './dice.ts';

const avro = (...fields: readonly object[]): string =>
  JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'string' }, ...fields] });

/** The first two are compatible. */
export const AVRO_SCHEMAS = [avro(), avro({ name: 'note', type: 'string', default: '' })] as const;
const PROTOBUF = 'syntax = "proto3"; message Order { string id = 1; }';

function commonOf(d: Dice): object {
  return {
    labels: d.tags(),
    tags: d.maybe({ '123/environment': 'test' }),
    messageRetentionDuration: d.maybe('3600s', '7200s'),
    messageTransforms: d.maybe([]),
  };
}

export function pubSubLists(d: Dice, hook: string) {
  const schemas = d.some('schema', ['one', 'two'], (one) =>
    one.pick(...AVRO_SCHEMAS.map((definition) => ({ type: 'AVRO', definition })), {
      type: 'PROTOCOL_BUFFER',
      definition: PROTOBUF,
    }),
  );
  const topics = d.some('topic', ['aaa', 'bbb', 'ccc'], (one) => {
    const schema = one.maybe(...namesOf(schemas));
    return {
      ...commonOf(one),
      kmsKeyName: one.maybe('projects/p/locations/l/keyRings/r/cryptoKeys/k'),
      messageStoragePolicy: one.maybe({
        allowedPersistenceRegions: ['us-east1'],
        enforceInTransit: one.flag(),
      }),
      schemaSettings: schema && { schema, encoding: one.pick('JSON', 'BINARY') },
    };
  });
  const subscriptions = d.some('subscription', topics.length > 0 ? ['one', 'two', 'three'] : [], (one) => {
    const topic = one.pick(...namesOf(topics));
    const deadLetterTopic = one.maybe(...namesOf(topics).filter((name) => name !== topic));
    const pushConfig = one.maybe({
      pushEndpoint: `${hook}/${one.pick('one', 'two')}`,
      attributes: one.maybe({ 'x-goog-version': 'v1' }),
      oidcToken: one.maybe({ serviceAccountEmail: 'push@p.iam.gserviceaccount.com', audience: one.text() }),
      noWrapper: one.maybe({ writeMetadata: one.flag() }),
    });
    return {
      ...commonOf(one),
      topic,
      ackDeadlineSeconds: one.maybe(20, 60),
      retainAckedMessages: one.flag(),
      enableMessageOrdering: one.flag(),
      expirationPolicy: one.maybe({ ttl: '864000s' }, {}),
      filter: one.maybe('attributes.kind = "a"', 'attributes:size'),
      retryPolicy: one.maybe({ minimumBackoff: one.maybe('1s'), maximumBackoff: one.maybe('60s') }),
      detached: one.maybe(false),
      ...(pushConfig ? { pushConfig } : { enableExactlyOnceDelivery: one.flag() }),
      deadLetterPolicy: deadLetterTopic && { deadLetterTopic, maxDeliveryAttempts: one.maybe(5, 10) },
    };
  });
  const far = d.some('far schema', ['far'], () => ({ project: 'other', type: 'AVRO', definition: avro() }));
  return {
    schemas: [...schemas, ...far],
    topics: [...topics, ...d.some('far topic', ['far'], (one) => ({ project: 'other', labels: one.tags() }))],
    subscriptions,
    projects: d.maybe(['short,first:one:two'], ['short,first:one,second'], ['short,second:two']),
  };
}
