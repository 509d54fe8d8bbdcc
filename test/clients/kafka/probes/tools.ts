import { gzipSync } from 'node:zlib';
import { buildBatch } from '../../../../src/connectors/kafka/wire/batch/build.ts';
import { BATCH_HEADER_BYTES } from '../../../../src/connectors/kafka/wire/batch/header.ts';
import { withPayload } from '../../../support/kafka/batches.ts';
import type { Probe } from '../probe.ts';
import { batchAt, producing, subscribing } from './requests.ts';

const timeoutMs = 30_000;

/** What admin tools ask of a broker without an authorizer, quotas and users. */
export const TOOL_PROBES: Record<string, Probe> = {
  async security(d) {
    const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    const acl = { resourceType: 2, resourceName: 'a', principal: 'User:a', host: '*' };
    await d.ask('all', 'DescribeAcls', 3, any);
    await d.ask('one', 'CreateAcls', 3, { creations: [{ ...acl, operation: 3, permissionType: 3 }] });
    await d.ask('all', 'DeleteAcls', 3, { filters: [any] });
    await d.ask('all', 'DescribeDelegationToken', 3, { owners: null });
    const describe = (label: string, ...names: string[]) =>
      d.ask(label, 'DescribeUserScramCredentials', 0, { users: names.map((name) => ({ name })) });
    await describe('all');
    await describe('missing', 'a');
    await describe('twice', 'a', 'a');
  },

  async quotas(d) {
    const user = { entityType: 'user', matchType: 2, match: null };
    const filters = {
      all: [],
      users: [user],
      'unknown type': [{ ...user, entityType: 'colour' }],
      'type twice': [user, user],
      'exact without a name': [{ ...user, matchType: 0 }],
    };
    for (const [label, components] of Object.entries(filters))
      await d.ask(label, 'DescribeClientQuotas', 1, { components });
    await d.ask('client metrics', 'ListConfigResources', 0, {});
    await d.ask('brokers', 'ListConfigResources', 1, { resourceTypes: [4] });
    await d.ask('unknown type', 'ListConfigResources', 1, { resourceTypes: [3] });
  },

  async replicas(d) {
    await d.createTopic();
    await d.ask('all', 'ListPartitionReassignments', 0, { timeoutMs, topics: null });
    const assign = (label: string, name: string, replicas: number[] | null) =>
      d.ask(label, 'AlterPartitionReassignments', 1, {
        timeoutMs,
        topics: [{ name, partitions: [{ replicas }] }],
      });
    await assign('same broker', d.name, [1]);
    await assign('other broker', d.name, [2]);
    await assign('cancel', d.name, null);
    await assign('missing topic', 'missing', [1]);
    await d.ask('all', 'ElectLeaders', 2, { timeoutMs, topicPartitions: [] });
    await d.ask('listed', 'ElectLeaders', 2, {
      timeoutMs,
      topicPartitions: [{ topic: d.name, partitions: [0, 1] }],
    });
    await d.ask('missing folder', 'AlterReplicaLogDirs', 2, {
      dirs: [{ path: '/missing', topics: [{ name: d.name, partitions: [0] }] }],
    });
    await d.ask('unknown feature', 'UpdateFeatures', 2, {
      featureUpdates: [{ feature: 'colour', maxVersionLevel: 1 }],
    });
  },

  async internal(d) {
    for (const name of ['__consumer_offsets', '__transaction_state'])
      await d.ask(name, 'Produce', 11, producing(name, batchAt([1000])));
    await d.ask('missing', 'ShareGroupDescribe', 1, { groupIds: ['missing'] });
    await d.ask('missing', 'StreamsGroupDescribe', 0, { groupIds: ['missing'] });
  },
};

/** Requests that only strict mode answers as Kafka does. */
export const STRICT_PROBES: Record<string, Probe> = {
  async 'strict-size'(d) {
    await d.createTopic(1, { 'compression.type': 'uncompressed', 'max.message.bytes': '1000' });
    for (const length of [900, 1000]) {
      const plain = buildBatch([{ value: Buffer.alloc(length) }]);
      const batch = withPayload(plain, 'gzip', gzipSync(plain.subarray(BATCH_HEADER_BYTES)));
      await d.ask(`${length} bytes`, 'Produce', 11, producing(d.name, batch));
    }
  },

  async 'strict-regex'(d) {
    const patterns = [
      '(?!a).*',
      '(?=a).*',
      '(?<!a)b',
      '(a)\\1',
      '(?>a)',
      'a*+',
      '[(?=*+]\\(?=a\\++',
      '(?:a)+',
    ];
    for (const [index, subscribedTopicRegex] of patterns.entries()) {
      const request = subscribing(`${d.name}-${index}`, { subscribedTopicNames: [], subscribedTopicRegex });
      const { errorCode } = await d.call('ConsumerGroupHeartbeat', 1, request);
      d.note(subscribedTopicRegex, { errorCode });
    }
  },

  async 'strict-requests'(d) {
    await d.createTopic();
    for (const clientSoftwareName of ['a b', 'a_b', 'a-', '', 'a.b-c']) {
      const { errorCode } = await d.call('ApiVersions', 3, {
        clientSoftwareName,
        clientSoftwareVersion: '1',
      });
      d.note(`software '${clientSoftwareName}'`, { errorCode });
    }
    const partitions = [{ timestamp: -1 }, { timestamp: -1 }];
    const { topics } = await d.call('ListOffsets', 7, {
      replicaId: -1,
      topics: [{ name: d.name, partitions }],
    });
    d.note('partition twice', topics[0]?.partitions[0]);
  },
};
