import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, mavenClassPath, mavenPackage } from '../harness/install.ts';
import { workFolder } from '../harness/paths.ts';
import { freePort, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { allowPrefix } from '../kafka/light-client.ts';
import { certificateFiles } from './certificate.ts';
import { launch, type Contender, type Launch, type User } from './server.ts';

const VERSION = '4.4.0';
const START_SECONDS_MAX = 300;
const ARTIFACTS = [
  `org.apache.kafka:kafka_2.13:${VERSION}`,
  `org.apache.kafka:kafka-tools:${VERSION}`,
  // Kafka's own choice, SLF4J 1.7, would not find this logger.
  'org.slf4j:slf4j-api:2.0.20',
  'org.slf4j:slf4j-simple:2.0.20',
] as const;

export const PLAIN_LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule';

/** The heap and the collector that Kafka's start script chooses. */
const BROKER_FLAGS = [
  '-Xms1g',
  '-Xmx1g',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
  '-XX:+ExplicitGCInvokesConcurrent',
];

/** One process that is broker and controller. */
export const kafka: Contender = {
  name: 'kafka',
  // Its CPU time for a record falls to a third while the JVM compiles.
  warmUpSeconds: 60,
  absent: () => ensureInstalled(mavenPackage(...ARTIFACTS)),
  start: async () => launch(await kafkaLaunch(await freePort())),
};

/** The same with a port for TLS and SASL PLAIN. Its one user has rights to the topics and groups that begin with `prefix`. */
export function securedKafka(user: User, prefix: string): Contender {
  const start: Contender['start'] = async () => {
    const port = await freePort();
    const tlsPort = await freePort();
    const usual = await kafkaLaunch(port, { port: tlsPort, user });
    return launch({
      ...usual,
      ready: async (child) => {
        await usual.ready(child);
        await allowPrefix(port, user.name, prefix);
        return { 'kafka-tls': tlsPort };
      },
    });
  };
  return { ...kafka, start };
}

interface SecuredPort {
  readonly port: number;
  readonly user: User;
}

/** The plain ports remain for the broker's own requests, whose user is anonymous. */
function securitySettings({ name, password }: User, folder: string): string[] {
  const { key, certificate } = certificateFiles();
  const keystore = join(folder, 'keystore.pem');
  writeFileSync(keystore, [key, certificate].map((file) => readFileSync(file, 'utf8')).join('\n'));
  return [
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${keystore}`,
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.sasl_ssl.plain.sasl.jaas.config=${PLAIN_LOGIN} required user_${name}="${password}";`,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
  ];
}

/** The flags of `java` for Kafka's jars, which are downloaded on first use. Throws if that fails. */
export function kafkaFlags(): string[] {
  recordVersion('Kafka', VERSION);
  return ['-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', mavenClassPath(...ARTIFACTS)];
}

/** Formats a new data folder, and returns how to start Kafka on it. */
export async function kafkaLaunch(port: number, secured?: SecuredPort): Promise<Launch> {
  const controller = `127.0.0.1:${String(await freePort())}`;
  const listeners = [
    `PLAINTEXT://127.0.0.1:${String(port)}`,
    `CONTROLLER://${controller}`,
    ...(secured ? [`SASL_SSL://127.0.0.1:${String(secured.port)}`] : []),
  ].join();
  const cwd = workFolder('kafka');
  const file = join(cwd, 'server.properties');
  const lines = [
    'process.roles=broker,controller',
    'node.id=1',
    `controller.quorum.voters=1@${controller}`,
    'controller.listener.names=CONTROLLER',
    `listeners=${listeners}`,
    `advertised.listeners=${listeners}`,
    `log.dirs=${join(cwd, 'data')}`,
    'offsets.topic.replication.factor=1',
    // By default, the files of a deleted topic would be removed a minute later, during another server's turn.
    'log.segment.delete.delay.ms=0',
    // With their defaults, these two would add seconds to Kafka's first group.
    'offsets.topic.num.partitions=1',
    'group.initial.rebalance.delay.ms=0',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'share.coordinator.state.topic.num.partitions=1',
    // With their defaults, most members of a share group would wait five seconds for their assignment.
    'group.share.assignment.interval.ms=0',
    'group.share.assignor.offload.enable=false',
    ...(secured ? securitySettings(secured.user, cwd) : []),
  ];
  writeFileSync(file, lines.join('\n'));
  const format = ['format', `--cluster-id=${randomBytes(16).toString('base64url')}`, '--config', file];
  const formatted = spawnSync(
    'java',
    ['-XX:TieredStopAtLevel=1', ...kafkaFlags(), 'kafka.tools.StorageTool', ...format],
    { encoding: 'utf8' },
  );
  if (formatted.status !== 0) {
    rmSync(cwd, { recursive: true, force: true });
    throw new Error(`cannot format Kafka's storage: ${formatted.error?.message ?? formatted.stderr}`);
  }
  const startLog = '-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info';
  return {
    name: 'kafka',
    command: 'java',
    args: [...BROKER_FLAGS, startLog, ...kafkaFlags(), 'kafka.Kafka', file],
    core: SERVER_CORE,
    cwd,
    ready: (child) => child.says(/Kafka Server started/, START_SECONDS_MAX).then(() => ({ kafka: port })),
  };
}
