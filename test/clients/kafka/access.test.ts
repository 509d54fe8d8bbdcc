import { describe, expect, it } from 'vitest';
import { HANDLERS } from '../../../src/connectors/kafka/requests/index.ts';
import type { ApiName } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { useServer } from '../../support/broker/server.ts';
import { batchOf, wireOf } from './kafka-server.ts';
import { ROWS } from './request-rows.ts';

/** No pattern matches the channel of a further partition, such as `kafka.Fetch~3`. */
const KINDS = {
  topic: { channel: 'kafka\\.[A-Za-z]+', denied: ErrorCode.TOPIC_AUTHORIZATION_FAILED },
  group: { channel: 'kafka\\.~group\\..+', denied: ErrorCode.GROUP_AUTHORIZATION_FAILED },
  transaction: {
    channel: 'kafka\\.~transaction\\..+',
    denied: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  },
} as const;
type Kind = keyof typeof KINDS;
const kinds = Object.keys(KINDS) as Kind[];
const RIGHTS = ['none', 'read', 'write'] as const;

/** The user `topic-read` may only read topics, and may do everything with the other kinds. */
const users = ['root', ...kinds.flatMap((kind) => RIGHTS.map((right) => `${kind}-${right}`))];
const rules = users.flatMap((ClientID) =>
  kinds.flatMap((kind) => {
    const may = (right: string) => !ClientID.startsWith(kind) || ClientID.endsWith(right);
    const rule = {
      ClientID,
      Channel: KINDS[kind].channel,
      EventsStore: true,
      Read: may('read'),
      Write: may('write'),
    };
    return rule.Read || rule.Write ? [rule] : [];
  }),
);
const server = useServer({
  connectors: ['kafka'],
  config: {
    authorization: { enable: true, policyData: JSON.stringify(rules) },
    connectors: { kafka: { users: users.map((name) => ({ name, password: 'secret' })) } },
  },
});

async function loggedIn(user: string) {
  const wire = await wireOf(server());
  await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
  await wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0${user}\0secret`) });
  return wire;
}

/** Makes sure that a topic, a group and a transactional id of this name exist, and returns the topic's id. */
async function prepare(name: string): Promise<string> {
  const root = await loggedIn('root');
  await root.call('CreateTopics', 7, { topics: [{ name, numPartitions: 4, replicationFactor: 1 }] });
  await root.call('OffsetCommit', 8, {
    groupId: name,
    topics: [{ name, partitions: [{ partitionIndex: 3 }] }],
  });
  await root.call('InitProducerId', 4, { transactionalId: name, transactionTimeoutMs: 60_000 });
  return (await root.call('Metadata', 12, { topics: [{ name }] })).topics[0]!.topicId;
}

const served = Object.keys(HANDLERS) as ApiName[];

it('has a row in request-rows.ts for every request that is served', () => {
  expect(served.filter((name) => ROWS[name] === undefined)).toEqual([]);
});

describe.each(served.filter((name) => name in ROWS))('%s', (name) => {
  const row = ROWS[name]!;
  const { needs, version = HANDLERS[name]!.versions[1] } = row;

  it(needs === 'no login' ? 'is served before a login' : 'closes the connection before a login', async () => {
    const answer = (await wireOf(server())).call(name, version, row.request(name, 'A'.repeat(22)));
    await (needs === 'no login'
      ? expect(answer).resolves.toBeDefined()
      : expect(answer).rejects.toThrow('closed'));
  });

  const needed = needs === 'no login' ? [] : (Object.entries(needs) as [Kind, string][]);
  it.each(needed)('checks the %s (%s)', async (kind, need) => {
    for (const right of RIGHTS) {
      const request = row.request(name, await prepare(name));
      const response = JSON.stringify(
        await (await loggedIn(`${kind}-${right}`)).call(name, version, request),
      );
      const isRefused =
        need === 'lists'
          ? !response.includes(`"${name}"`)
          : response.includes(`rrorCode":${KINDS[kind].denied}`);
      const isAllowed = right === need || (right !== 'none' && need !== 'read' && need !== 'write');
      expect({ right, isRefused }, response).toEqual({ right, isRefused: !isAllowed });
    }
  });
});

it('needs Write on the transactional id for each transactional batch', async () => {
  await prepare('Batch');
  const records = batchOf(['a'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true });
  const request = {
    transactionalId: 'Batch',
    acks: -1,
    topicData: [{ name: 'Batch', partitionData: [{ index: 0, records }] }],
  };
  const codeOf = async (user: string) =>
    (await (await loggedIn(user)).call('Produce', 11, request)).responses[0]!.partitionResponses[0]!
      .errorCode;
  expect([await codeOf('transaction-read'), await codeOf('transaction-write')]).toEqual([
    KINDS.transaction.denied,
    ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ]);
});

it('does not ask for Read alone where any right would do', async () => {
  const wire = await loggedIn('topic-none');
  const { results } = await wire.call('DescribeConfigs', 4, {
    resources: [{ resourceType: 2, resourceName: 'Hidden' }],
  });
  expect(results[0]!.errorMessage).toBe('Access denied: topic-none may not read or write log kafka.Hidden');
});

it('lists only the topics that a client may see, with its operations on them', async () => {
  await prepare('Listed');
  const all = { topics: null, includeTopicAuthorizedOperations: true };
  const hidden = await loggedIn('topic-none');
  expect((await hidden.call('Metadata', 12, all)).topics).toEqual([]);
  expect((await hidden.call('DescribeTopicPartitions', 0, {})).topics).toEqual([]);
  const reader = await loggedIn('topic-read');
  const [read, describeTopic, describeConfigs] = [1 << 3, 1 << 8, 1 << 10];
  expect((await reader.call('Metadata', 12, all)).topics[0]!.topicAuthorizedOperations).toBe(
    read | describeTopic | describeConfigs,
  );
  const { topics } = await reader.call('Metadata', 12, { topics: [{ name: 'NotCreated' }] });
  expect(topics[0]!.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
});

it('shows the names of users only to a client that may manage the whole cluster', async () => {
  const wire = await loggedIn('root');
  const denied = { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
  expect(await wire.call('DescribeUserScramCredentials', 0, {})).toMatchObject({ ...denied, results: [] });
  expect(await wire.call('DescribeClientQuotas', 1, {})).toMatchObject({ ...denied, entries: null });
});
