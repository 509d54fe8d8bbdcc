import { QUIET } from '../../clients/kafka/reference-kafka.ts';
import { JVM_FLAGS, startRealKafka } from '../../support/protocol-helpers/kafka-java.ts';
import { javaWithKafka } from '../../support/harness/foreign.ts';
import type { Difference, Server, Suite } from '../suite.ts';
import { generate, simpler, type Step } from './generate.ts';
import { AclSession, PASSWORD } from './session.ts';

const AUTHORIZER = {
  CONNECTORS_KAFKA_AUTHORIZER: 'true',
  CONNECTORS_KAFKA_SUPER_USERS: 'User:admin',
  CONNECTORS_KAFKA_USERS: `admin=${PASSWORD}`,
};
const SETUPS = {
  authorizer: AUTHORIZER,
  everyone: {
    ...AUTHORIZER,
    CONNECTORS_KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: 'true',
  },
  secured: {
    AUTHENTICATION_ENABLE: 'true',
    AUTHENTICATION_USERS: JSON.stringify([{ name: 'admin', admin: true, password: PASSWORD }]),
  },
};
const setup = (process.env['POLYMQ_TEST_ACLS'] ?? 'authorizer') as keyof typeof SETUPS;
if (!(setup in SETUPS)) throw new Error(`POLYMQ_TEST_ACLS must be one of ${Object.keys(SETUPS).join(', ')}`);

const SHARED_RATE: Difference<Step> = {
  name: 'rate-for-all-protocols',
  reason: "A user's rate also limits other protocols, over which an ACL gives no power.",
  documented: 'needs an administrator of the whole broker',
  explains({ steps, reference, polymq }) {
    const step = steps.at(-1)!;
    if (step.do !== 'alter-quotas' || step.as === 'admin') return false;
    const { entity, ops } = step.request.entries[0]!;
    return (
      entity.every(({ entityType }) => entityType === 'user') &&
      ops.some(({ key }) => key === 'producer_byte_rate') &&
      reference['response']?.[0]?.replace('errorCode 0', 'errorCode 31') === polymq['response']?.[0]
    );
  },
};

async function startReference(): Promise<Server> {
  const modules = 'org.apache.kafka.common.security';
  const kafka = await startRealKafka(
    {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      // The broker reaches its controller without a login.
      'super.users': 'User:admin;User:ANONYMOUS',
      'allow.everyone.if.no.acl.found': String(setup === 'everyone'),
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'listener.name.plaintext.plain.sasl.jaas.config': `${modules}.plain.PlainLoginModule required username="admin" password="${PASSWORD}" user_admin="${PASSWORD}";`,
      'listener.name.plaintext.scram-sha-256.sasl.jaas.config': `${modules}.scram.ScramLoginModule required;`,
      'connection.failed.authentication.delay.ms': 0,
      'controller.quorum.append.linger.ms': 0,
      'share.coordinator.state.topic.replication.factor': 1,
      'share.coordinator.state.topic.min.isr': 1,
      'share.coordinator.state.topic.num.partitions': 1,
      'log.retention.ms': -1,
      'log.index.size.max.bytes': 65_536,
      'log.segment.delete.delay.ms': 1_000,
    },
    { jvmFlags: [...JVM_FLAGS, ...QUIET] },
  );
  return { endpoints: [{ port: () => kafka.port }], stop: () => kafka.stop() };
}

export const suite: Suite<Step> = {
  referenceName: 'Kafka',
  missing:
    javaWithKafka() === undefined ? "Java or Kafka's jars are missing. Run `npm run test:setup`." : undefined,
  page: 'docs/reference/kafka-acls.md',
  environment: { ...SETUPS[setup], STRICT_POINTS: 'kafka-auto-creation' },
  differences: setup === 'secured' ? [SHARED_RATE] : [],
  clusterDifferences: [],
  // Its scripts set logins and quotas themselves, and read no messages.
  variations: ['pauses'],
  startReference,
  generate,
  simpler,
  open: (server, { name }) => new AclSession(server, name).open(),
};
