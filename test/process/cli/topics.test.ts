import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodies } from '../../clients/aws/aws-server.ts';
import { useSecuredServer } from '../../clients/security/secured-server.ts';
import { runCli, type CliResult } from '../../support/broker/cli.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { startServer, urlOf, useServer } from '../../support/broker/server.ts';

const RAW = { RawMessageDelivery: 'true' };

describe('the command line with topics and other resources of the connectors', () => {
  const server = useServer();
  let sdk: SdkClients;
  beforeAll(() => {
    sdk = new SdkClients(server());
  });
  afterAll(() => sdk.close());

  const polymq = (line: string, input?: string | Buffer): Promise<CliResult> =>
    runCli(server(), line.split(' '), input);
  const queueStats = (name: string) => server().broker.queueStats(channelName(name));
  /** Creates a queue as a send of the native API does, without regard to topics. */
  const stray = (name: string, body: string) =>
    server().broker.send([{ channel: channelName(name), body: Buffer.from(body) }], {
      form: 'send',
      createMissing: true,
    });
  async function declareAmqp(name: string, options: object): Promise<void> {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    await (await connection.createChannel()).assertQueue(name, options);
    await connection.close();
  }

  describe('send', () => {
    it('publishes to a Pub/Sub topic, with filter, attributes and ordering key, and creates no queue', async () => {
      await sdk.pubSubTopic('orders', { filter: 'attributes.kind = "new"', enableMessageOrdering: true });
      expect(await polymq('send gcp.orders hi --tag kind=new --group customer-1')).toEqual({
        code: 0,
        out: '1 message published to Pub/Sub topic orders\n',
        error: '',
      });
      await polymq('send gcp.orders filtered --tag kind=old');
      expect(await sdk.pull('orders')).toEqual([
        { data: 'hi', attributes: { kind: 'new' }, orderingKey: 'customer-1' },
      ]);
      expect(queueStats('gcp.orders')).toBeUndefined();
    });

    it("enforces a Pub/Sub topic's schema, and stops at the first invalid line", async () => {
      const fields = [{ name: 'n', type: 'int' }];
      const definition = JSON.stringify({ type: 'record', name: 'Count', fields });
      const schema = await (await sdk.gcp.pubsub.createSchema('count', 'AVRO', definition)).getName();
      await sdk.gcp.pubsub.createTopic({ name: 'counts', schemaSettings: { schema, encoding: 'JSON' } });
      await sdk.gcp.pubsub.createSubscription('counts', 'counts-inbox');
      const sent = await polymq('send gcp.counts --lines', '{"n":1}\nwrong\n{"n":3}\n');
      expect(sent).toMatchObject({ code: 1, error: expect.stringMatching(/2 of 3 messages[^]*schema/) });
      expect(await sdk.pull('counts')).toMatchObject([{ data: '{"n":1}' }]);
    });

    it('publishes to an SNS topic, with filter policy and envelope, and creates no queue', async () => {
      const url = await sdk.snsTopic('news', { subscription: { FilterPolicy: '{"kind":["sport"]}' } });
      const sent = await polymq(
        'send sns.news goal -t kind=sport -t sns_subject=Score -t sqs_attr_n=Number|2',
      );
      expect(sent).toEqual({ code: 0, out: '1 message published to SNS topic news\n', error: '' });
      await polymq('send sns.news rain -t kind=weather');
      const received = await sdk.queues.receive(url);
      expect(received.map(({ Body = '' }) => JSON.parse(Body) as unknown)).toMatchObject([
        {
          Type: 'Notification',
          Message: 'goal',
          Subject: 'Score',
          MessageAttributes: { kind: { Type: 'String', Value: 'sport' }, n: { Type: 'Number', Value: '2' } },
        },
      ]);
      expect(queueStats('sns.news')).toBeUndefined();
      expect((await polymq('send sns.news again --to log')).out).toContain('published to SNS topic');
      expect(server().broker.logs('sns.')).toEqual([]);
    });

    it('publishes more lines than one SNS batch holds', async () => {
      await sdk.snsTopic('bulk');
      const lines = Array.from({ length: 25 }, (_, i) => `line ${i}`).join('\n');
      expect(JSON.parse((await polymq('send sns.bulk --lines --json', lines)).out)).toEqual({
        sent: 25,
        topic: { type: 'SNS topic', name: 'bulk' },
      });
      expect(queueStats('sqs.bulk-inbox')?.ready).toBe(25);
    });

    it('applies the rules of an SNS FIFO topic', async () => {
      const url = await sdk.snsTopic('steps', { fifo: true, subscription: RAW });
      expect((await polymq('send sns.steps.fifo one')).error).toContain('--group');
      expect((await polymq('send sns.steps.fifo one --group g')).error).toContain('--dedup-id');
      for (const [body, id] of [
        ['one', 'a'],
        ['duplicate', 'a'],
        ['two', 'b'],
      ])
        expect((await polymq(`send sns.steps.fifo ${body} --group g --dedup-id ${id}`)).code).toBe(0);
      const received = await sdk.queues.receive(url);
      expect(bodies(received)).toEqual(['one', 'two']);
      expect(received[0]?.Attributes?.MessageGroupId).toBe('g');
    });

    it("reaches the subscriptions through a Pub/Sub topic's log", async () => {
      await sdk.pubSubTopic('logged');
      expect(await polymq('send gcp.logged hi --to log --metadata note')).toMatchObject({
        code: 0,
        error: '',
      });
      expect(await sdk.pull('logged')).toMatchObject([{ data: 'hi' }]);
    });

    it('appends to an AMQP stream', async () => {
      await declareAmqp('audit', { durable: true, arguments: { 'x-queue-type': 'stream' } });
      expect((await polymq('send amqp.default.audit hi')).out).toContain('published to AMQP stream audit');
      expect((await polymq('tail amqp.default.audit')).out).toMatch(/ hi\n$/);
      expect(queueStats('amqp.default.audit')).toBeUndefined();
    });

    it('rejects options that do not apply, and publishes nothing', async () => {
      await sdk.pubSubTopic('strict');
      const url = await sdk.snsTopic('strict');
      for (const topic of ['gcp.strict', 'sns.strict']) {
        for (const option of ['--delay', '--expire', '--metadata', '--dedup-id']) {
          const sent = await polymq(`send ${topic} hi ${option} 5`);
          expect(sent).toMatchObject({ code: 1, out: '', error: expect.stringContaining(option) });
        }
      }
      expect((await polymq('send sns.strict', Buffer.from([0xff, 0x00]))).error).toContain('UTF-8');
      expect((await polymq('send plain hi --group g')).error).toContain('is not a topic');
      expect((await polymq('send sns.strict --lines --dedup-id a', 'x\ny')).code).toBe(2);
      expect([await sdk.pull('strict'), await sdk.queues.receive(url)]).toEqual([[], []]);
    });

    it('follows aliases of topics in both directions', async () => {
      await polymq('alias add gcp.shared shared-log');
      await sdk.pubSubTopic('shared');
      await polymq('alias add bulletin sns.bulletin');
      const url = await sdk.snsTopic('bulletin', { subscription: RAW });
      for (const name of ['gcp.shared', 'shared-log', 'bulletin']) await polymq(`send ${name} ${name}`);
      expect(await sdk.pull('shared')).toMatchObject([{ data: 'gcp.shared' }, { data: 'shared-log' }]);
      expect(bodies(await sdk.queues.receive(url))).toEqual(['bulletin']);
    });

    it('warns about an unknown name under a prefix, suggests the nearest, and still sends', async () => {
      await sdk.queues.create({}, 'invoices');
      await sdk.snsTopic('alerts');
      await sdk.pubSubTopic('clicks');
      await declareAmqp('emails', { durable: false });
      for (const [typed, meant] of [
        ['sqs.invoces', 'sqs.invoices'],
        ['sns.alert', 'sns.alerts'],
        ['sqs.alerts', 'sns.alerts'],
        ['gcp.clikcs', 'gcp.clicks'],
        ['gcp.sub.clicks-inbx', 'gcp.sub.clicks-inbox'],
        ['gcp.clicks-inbox', 'gcp.sub.clicks-inbox'],
        ['amqp.default.email', 'amqp.default.emails'],
        ['amqp.emails', 'amqp.default.emails'],
      ] as const) {
        const sent = await polymq(`send ${typed} hi`);
        expect(sent).toMatchObject({ code: 0, out: `1 message sent to ${typed}\n` });
        expect(sent.error).toMatch(/^polymq: warning: No .* exists/);
        expect(sent.error).toContain(`Did you mean '${meant}'?`);
        expect(queueStats(typed)?.ready).toBe(1);
      }
      expect((await polymq('send gcp.clikcs hi --to log')).error).toContain("Did you mean 'gcp.clicks'?");
      expect((await polymq('peek sqs.invoicez')).error).toContain("Did you mean 'sqs.invoices'?");
      for (const known of ['sqs.invoices', 'gcp.sub.clicks-inbox', 'amqp.default.emails', 'native.jobs'])
        expect((await polymq(`send ${known} hi`)).error).toBe('');
    });

    it('puts the warning in the JSON of the API, without a suggestion when no name is near', async () => {
      const response = await fetch(`${urlOf(server(), 'api')}/api/v1/queues/sqs.zzzzzzzz/messages`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ messages: [{ body: 'hi' }] }),
      });
      expect(response.status).toBe(201);
      expect(await response.json()).toMatchObject({
        results: [{ sequence: 1 }],
        warnings: [expect.stringMatching(/^No SQS queue exists[^?]*$/)],
      });
    });
  });

  describe('move', () => {
    it('publishes the messages of a stray queue to the topic of the same name', async () => {
      await sdk.pubSubTopic('rescued');
      await stray('gcp.rescued', 'lost');
      expect((await polymq('move gcp.rescued gcp.rescued')).out).toBe('1 message moved to gcp.rescued\n');
      expect(await sdk.pull('rescued')).toMatchObject([{ data: 'lost' }]);
      expect(queueStats('gcp.rescued')).toMatchObject({ ready: 0, inFlight: 0 });
    });

    it('leaves a message that the topic rejects in its queue, with those behind it', async () => {
      const url = await sdk.snsTopic('picky', { subscription: RAW });
      for (const body of ['good', '', 'later']) await stray('for-picky', body);
      expect(await polymq('move for-picky sns.picky')).toMatchObject({
        code: 1,
        error: expect.stringContaining('Empty message'),
      });
      expect(bodies(await sdk.queues.receive(url))).toEqual(['good']);
      expect(queueStats('for-picky')).toMatchObject({ ready: 2, inFlight: 0 });
    });

    it('does not lose a message to deduplication when it returns to its FIFO topic', async () => {
      const url = await sdk.snsTopic('again', { fifo: true, subscription: RAW });
      await polymq('send sns.again.fifo hi --group g --dedup-id a -t kind=x');
      expect((await polymq('move sqs.again-inbox.fifo sns.again.fifo')).out).toContain('1 message moved');
      expect(await sdk.queues.receive(url, { MessageAttributeNames: ['All'] })).toMatchObject([
        {
          Body: 'hi',
          Attributes: { MessageGroupId: 'g' },
          MessageAttributes: { kind: { StringValue: 'x' } },
        },
      ]);
    });

    it('warns when the topic cannot carry the metadata of a message', async () => {
      await sdk.pubSubTopic('bare');
      await polymq('send with-metadata hi --metadata note');
      expect(await polymq('move with-metadata gcp.bare')).toMatchObject({
        code: 0,
        error: expect.stringMatching(/warning: .*metadata/),
      });
    });
  });

  describe('queues delete', () => {
    it('deletes an empty queue at once, and one with messages only with --yes', async () => {
      await polymq('send sqs.typo hi --delay 600');
      expect(await polymq('queues delete sqs.typo')).toMatchObject({
        code: 2,
        error: expect.stringMatching(/1 message.*--yes/),
      });
      expect(queueStats('sqs.typo')?.delayed).toBe(1);
      expect((await polymq('queues delete sqs.typo --yes')).out).toBe(
        "Deleted stray queue 'sqs.typo' with 1 message (1 delayed).\n",
      );
      await polymq('send emptied hi');
      await polymq('receive emptied');
      expect((await polymq('queues delete emptied')).out).toBe("Deleted queue 'emptied'.\n");
      expect([queueStats('sqs.typo'), queueStats('emptied')]).toEqual([undefined, undefined]);
      expect((await polymq('queues delete emptied')).error).toContain('does not exist');
    });

    it("deletes a stray queue under a topic's name and leaves the topic working", async () => {
      await sdk.pubSubTopic('kept');
      const url = await sdk.snsTopic('kept', { subscription: RAW });
      for (const name of ['gcp.kept', 'sns.kept']) {
        await stray(name, 'lost');
        expect((await polymq(`queues delete ${name} --yes`)).code).toBe(0);
        expect(queueStats(name)).toBeUndefined();
        expect((await polymq(`queues delete ${name} --yes`)).error).toMatch(/topic.*not a queue/);
        await polymq(`send ${name} after`);
      }
      expect(await sdk.pull('kept')).toMatchObject([{ data: 'after' }]);
      expect(bodies(await sdk.queues.receive(url))).toEqual(['after']);
    });

    it('refuses a stray queue that an AMQP client has since declared as transient', async () => {
      await polymq('send amqp.default.adopted hi');
      await declareAmqp('adopted', { durable: false });
      expect((await polymq('send amqp.default.adopted hi')).error).toBe('');
      expect((await polymq('queues delete amqp.default.adopted --yes')).error).toContain('queue.delete');
    });

    it('refuses a queue that a connector manages, and says how to delete it', async () => {
      await sdk.snsTopic('owned', { fifo: true });
      await sdk.pubSubTopic('owned');
      await declareAmqp('owned', { durable: false });
      await declareAmqp('owned-stream', { durable: true, arguments: { 'x-queue-type': 'stream' } });
      await polymq('alias add sqs.borrowed lent');
      await sdk.queues.create({}, 'borrowed');
      for (const [name, advice] of [
        ['sqs.owned-inbox.fifo', 'DeleteQueue'],
        ['sns.owned.fifo', 'DeleteTopic'],
        ['gcp.sub.owned-inbox', 'DeleteSubscription'],
        ['amqp.default.owned', 'queue.delete'],
        ['amqp.default.owned-stream:delayed', 'queue.delete'],
        ['lent', 'DeleteQueue'],
        ['sqs.borrowed', 'polymq alias remove'],
      ] as const) {
        const deleted = await polymq(`queues delete ${name} --yes`);
        expect(deleted).toMatchObject({ code: 1, error: expect.stringContaining(advice) });
        expect(queueStats(name)).toBeDefined();
      }
    });
  });
});

describe('resources of a connector that is disabled', () => {
  it('are neither published to nor deleted', async () => {
    const folder = temporaryFolder();
    const first = await startServer({ folder: folder.path });
    const sdk = new SdkClients(first);
    await sdk.snsTopic('news');
    await sdk.close();
    await first.stop();
    const second = await startServer({ folder: folder.path, connectors: ['native'] });
    try {
      expect((await runCli(second, ['send', 'sns.news', 'hi'])).error).toContain('connector is not running');
      expect((await runCli(second, ['queues', 'delete', 'sqs.news-inbox'])).error).toContain('DeleteQueue');
      expect(second.broker.queues('')).toEqual(['sqs.news-inbox']);
    } finally {
      await second.stop();
      folder.remove();
    }
  });
});

describe('topics under an access policy', () => {
  const server = useSecuredServer();
  const as = (who: 'root' | 'alice' | 'bob', line: string): Promise<CliResult> =>
    runCli(server().running, [...line.split(' '), '--token', server().tokens[who]]);

  it('need write access, and are not suggested to a client that may not see them', async () => {
    const { running, tokens } = server();
    const sdk = new SdkClients(running, 'root');
    await sdk.snsTopic('orders');
    await sdk.snsTopic('reports');
    await sdk.queues.create({}, 'order');
    await sdk.close();
    const headers = { authorization: `Bearer ${tokens.root}` };
    for (const topic of ['orders', 'reports'])
      await fetch(`${urlOf(running, 'gcp')}/v1/projects/p/topics/${topic}`, { method: 'PUT', headers });
    for (const prefix of ['sns', 'gcp']) {
      expect((await as('alice', `send ${prefix}.orders hi`)).out).toContain('published');
      for (const who of ['alice', 'bob'] as const)
        expect((await as(who, `send ${prefix}.reports hi`)).error).toContain('write');
    }
    expect(running.broker.queueStats(channelName('sqs.reports-inbox'))?.ready).toBe(0);
    expect(running.broker.logStats(channelName('gcp.reports'))?.events).toBe(0);
    expect((await as('root', 'send sqs.orders2 hi')).error).toContain("'sqs.order'");
    expect((await as('alice', 'send sqs.orders2 hi')).error).not.toContain("'sqs.order'");
    await as('root', 'send reports hi');
    expect((await as('bob', 'queues delete reports --yes')).code).toBe(1);
    expect((await as('bob', 'move reports sns.reports')).code).toBe(1);
    expect(running.broker.queueStats(channelName('reports'))).toMatchObject({ ready: 1, delivered: 0 });
  });
});
