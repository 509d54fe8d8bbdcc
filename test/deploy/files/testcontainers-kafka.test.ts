// Repeats what the Kafka modules of Testcontainers for Python 4.15 and Go 0.40 do in a container, below a folder that stands for `/`.
import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderWith, spawnDev } from '../../support/broker/dev.ts';
import { programArguments } from '../../support/broker/process.ts';
import { kafkaRoundTrip } from '../../support/protocol-helpers/kafka-round-trip.ts';
import { freePort } from '../../support/harness/free-port.ts';

const project = join(import.meta.dirname, '../../..');

const SCRIPTS = '/etc/confluent/docker';
const ADVERTISE = 'export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093,BROKER://127.0.0.1:9092';
const ZOOKEEPER = {
  KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
  KAFKA_BROKER_ID: '1',
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1',
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '10000000',
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
};
const KRAFT = {
  ...ZOOKEEPER,
  KAFKA_LISTENERS: `${ZOOKEEPER.KAFKA_LISTENERS},CONTROLLER://0.0.0.0:9094`,
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: `${ZOOKEEPER.KAFKA_LISTENER_SECURITY_PROTOCOL_MAP},CONTROLLER:PLAINTEXT`,
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9094',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  CLUSTER_ID: 'MkU3OEVBNTcwNTJENDM2Qk',
};
const formatStorage = (id: string): string[] => [
  `sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' ${SCRIPTS}/configure`,
  `echo 'kafka-storage format --ignore-formatted -t ${id} -c /etc/kafka/kafka.properties' >> ${SCRIPTS}/configure`,
];

const MODULES = [
  {
    name: 'Python',
    shell: 'sh',
    variables: ZOOKEEPER,
    steps: [
      'zookeeper-server-start zookeeper.properties &',
      "export KAFKA_ZOOKEEPER_CONNECT='localhost:2181'",
      ADVERTISE,
      `. ${SCRIPTS}/bash-config`,
    ],
    awaited: '[KafkaServer id=1] started',
  },
  {
    name: 'Python with KRaft',
    shell: 'sh',
    variables: KRAFT,
    steps: [...formatStorage(KRAFT.CLUSTER_ID), ADVERTISE, `. ${SCRIPTS}/bash-config`],
    awaited: 'Kafka Server started',
  },
  {
    name: 'Go',
    shell: 'bash',
    variables: {
      ...KRAFT,
      KAFKA_REST_BOOTSTRAP_SERVERS: KRAFT.KAFKA_LISTENERS,
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1',
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
    },
    steps: [
      `source ${SCRIPTS}/bash-config`,
      ADVERTISE,
      ...formatStorage('"$(kafka-storage random-uuid)"'),
      `echo '' > ${SCRIPTS}/ensure`,
    ],
    awaited: 'Transitioning from RECOVERY to RUNNING',
  },
];

describe.skipIf(process.platform !== 'linux')("Testcontainers' Kafka module", () => {
  it.each(MODULES)('for $name starts the dev image', async ({ shell, variables, steps, awaited }) => {
    const root = folderWith({});
    execFileSync(join(project, 'deploy/dev/kafka/link.sh'), [root]);
    symlinkSync(project, join(root, 'opt/polymq'));
    const polymq = [process.execPath, ...programArguments()].map((word) => `'${word}'`).join(' ');
    writeFileSync(join(root, 'usr/bin/polymq'), `#!/bin/sh\nexec ${polymq} "$@"\n`, { mode: 0o755 });
    const published = await freePort();
    const internal = await freePort();
    const local = (text: string): string =>
      text
        .replace(/:909[23]/g, (port) => `:${port === ':9093' ? published : internal}`)
        .replaceAll(SCRIPTS, root + SCRIPTS);
    const environment = {
      ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, local(value)])),
      CONNECTORS_KAFKA_PORT: '',
      PATH: [join(root, 'usr/bin'), join(project, 'deploy/dev/image'), process.env['PATH']].join(':'),
    };
    // The modules have neither `-e`, which shows a failed step, nor `exec`, which lets the test end the broker.
    const script = local([...steps, `${SCRIPTS}/configure`, `exec ${SCRIPTS}/launch`].join('\n'));
    const dev = await spawnDev(environment, ['docker-entrypoint.sh', shell, '-ec', script], awaited);
    expect(await kafkaRoundTrip(`127.0.0.1:${published}`, 'hello')).toBe('hello');
    expect(dev.output()).not.toMatch(/not found|ERROR/);
  });
});
