import { expect } from 'vitest';
import { errorName } from '../../../src/connectors/kafka/wire/errors.ts';
import {
  logInWithPlain,
  logInWithScram,
  scramCredential,
} from '../../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ADMIN } from '../http.ts';

const USER = { name: 'till', password: 'the-password-of-the-till' };
const TOPICS = ['till-sales', 'till-secrets'];
const ENTITY = [{ entityType: 'user', entityName: USER.name }];
const QUOTA = { key: 'producer_byte_rate', value: 1_000_000 };
const READ = { resourceType: 2, principal: `User:${USER.name}`, host: '*', operation: 3 };
const DESCRIBE = 8;
const ACLS = [
  { ...READ, resourceName: 'till-', resourcePatternType: 4, permissionType: 3 },
  { ...READ, operation: DESCRIBE, resourceName: 'till-secrets', resourcePatternType: 3, permissionType: 2 },
];

async function withWire(portOf: PortOf, use: (wire: KafkaWireClient) => Promise<void>): Promise<void> {
  const wire = await KafkaWireClient.connect(portOf('kafka'));
  await use(wire).finally(() => wire.close());
}

/** A SCRAM user, an ACL that allows, one that denies, and a quota, all made through Kafka's protocol (store format 16). */
export class StoredAccessSample implements Carried {
  readonly name = "Kafka's users, ACLs and quotas";

  fill(portOf: PortOf): Promise<void> {
    return withWire(portOf, async (wire) => {
      await logInWithPlain(wire, ADMIN.name, ADMIN.password);
      const topics = TOPICS.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
      await wire.call('CreateTopics', 7, { topics });
      const upsertions = [scramCredential(USER.name, USER.password)];
      const results = [
        ...(await wire.call('AlterUserScramCredentials', 0, { upsertions })).results,
        ...(await wire.call('CreateAcls', 3, { creations: ACLS })).results,
        ...(await wire.call('AlterClientQuotas', 1, { entries: [{ entity: ENTITY, ops: [QUOTA] }] })).entries,
      ];
      expect(results.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, 0]);
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return withWire(portOf, async (wire) => {
      expect(await logInWithScram(wire, USER.name, USER.password)).toMatchObject({ errorCode: 0 });
      const { topics } = await wire.call('Metadata', 9, { topics: TOPICS.map((name) => ({ name })) });
      expect(topics.map(({ errorCode }) => errorName(errorCode))).toEqual([
        'NONE',
        'TOPIC_AUTHORIZATION_FAILED',
      ]);
    });
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await this.takeSome(portOf);
    await withWire(portOf, async (wire) => {
      await logInWithPlain(wire, ADMIN.name, ADMIN.password);
      const { entries } = await wire.call('DescribeClientQuotas', 1, { components: [] });
      expect(entries).toMatchObject([{ entity: ENTITY, values: [QUOTA] }]);
    });
  }
}
