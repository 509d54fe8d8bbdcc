import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../../support/broker/server.js';
import { javaTool } from '../../../support/clients/kafka-java.js';
import { temporaryFolder } from '../../../support/harness/folder.js';
import { javaWithKafka } from '../../../support/harness/foreign.js';

const SCRAM = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";
`;

it.skipIf(javaWithKafka() === undefined)(
  "serves Kafka's topic and configuration tools behind a SCRAM login",
  { timeout: 300_000 },
  async () => {
    const kafka = { users: [{ name: 'alice', password: 'secret' }] };
    const server = await startServer({ connectors: ['kafka'], config: { connectors: { kafka } } });
    const folder = temporaryFolder();
    onTestFinished(async () => {
      await server.stop();
      folder.remove();
    });
    const file = join(folder.path, 'client.properties');
    writeFileSync(file, SCRAM);
    const run = async (tool: string, args: string): Promise<string> => {
      const common = [
        '--bootstrap-server',
        `127.0.0.1:${server.address('kafka').port}`,
        '--command-config',
        file,
      ];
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
  },
);
