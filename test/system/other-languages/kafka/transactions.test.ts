import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { javaTool } from '../../../support/protocol-helpers/kafka-java.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';

describe.skipIf(javaWithKafka() === undefined)("Kafka's transactional Java producer", () => {
  const kafka = { groupInitialRebalanceDelayMs: 0 };
  const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

  it('commits records and offsets, aborts, and is fenced', async () => {
    const address = `127.0.0.1:${server().address('kafka').port}`;
    const program = join(import.meta.dirname, 'java', 'Transactions.java');
    const { code, stdout, stderr } = await javaTool(program, [address]);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout.trim().split(/\r?\n/)).toEqual([
      'described Ongoing [ledger-0]',
      'open from 4',
      'the first producer is fenced',
      'read [committed, last]',
      'offset 7',
      'listed java CompleteCommit',
    ]);
  }, 120_000);
});
