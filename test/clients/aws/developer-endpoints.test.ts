import { PurgeQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterEach, describe, expect, it } from 'vitest';
import type { AwsConfig } from '../../../src/connectors/aws/config/config.ts';
import { bodies, CREDENTIALS, Queues, refusal, startAwsServer, type AwsServer } from './aws-server.ts';

const PATH = '/_aws/sqs/messages';
const FIFO = { FifoQueue: 'true', ContentBasedDeduplication: 'true', VisibilityTimeout: '3600' };

let server: AwsServer;
let queues: Queues;
const clients: SQSClient[] = [];

async function start(config: Partial<AwsConfig> = { developerEndpoints: true }): Promise<void> {
  server = await startAwsServer({ config });
  queues = new Queues(server);
}

afterEach(async () => {
  for (const client of clients.splice(0)) client.destroy();
  await server.stop();
});

/** An SDK whose endpoint has a path. */
function sdkAt(path: string): Queues {
  const sqs = new SQSClient({
    endpoint: server.url + path,
    region: 'us-east-1',
    credentials: { ...CREDENTIALS },
    useQueueUrlAsEndpoint: false,
    maxAttempts: 1,
  });
  clients.push(sqs);
  return new Queues({ sqs });
}

interface Shown {
  readonly Body: string;
  readonly Attribute: readonly { readonly Name: string; readonly Value: string }[];
}

function getJson(path: string): Promise<Response> {
  return fetch(server.url + path, { headers: { accept: 'application/json' } });
}

/** The body of each listed message, with the values of the named attributes. */
async function list(QueueUrl: string, options: Record<string, string> = {}, ...names: string[]) {
  const answer = await getJson(`${PATH}?${new URLSearchParams({ QueueUrl, ...options }).toString()}`);
  const json = (await answer.json()) as {
    ReceiveMessageResponse: { ReceiveMessageResult: { Message: Shown | Shown[] } | null };
  };
  return [json.ReceiveMessageResponse.ReceiveMessageResult?.Message ?? []]
    .flat()
    .map(({ Body, Attribute }) =>
      [Body, ...names.map((name) => Attribute.find(({ Name }) => Name === name)?.Value)].join(' '),
    );
}

async function expectUntouched(url: string, ...expected: string[]): Promise<void> {
  const messages = await queues.receive(url);
  expect(bodies(messages)).toEqual(expected);
  for (const { Attributes } of messages) expect(Attributes?.['ApproximateReceiveCount']).toBe('1');
}

describe('by default', () => {
  it.each([PATH, `${PATH}/us-east-1/000000000000/q1`, '/_aws/other', '/_localstack/other'])(
    'refuses an SDK whose endpoint is %s',
    async (path) => {
      await start({});
      const url = await queues.create();
      await queues.send(url, 'kept');
      expect(await refusal(sdkAt(path).receive(url))).toMatchObject({ status: 404 });
      const body = new URLSearchParams({ Action: 'ReceiveMessage', QueueUrl: url });
      expect((await fetch(server.url + path, { method: 'POST', body })).status).toBe(404);
      await expectUntouched(url, 'kept');
    },
  );

  it('names the setting in the refusal', async () => {
    await start({});
    expect(await (await fetch(server.url + PATH)).text()).toContain('CONNECTORS_AWS_DEVELOPER_ENDPOINTS');
  });
});

describe(PATH, () => {
  it('shows an SDK all messages with their attributes, and receives none', async () => {
    await start();
    const url = await queues.create();
    const MessageAttributes = { color: { DataType: 'String', StringValue: 'red' } };
    await queues.send(url, 'one', { MessageAttributes });
    await queues.send(url, 'two');
    const shown = await sdkAt(PATH).receive(url, { MaxNumberOfMessages: 1 });
    expect(shown).toMatchObject([
      { Body: 'one', MessageAttributes, Attributes: { ApproximateReceiveCount: '0' } },
      { Body: 'two', ReceiptHandle: 'SQS/BACKDOOR/ACCESS' },
    ]);
    await expectUntouched(url, 'one', 'two');
  });

  it('answers in XML for a parameter, a path and the Query protocol', async () => {
    await start();
    const url = await queues.create({}, 'orders');
    await queues.send(url, 'a<b');
    const body = new URLSearchParams({ Action: 'ReceiveMessage', QueueUrl: url });
    for (const answer of [
      await fetch(`${server.url}${PATH}?QueueUrl=${url}`),
      await fetch(`${server.url}${PATH}/us-east-1/000000000000/orders`),
      await fetch(server.url + PATH, { method: 'POST', body }),
    ])
      expect(await answer.text()).toMatch(/<ReceiveMessageResult><Message>.*<Body>a&lt;b<\/Body>/);
    await expectUntouched(url, 'a<b');
  });

  it('adds in-flight and delayed messages on request', async () => {
    await start();
    const url = await queues.create({ VisibilityTimeout: '3600' });
    expect(await list(url)).toEqual([]);
    await queues.send(url, 'taken');
    await queues.receive(url);
    await queues.send(url, 'later', { DelaySeconds: 900 });
    await queues.send(url, 'ready');
    expect(await list(url, { ShowInvisible: 'False' })).toEqual(['ready']);
    expect(await list(url, { ShowInvisible: 'True' }, 'IsVisible', 'ApproximateReceiveCount')).toEqual([
      'taken false 1',
      'ready true 0',
    ]);
    expect(await list(url, { ShowDelayed: '1' }, 'IsDelayed')).toEqual(['later true', 'ready false']);
  });

  it('hides the rest of a FIFO group that has a message in flight', async () => {
    await start();
    const url = await queues.create(FIFO);
    for (const body of ['a1', 'a2', 'b1']) await queues.send(url, body, { MessageGroupId: body[0] });
    await queues.receive(url, { MaxNumberOfMessages: 1 });
    expect(await list(url, {}, 'MessageGroupId')).toEqual(['b1 b']);
    expect(await list(url, { ShowInvisible: 'true' })).toEqual(['a1', 'a2', 'b1']);
  });

  it('stops at 16 MiB', async () => {
    await start();
    const url = await queues.create();
    const message = { channel: server.broker.queues('sqs.')[0]!, body: Buffer.alloc(1024 * 1024, 'x') };
    for (let i = 0; i < 18; i++) await server.broker.send([message], { form: 'send' });
    expect((await list(url)).length).toBe(16);
  });

  it('refuses other operations and unknown queues', async () => {
    await start();
    const url = await queues.create();
    expect(await refusal(sdkAt(PATH).send(url, 'x'))).toMatchObject({ code: 'InvalidRequest', status: 400 });
    expect(await refusal(sdkAt('/_aws/other').send(url, 'x'))).toMatchObject({ status: 404 });
    await expectUntouched(url);
    for (const [suffix, Code] of [
      ['', 'AWS.SimpleQueueService.NonExistentQueue'],
      ['/us-east-1/000000000000/missing', 'AWS.SimpleQueueService.NonExistentQueue'],
      ['?QueueUrl=http://localhost/nonsense', 'InvalidAddress'],
    ] as const)
      expect(await (await getJson(PATH + suffix)).json()).toMatchObject({
        ErrorResponse: { Error: { Code } },
      });
  });

  it('requires a signature when there are credentials', async () => {
    await start({ developerEndpoints: true, credentials: [CREDENTIALS] });
    const url = await queues.create();
    await queues.send(url, 'secret');
    for (const path of [`${PATH}?QueueUrl=${url}`, '/_aws/sns/sms-messages'])
      expect((await fetch(server.url + path)).status).toBe(403);
    expect(bodies(await sdkAt(PATH).receive(url))).toEqual(['secret']);
  });
});

describe('the wait between purges', () => {
  it('can be turned off', async () => {
    await start({ purgeWaitSeconds: 0 });
    const QueueUrl = await queues.create();
    for (const body of ['one', 'two']) {
      await queues.send(QueueUrl, body);
      await server.sqs.send(new PurgeQueueCommand({ QueueUrl }));
    }
    await expectUntouched(QueueUrl);
  });
});
