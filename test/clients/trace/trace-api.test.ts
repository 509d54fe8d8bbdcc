import { Readable } from 'node:stream';
import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { runCli } from '../../support/broker/cli.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { queueArn } from '../aws/sns-rig.ts';
import { right, useRuledServer } from '../security/policy-cases.ts';

const SOON = { timeout: 30_000 };

interface TraceJson {
  events: { event: string; resource: string; reason?: string; messageId: string }[];
  warnings?: string[];
}

async function trace(running: RunningBroker, query: string, clientId = 'somebody'): Promise<TraceJson> {
  const answer = await fetch(`${urlOf(running, 'api')}/api/v1/trace?${query}`, {
    headers: { 'x-client-id': clientId },
  });
  return (await answer.json()) as TraceJson;
}
const steps = ({ events }: TraceJson) => events.map(({ event, resource }) => `${event} ${resource}`);

describe('a broker that traces', () => {
  const server = useServer({ config: { trace: { enable: true } } });
  let sdk: SdkClients;
  beforeAll(() => {
    sdk = new SdkClients(server());
  });
  afterAll(() => sdk.close());

  it("draws the journey from the publisher's id, through a raw copy with an id of its own", async () => {
    const topic = await sdk.topics.create({}, 'signups');
    const QueueUrl = await sdk.queues.create({}, 'emails');
    await sdk.queues.create({}, 'eu-audit');
    await sdk.topics.subscribe(topic, queueArn('emails'), { RawMessageDelivery: 'true' });
    await sdk.topics.subscribe(topic, queueArn('eu-audit'), { FilterPolicy: '{"region":["eu"]}' });
    const MessageAttributes = { region: { DataType: 'String', StringValue: 'us' } };
    const { MessageId = '' } = await sdk.topics.publish(topic, 'hello', { MessageAttributes });
    const [copy] = await sdk.queues.receive(QueueUrl, { WaitTimeSeconds: 20, VisibilityTimeout: 3600 });

    const { code, out } = await runCli(server(), ['trace', MessageId]);
    expect(code).toBe(0);
    expect(out).toContain(`\nsns.signups  (message ${MessageId})\n├─ published`);
    expect(out).toMatch(
      new RegExp(
        `─ sqs.emails  \\(message ${copy?.MessageId}\\)\n.  ├─ enqueued.*\n.  ├─ delivered .*attempt 1\n.  └─ \\w+  it is in flight`,
      ),
    );
    expect(out).toMatch(/─ filtered .*region.*"us"/);
    const timeless = (tree: string) => tree.replace(/ in flight.*/, '');
    expect(timeless((await runCli(server(), ['trace', copy?.MessageId ?? ''])).out)).toBe(timeless(out));
    expect(steps(await trace(server(), 'channel=sqs.eu-audit'))).toEqual([
      expect.stringMatching(/^filtered/),
    ]);
  });

  it('shows an unroutable AMQP message among the events of its exchange', async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    const channel = await connection.createConfirmChannel();
    await channel.assertExchange('events', 'topic');
    channel.publish('events', 'order.created', Buffer.from('x'));
    await channel.waitForConfirms();
    await connection.close();
    expect((await runCli(server(), ['trace', '--channel', 'amqp.*.events'])).out).toMatch(
      /dropped .*no binding of exchange 'events' matches key 'order.created'/,
    );
  });

  it('follows a channel by its alias, and prints each event once', async () => {
    await runCli(server(), ['send', 'jobs', 'before']);
    await runCli(server(), ['alias', 'add', 'work', 'jobs']);
    const interruption = new AbortController();
    let out = '';
    const following = runProgram(['trace', '--channel', 'work', '--follow', '--json'], {
      environment: { POLYMQ_API: urlOf(server(), 'api') },
      out: (text) => (out += text),
      error: (text) => (out += text),
      input: () => Readable.from([]),
      clock: new SystemClock(),
      interruption: () => interruption.signal,
    });
    const kinds = () =>
      out.split('\n').flatMap((line) => (line === '' ? [] : [(JSON.parse(line) as { event: string }).event]));
    await expect.poll(kinds, SOON).toEqual(['published', 'enqueued']);
    await runCli(server(), ['purge', 'jobs', '--yes']);
    await expect.poll(kinds, SOON).toEqual(['published', 'enqueued', 'purged']);
    interruption.abort();
    expect(await following).toBe(0);
  });

  it.each([
    [[], 2, 'Give one of'],
    [['id', '--follow'], 2, 'work only with --channel'],
    [['--enable', '--sample-rate', '5'], 2, 'from 0 to 1'],
    [['unknown-id'], 3, 'no events for the message unknown-id'],
  ])('explains `polymq trace %s`', async (args, code, text) => {
    expect(await runCli(server(), ['trace', ...args])).toMatchObject({
      code,
      error: expect.stringContaining(text),
    });
  });

  it.each(['', 'messageId=a&channel=b', 'messageId=a&messageId=b', 'channel=a&after=x', 'channel=a&max=0'])(
    'refuses the query "%s"',
    async (query) => expect(await trace(server(), query)).toMatchObject({ error: 'invalid-argument' }),
  );
});

describe('a broker that does not trace', () => {
  const server = useServer({ connectors: [] });

  it('says so, and traces the chosen channels once it is told to', async () => {
    await runCli(server(), ['send', 'orders', 'untraced']);
    expect(await trace(server(), 'channel=*')).toMatchObject({
      events: [],
      warnings: [expect.stringContaining('Tracing is off')],
    });
    expect((await runCli(server(), ['trace', '--enable', '--channel', 'ord*'])).out).toBe(
      'Tracing 100 % of the messages on ord*.\n',
    );
    for (const queue of ['orders', 'other']) await runCli(server(), ['send', queue, 'x']);
    await runCli(server(), ['trace', '--disable']);
    await runCli(server(), ['send', 'orders', 'untraced']);
    expect(steps(await trace(server(), 'channel=*'))).toEqual(['published orders', 'enqueued orders']);
  });
});

describe('traces under access rules', () => {
  const server = useRuledServer();
  const post = (path: string) =>
    fetch(`${urlOf(server().running, 'api')}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-client-id': 'shop' },
      body: JSON.stringify({ messages: [{ body: 'x' }] }),
    });

  it('show only channels that the client may read, of the right kind, and its own messages', async () => {
    const { running } = server();
    await runCli(running, ['trace', '--enable']);
    for (const path of ['queues/a/messages', 'queues/b/messages', 'logs/l/events', 'events/e'])
      await post(path);
    const [{ messageId } = { messageId: '' }] = (await trace(running, 'channel=b')).events;
    const resources = async () => [
      ...new Set((await trace(running, 'channel=*')).events.map(({ resource }) => resource)),
    ];

    server().allow([
      right('Queues', 'Read', 'a'),
      right('Queues', 'Write', 'b'),
      right('Queues', 'Read', 'l'),
      right('Queues', 'Read', 'e'),
    ]);
    expect(await resources()).toEqual(['a']);
    expect(steps(await trace(running, `messageId=${messageId}`))).toEqual([]);
    expect(steps(await trace(running, `messageId=${messageId}`, 'shop'))).toEqual([
      'published b',
      'enqueued b',
    ]);
    server().allow([right('EventsStore', 'Read', 'l'), right('Events', 'Read', 'e')]);
    expect(await resources()).toEqual(['l', 'e']);
  });
});
