import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { autoCreate, batchOf, produce, wireOf } from '../../../clients/kafka/kafka-server.ts';
import { useServer } from '../../../support/broker/server.ts';
import { javaTool } from '../../../support/protocol-helpers/kafka-java.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { javaWithKafka } from '../../../support/harness/foreign.ts';

describe.skipIf(javaWithKafka() === undefined)("Kafka's console tools", () => {
  const kafka = { groupInitialRebalanceDelayMs: 0 };
  const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

  async function run(tool: string, args: readonly string[], input = ''): Promise<string> {
    const bootstrap = ['--bootstrap-server', `127.0.0.1:${server().address('kafka').port}`];
    const { code, stdout, stderr } = await javaTool(
      `org.apache.kafka.tools.${tool}`,
      [...bootstrap, ...args],
      {
        input,
      },
    );
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  it('produce, delete records, show offsets and consume', { timeout: 300_000 }, async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const file = join(folder.path, 'offsets.json');
    writeFileSync(
      file,
      JSON.stringify({ version: 1, partitions: [{ topic: 'lines', partition: 0, offset: 1 }] }),
    );
    const topic = ['--topic', 'lines'];

    await run(
      'ConsoleProducer',
      [...topic, '--reader-property', 'parse.key=true'],
      'a\tone\nb\ttwo\nc\tthree\n',
    );
    expect(await run('DeleteRecordsCommand', ['--offset-json-file', file])).toMatch(
      /lines-0\s+low_watermark: 1/,
    );
    expect(await run('GetOffsetShell', topic)).toBe('lines:0:3\n');
    const options = '--from-beginning --max-messages 2 --formatter-property print.key=true'.split(' ');
    expect(await run('consumer.ConsoleConsumer', [...topic, ...options])).toContain('b\ttwo\nc\tthree\n');
  });

  it('reset, consume in, describe and delete a share group', { timeout: 300_000 }, async () => {
    const wire = await wireOf(server());
    await autoCreate(wire, 'jobs');
    await produce(wire, 'jobs', batchOf(['one', 'two']));
    const groups = (args: string) =>
      run('consumer.group.ShareGroupCommand', `--group workers ${args}`.split(' '));

    expect(await groups('--reset-offsets --topic jobs --to-earliest --execute')).toMatch(
      /workers +jobs +0 +0/,
    );
    const options = '--group workers --topic jobs --max-messages 2'.split(' ');
    expect(await run('consumer.ConsoleShareConsumer', options)).toContain('one\ntwo\n');
    await produce(wire, 'jobs', batchOf(['three']));
    expect(await groups('--describe')).toMatch(/workers +jobs +0 +2 +1/);
    expect(await groups('--delete')).toContain('was successful');
  });
});
