import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { javaTool } from '../../../support/protocol-helpers/kafka-java.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';

describe.skipIf(javaWithKafka() === undefined)("Kafka's Java consumer and group command", () => {
  const kafka = { groupInitialRebalanceDelayMs: 0, groupConsumerHeartbeatIntervalMs: 100 };
  const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

  it('share, commit, describe, reset and delete with both group protocols', async () => {
    const address = `127.0.0.1:${server().address('kafka').port}`;
    const { code, stdout, stderr } = await javaTool(join(import.meta.dirname, 'java', 'Groups.java'), [
      address,
    ]);
    expect(code, stdout + stderr).toBe(0);
    const printed = stdout.replace(/ +/g, ' ');
    for (const [protocol, assignor] of Object.entries({
      classic: 'cooperative-sticky',
      consumer: 'uniform',
    })) {
      expect(printed).toContain(`${protocol} read [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]`);
      expect(printed).toContain(`${assignor} Stable 2`);
      expect(printed).toMatch(
        new RegExp(`/127.0.0.1 consumer-${protocol}-\\d+ 2 .*topic-${protocol}:\\d,\\d`),
      );
      expect(printed).toContain(`${protocol} topic-${protocol} 0 3 3 0`);
      expect(printed).toContain(`${protocol} reset [1, 1, 1, 1]`);
      expect(printed).toMatch(new RegExp(`${protocol} ${protocol} Empty`, 'i'));
    }
    expect(printed).toContain('topic-classic 0 Successful');
    expect(printed).toContain('left 0');
  }, 120_000);
});
