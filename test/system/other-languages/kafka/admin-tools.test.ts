import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../../support/broker/server.ts';
import { javaTool } from '../../../support/protocol-helpers/kafka-java.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';

const SCRAM = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";
`;

const OTHER_TOOLS = [
  ['AclCommand', '--add --allow-principal User:bob --producer --topic orders', /Adding ACLs/],
  ['AclCommand', '--list', /principal=User:bob, host=\*, operation=WRITE, permissionType=ALLOW/],
  [
    'ConfigCommand',
    '--alter --user bob --add-config SCRAM-SHA-512=[iterations=8192,password=b]',
    /Completed updating/,
  ],
  ['ConfigCommand', '--alter --user bob --add-config producer_byte_rate=5', /Completed updating/],
  [
    'ConfigCommand',
    '--describe --entity-type users',
    /'bob' are producer_byte_rate=5[^]*'bob' are SCRAM-SHA-512=iterations=8192/,
  ],
  ['ConfigCommand', '--describe --all --broker 1', /advertised\.listeners=SASL_PLAINTEXT:\/\/127\.0\.0\.1:/],
  ['reassign.ReassignPartitionsCommand', '--list', /No partition reassignments found/],
  ['MetadataQuorumCommand', 'describe --status', /UnsupportedVersionException/],
] as const;

it.skipIf(javaWithKafka() === undefined)(
  "serves Kafka's admin tools behind a SCRAM login",
  { timeout: 300_000 },
  async () => {
    const kafka = {
      authorizer: true,
      superUsers: 'User:alice',
      users: [{ name: 'alice', password: 'secret' }],
    };
    const server = await startServer({ connectors: ['kafka'], config: { connectors: { kafka } } });
    const folder = temporaryFolder();
    onTestFinished(async () => {
      await server.stop();
      folder.remove();
    });
    const file = join(folder.path, 'client.properties');
    writeFileSync(file, SCRAM);
    const address = `127.0.0.1:${server.address('kafka').port}`;
    const common = ['--bootstrap-server', address, '--command-config', file];
    const run = async (tool: string, args: string): Promise<string> => {
      const { code, stdout, stderr } = await javaTool(tool, [
        ...common,
        '--topic',
        'orders',
        ...args.split(' '),
      ]);
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const topics = 'org.apache.kafka.tools.TopicCommand';
    await run(topics, '--create --partitions 3 --replication-factor 3 --config retention.ms=60000');
    await run('org.apache.kafka.tools.ConfigCommand', '--alter --add-config cleanup.policy=[compact,delete]');
    expect(await run(topics, '--describe')).toMatch(
      /PartitionCount: 3.*cleanup.policy=compact,delete,retention.ms=60000[^]*Partition: 2/,
    );

    for (const [tool, args, expected] of OTHER_TOOLS) {
      const { stdout, stderr } = await javaTool(`org.apache.kafka.tools.${tool}`, [
        ...common,
        ...args.split(' '),
      ]);
      expect(stdout + stderr, `${tool} ${args}`).toMatch(expected);
    }
  },
);
