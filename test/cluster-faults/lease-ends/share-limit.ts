/* The delivery limit of a Kafka share group. The group and its topic have the same name. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect } from 'vitest';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import type { BrokerNode } from '../../support/deployments/deployment.ts';
import { until } from '../../support/harness/patience.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import type { Limit } from './limits.ts';

let members = 0;

async function wireTo(node: BrokerNode): Promise<KafkaWireClient> {
  const socket = connect({ host: node.host, port: node.port('kafka'), noDelay: true });
  await once(socket, 'connect');
  return new KafkaWireClient(socket);
}

export const SHARE_LIMIT: Limit = {
  name: 'Kafka share group',
  connector: 'kafka',
  deliveries: 2,
  leaseEndsWith: 'both',
  returns: true,
  // A response that comes a second after the fetch's wait has ended is unconfirmed, so its records may not count.
  pollMs: 60_000,
  async create(node, name, leaseMs) {
    const wire = await wireTo(node);
    await wire.call('CreateTopics', 7, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] });
    const settings = {
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': '2',
      'share.record.lock.duration.ms': String(leaseMs),
    };
    expect(await setGroup(wire, name, settings)).toBe('NONE');
    const client = await kafka.connect(node);
    await client.send(name, [{ body: 'job' }]).finally(() => client.close());
    await wire.close();
  },
  async open(node, name) {
    const wire = await wireTo(node);
    const member = new ShareMember(wire, `member-${++members}`, name);
    const isJoined = () =>
      member.join(name).then(
        () => true,
        () => false,
      );
    await until('the coordinator', isJoined);
    const release = async () => expect(await member.ack(0, 0, 'release')).toBe('NONE');
    return {
      take: async (maxWaitMs) => (await member.fetch({ maxWaitMs })).startsWith('0-0'),
      fail: release,
      release,
      close: () => member.leave().finally(() => wire.close()),
      cut: () => void wire.close(),
    };
  },
  async stateOf(node, name) {
    const wire = await wireTo(node);
    const request = { groups: [{ groupId: name, topics: [{ topicName: name, partitions: [0] }] }] };
    const { groups } = await wire.call('DescribeShareGroupOffsets', 1, request).finally(() => wire.close());
    return groups[0]!.topics[0]?.partitions[0]?.startOffset === 1 ? 'gone' : 'unknown';
  },
};
