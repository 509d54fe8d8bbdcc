import { describe, expect, it } from 'vitest';
import { wantedSubjects } from '../../../src/connectors/kafka/declared/subject-kind.ts';
import { urlOf } from '../../support/broker/server.ts';
import { logInWithPlain } from '../../support/protocol-helpers/kafka-logins.ts';
import { connected, kafkaOf, wireOf } from '../kafka/kafka-server.ts';
import { record, registryAt } from '../kafka/schema-registry/registry-client.ts';
import { ROOT, settle, startSite, TEAM, withTeam } from './edits.ts';
import { useSite } from './rig.ts';

const kafka = (lists: object) => ({ connectors: { kafka: lists } });
const TOPIC = 2;
const GROUP = 32;

describe('declared Kafka topics and groups', () => {
  it.each([
    ['topics', TOPIC, 'retention.ms', 'max.message.bytes'],
    ['groups', GROUP, 'share.record.lock.duration.ms', 'share.session.timeout.ms'],
  ])('return the settings of %s that leave to their defaults', async (list, resourceType, first, second) => {
    const site = await startSite();
    const wire = await wireOf(site.running());
    const values = async () => {
      const resources = [{ resourceType, resourceName: 'a', configurationKeys: [first, second] }];
      const { results } = await wire.call('DescribeConfigs', 4, { resources });
      return results[0]!.configs.filter(({ value }) => value === '54321').map(({ name }) => name);
    };
    for (const names of [[first, second], [second], [], [first]]) {
      const configs = Object.fromEntries(names.map((name) => [name, 54_321]));
      await settle(site, kafka({ [list]: [{ name: 'a', configs }] }));
      expect((await values()).sort()).toEqual(names.toSorted());
    }
    await settle(site, {}, '--prune');
    expect(await values()).toEqual([]);
  });

  it("keep a client's partitions, and need a replacement only if the file lowers its number", async () => {
    const site = await startSite();
    const file = (partitions: number) => kafka({ topics: [{ name: 'orders', partitions }] });
    const admin = await connected(kafkaOf(site.running()).admin());
    const count = async () =>
      (await admin.fetchTopicMetadata({ topics: ['orders'] })).topics[0]!.partitions.length;
    await settle(site, file(2));
    await settle(site, file(3));
    expect(await count()).toBe(3);
    await admin.createPartitions({ topicPartitions: [{ topic: 'orders', count: 8 }] });
    await settle(site, file(3));
    await settle(site, file(4));
    expect([await count(), await site.problems()]).toEqual([8, []]);
    expect(await site.apply('shop.yaml', file(2))).toMatchObject({
      code: 5,
      out: expect.stringContaining('partitions can be'),
    });
    await settle(site, file(2), '--prune');
    expect(await count()).toBe(2);
  });
});

describe('declared ACLs and quotas', () => {
  const pay = { principal: 'User:team', resourceType: 'topic', resourceName: 'pay' };

  it('end when they leave the file, and need an administrator', async () => {
    const site = await startSite(withTeam('kafka.own*', 'kafka.~group.own'));
    const sasl = { mechanism: 'plain', username: 'team', password: 'the-password' } as const;
    const producer = await connected(kafkaOf(site.running(), { sasl, retry: { retries: 0 } }).producer());
    const wire = await wireOf(site.running());
    await logInWithPlain(wire, 'root', 'the-password');
    const rates = async () =>
      (await wire.call('DescribeClientQuotas', 1, { components: [] })).entries?.flatMap(({ values }) =>
        values.map(({ key }) => key),
      );
    const [producerByteRate, consumerByteRate] = [1e9, 1e9];
    for (const [acls, quotas, writes, keys] of [
      [
        [{ ...pay, allow: ['Write', 'Describe'] }],
        [
          { user: 'team', producerByteRate },
          { user: 'team', consumerByteRate },
        ],
        true,
        2,
      ],
      [[{ ...pay, allow: ['Write'], deny: ['Write'] }], [{ user: 'team', consumerByteRate }], false, 1],
      [[{ ...pay, allow: ['Write'] }], [{ user: 'team', consumerByteRate: 0 }], true, 0],
      [[{ ...pay, allow: ['Describe'] }], [{ clientId: 'a', consumerByteRate }], false, 1],
      [[], [], false, 0],
    ] as const) {
      await settle(site, kafka({ topics: ['pay'], acls, quotas }), ...ROOT);
      const sent = producer.send({ topic: 'pay', messages: [{ value: 'a' }] });
      expect(
        await sent.then(
          () => true,
          () => false,
        ),
      ).toBe(writes);
      expect(await rates()).toHaveLength(keys);
    }
    const group = (topic: string) => ({
      groups: [{ name: 'own', configs: { 'errors.deadletterqueue.topic.name': topic } }],
    });
    for (const [lists, code] of [
      [{ acls: [{ ...pay, allow: ['Read'] }] }, 1],
      [{ quotas: [{ user: 'team', producerByteRate }] }, 1],
      [{ subjects: [{ name: 'pay-value', schema: '"string"' }] }, 1],
      [group('pay'), 1],
      [{ ...group('own'), topics: ['own'], subjects: [{ name: 'own-value', schema: '"string"' }] }, 0],
    ] as const)
      expect(await site.apply('team.yaml', kafka(lists), ...TEAM)).toMatchObject({
        code,
        error: expect.stringMatching(code === 0 ? /^$/ : /denied/i),
      });
  });
});

describe('declared subjects', () => {
  it("follow their files, ignore clients' versions, and stay until they are pruned", async () => {
    const site = await startSite({ CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0' });
    const { ok, register } = registryAt(() => urlOf(site.running(), 'schema-registry'));
    const fields = (...names: string[]) =>
      record('Order', Object.fromEntries(names.map((name) => [name, { type: 'int', default: 0 }])));
    const file = site.write('order.avsc', fields('a'));
    await settle(site, kafka({ subjects: [{ name: 'orders', file, compatibility: 'FULL' }] }));
    site.write('order.avsc', fields('a', 'b'));
    await settle(site, kafka({ subjects: [{ name: 'orders', file }] }));
    const { id } = await register('orders', fields('a', 'b', 'c'));
    expect([await ok('GET /subjects/orders/versions'), await site.problems()]).toEqual([[1, 2, 3], []]);
    expect(await ok('GET /config/orders?defaultToGlobal=true')).toMatchObject({
      compatibilityLevel: 'BACKWARD',
    });
    await site.apply('shop.yaml', {});
    expect(await site.problems()).toEqual(['no-longer-declared orders']);
    await settle(site, {}, '--prune');
    expect(await ok('GET /subjects')).toEqual([]);
    expect(await ok(`GET /schemas/ids/${id}`)).toHaveProperty('schema');
  });

  it("get a new version when the broker's own schema file changes", async () => {
    const site = useSite();
    const subjects = [{ name: 'id', file: site.write('id.avsc', '"int"') }];
    const running = await site.start([site.write('shop.yaml', kafka({ subjects, schemaRegistryPort: 0 }))]);
    site.write('id.avsc', '"long"');
    running.reload();
    const { ok } = registryAt(() => urlOf(running, 'schema-registry'));
    await expect.poll(() => ok('GET /subjects/id/versions')).toEqual([1, 2]);
  });

  it('are never read from a file by the broker', () => {
    expect(() => wantedSubjects([{ name: 'a', file: 'a.avsc' }])).toThrow('reads no file');
  });
});
