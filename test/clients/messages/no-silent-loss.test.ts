import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const server = useServer({ alone: true, config: { store: { engine: 'memory' } } });
const polymq = (line: string, input?: string | Buffer) => runCli(server(), line.split(' '), input);
const create = (kind: string, definition: Record<string, unknown>) =>
  new AdminApi(server()).create(kind, definition);
const ready = (name: string) => server().broker.queueStats(channelName(name))?.ready;
const [OLD = '', ...NEW] = ['o', 'a', 'b', 'c', 'd', 'e'].map((letter) => letter.repeat(1000));
const FIVE = `${NEW.join('\n')}\n`;

describe.each(['move FROM TO', 'redrive FROM --all --to TO'])(
  '%s, to a queue that drops its oldest messages',
  (line) => {
    it.each([{ 'x-max-length': 2 }, { 'x-max-length-bytes': 2500 }])(
      'leaves what does not fit under %j',
      async (limit) => {
        const name = `${line.split(' ')[0]}-${Object.keys(limit)[0]}`;
        const [from, to] = [`${name}-parked`, `amqp.default.${name}`];
        await create('amqp-queue', { name, arguments: limit });
        await polymq(`send ${to} ${OLD}`);
        await polymq(`send ${from} --lines`, FIVE);
        const { code, out, error } = await polymq(line.replace('FROM', from).replace('TO', to));
        expect(code).toBe(1);
        expect(out + error).toContain('would drop its oldest');
        expect([ready(from), ready(to)]).toEqual([4, 2]);
        expect((await polymq(`receive ${to} -n 5`)).out).toBe(`${OLD}\n${NEW[0]}\n`);
      },
    );
  },
);

describe('a message that would reach no queue', () => {
  it('is not moved to an SNS topic', async () => {
    await create('sns-topic', { name: 'picky' });
    await create('sqs-queue', { name: 'picked' });
    const attributes = { FilterPolicy: '{"colour":["red"]}' };
    await create('sns-subscription', { topic: 'picky', queue: 'picked', attributes });
    await polymq('send colours first --tag colour=red');
    await polymq('send colours second --tag colour=blue');
    const { code, error } = await polymq('move colours sns.picky');
    expect(code).toBe(1);
    expect(error).toContain("still in 'colours'");
    expect([ready('colours'), ready('sqs.picked')]).toEqual([1, 1]);
  });

  it('is sent to an exchange or a topic with a warning', async () => {
    await create('amqp-exchange', { name: 'unbound', type: 'direct' });
    await create('sns-topic', { name: 'unheard' });
    for (const line of ['send unbound hi --to exchange', 'send sns.unheard hi'])
      expect((await polymq(line)).error).toContain('reached no queue');
  });

  it.each(['sqs', 'sns'])('is sent as a duplicate with a warning: %s', async (service) => {
    const name = `${service}-once.fifo`;
    const deduplicates = { ContentBasedDeduplication: 'true' };
    await create('sqs-queue', { name, attributes: { FifoQueue: 'true', ...deduplicates } });
    await create('sns-topic', { name, attributes: { FifoTopic: 'true', ...deduplicates } });
    await create('sns-subscription', { topic: name, queue: name });
    expect((await polymq(`send ${service}.${name} --lines --group g`, 'a\nb\n')).error).toBe('');
    expect((await polymq(`send ${service}.${name} --lines --group g`, 'c\nc\n')).error).toContain(
      'duplicate',
    );
    expect(ready(`sqs.${name}`)).toBe(3);
  });
});

describe('send', () => {
  it('restores saved messages to a native queue that does not exist', async () => {
    await polymq('send saved --lines', FIVE);
    const { out } = await polymq('search saved --json');
    expect(await polymq('send restored --jsonl', out)).toMatchObject({ code: 0 });
    expect((await polymq('receive restored -n 9')).out).toBe(FIVE);
  });

  it('refuses lines that are not UTF-8, and sends nothing of such a file', async () => {
    const lines = Buffer.from(`${'fine\n'.repeat(2000)}caf\xe9`, 'latin1');
    const file = join(folderWith({ 'lines.txt': lines }), 'lines.txt');
    expect(await polymq(`send latin --lines --file ${file}`)).toMatchObject({
      code: 1,
      error: expect.stringContaining(`${file}:2001: the file is not UTF-8 text`),
    });
    expect((await polymq('send latin --lines', lines.subarray(-9))).error).toContain('standard input:2: ');
    expect((await polymq('send latin --lines', 'café\n')).error).toBe('');
    expect((await polymq('receive latin -n 9')).out).toBe('café\n');
  });

  it('says how many lines of standard input it has sent before it stopped', async () => {
    const lines = Buffer.from(`${'fine\n'.repeat(2500)}caf\xe9`, 'latin1');
    expect((await polymq('send stopped --lines', lines)).error).toMatch(
      /Stopped after 2,?000 messages:.*:2501: /s,
    );
    expect(ready('stopped')).toBe(2000);
  });
});

it("import lists a function's events that are neither SQS nor SNS", async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'template.json');
  const Events = { Upload: { Type: 'S3', Properties: { Bucket: 'uploads' } } };
  const Resources = {
    Q: { Type: 'AWS::SQS::Queue' },
    F: { Type: 'AWS::Serverless::Function', Properties: { Events } },
  };
  writeFileSync(file, JSON.stringify({ Resources }));
  expect((await runCli(server(), ['import', file])).error).toContain('F.Events.Upload');
});
