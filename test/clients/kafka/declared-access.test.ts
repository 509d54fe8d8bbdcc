import { describe, expect, it } from 'vitest';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { logInWithPlain } from '../../support/protocol-helpers/kafka-logins.ts';
import { connected, kafkaOf, wireOf } from './kafka-server.ts';

const ORDERS = { principal: 'User:shop', resourceType: 'topic', resourceName: 'orders' };
const ENFORCING = {
  CONNECTORS_KAFKA_AUTHORIZER: 'true',
  CONNECTORS_KAFKA_USERS: 'admin=secret,shop=secret',
  CONNECTORS_KAFKA_SUPER_USERS: 'User:admin',
  CONNECTORS_KAFKA_TOPICS: '["orders", "orders-secret", "other"]',
};
const acls = (...list: object[]) => ({ CONNECTORS_KAFKA_ACLS: JSON.stringify(list) });
const quotas = (...list: object[]) => ({ CONNECTORS_KAFKA_QUOTAS: JSON.stringify(list) });

describe("Kafka's declared ACLs and quotas", () => {
  it('apply from the first request, and change with the next start', async () => {
    const store = { ...ENFORCING, STORE_PATH: folderWith({}) };
    const declared = acls(
      { ...ORDERS, patternType: 'prefixed', allow: ['Write', 'Describe'] },
      { ...ORDERS, resourceName: 'orders-secret', deny: ['All'] },
    );
    for (const producerByteRate of [100_000, 0]) {
      const { running } = await startDev({
        ...store,
        ...declared,
        ...quotas({ user: 'shop', producerByteRate }, { clientId: '<default>', consumerByteRate: 7 }),
      });
      const kafka = kafkaOf(running, { sasl: { mechanism: 'plain', username: 'shop', password: 'secret' } });
      const [admin, producer] = [await connected(kafka.admin()), await connected(kafka.producer())];
      expect(await admin.listTopics()).toEqual(['orders']);
      await producer.send({ topic: 'orders', messages: [{ value: 'a' }] });
      await expect(producer.send({ topic: 'orders-secret', messages: [{ value: 'a' }] })).rejects.toThrow(
        /authoriz/i,
      );
      const wire = await wireOf(running);
      await logInWithPlain(wire, 'admin', 'secret');
      const { entries } = await wire.call('DescribeClientQuotas', 1, { components: [] });
      expect(entries?.map(({ entity, values }) => [entity[0]?.entityName, values[0]?.value])).toEqual(
        [
          ['shop', producerByteRate],
          [null, 7],
        ].filter(([, rate]) => rate !== 0),
      );
      await Promise.all([admin.disconnect(), producer.disconnect(), wire.close()]);
      await running.stop();
    }
  });

  it.each([
    [acls({ ...ORDERS, allow: ['Read'] }), 'enforces no ACLs'],
    [quotas({ user: 'shop', producerByteRate: 1 }), 'has no administrator'],
    [{ ...ENFORCING, ...acls(ORDERS) }, 'needs an operation'],
    [
      { ...ENFORCING, ...acls({ ...ORDERS, host: 'db.local', deny: ['Read'], optional: true }) },
      'never match',
    ],
    [{ ...ENFORCING, ...quotas({ producerByteRate: 1 }) }, 'for a user, a client id, or both'],
    [{ ...ENFORCING, ...quotas({ user: 'shop' }) }, 'needs producerByteRate'],
  ])('stop the start if they could not take effect: %j', async (variables, reason) => {
    await expect(startDev(variables)).rejects.toThrow(reason);
  });

  it.each([
    [acls({ ...ORDERS, deny: ['All'], optional: true }), "Left out Kafka's optional ACLs"],
    [quotas({ user: 'shop', producerByteRate: 1, optional: true }), 'connectors.kafka.quotas have no effect'],
  ])('are reported once if they are optional and left out: %j', async (variables, text) => {
    const { logged } = await startDev(variables);
    expect(logged.filter((line) => line.includes(text))).toHaveLength(1);
  });

  it.each(['User:shop', 'User:*'])('for %s restrict a listed user in `dev` too', async (principal) => {
    const declared = acls({ ...ORDERS, principal, allow: ['Describe'] });
    const { running } = await startDev({ ...ENFORCING, CONNECTORS_KAFKA_SUPER_USERS: '', ...declared });
    const kafka = kafkaOf(running, { sasl: { mechanism: 'plain', username: 'shop', password: 'secret' } });
    expect(await (await connected(kafka.admin())).listTopics()).toEqual(['orders']);
  });
});
