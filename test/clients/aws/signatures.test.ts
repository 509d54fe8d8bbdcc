import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { SNSClient, CreateTopicCommand } from '@aws-sdk/client-sns';
import { CreateQueueCommand, GetQueueUrlCommand, ListQueuesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { XMLParser } from 'fast-xml-parser';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { signed } from './fuzz-requests.ts';
import { CREDENTIALS, Queues, refusal, startAwsServer, type AwsServer } from './aws-server.ts';

let server: AwsServer;
const open: { destroy(): void }[] = [];

beforeAll(async () => {
  server = await startAwsServer({ config: { credentials: [CREDENTIALS] } });
});
afterAll(async () => {
  for (const client of open) client.destroy();
  await server.stop();
});

function clientOf(accessKeyId: string, secretAccessKey: string, systemClockOffset = 0): SQSClient {
  const client = new SQSClient({
    endpoint: server.url,
    region: 'eu-west-1',
    credentials: { accessKeyId, secretAccessKey },
    maxAttempts: 1,
    systemClockOffset,
  });
  open.push(client);
  return client;
}

describe('static credentials', () => {
  it("are accepted in both protocols, at the queue's URL and at the endpoint, and become the sender id", async () => {
    const queues = new Queues(server);
    const url = await queues.create();
    await queues.send(url, 'héllo ☃ ~!*()');
    const [message] = await queues.receive(url);
    expect(message?.Body).toBe('héllo ☃ ~!*()');
    expect(message?.Attributes?.['SenderId']).toBe(CREDENTIALS.accessKeyId);
    const topic = await server.sns.send(new CreateTopicCommand({ Name: 'topic' }));
    expect(topic.TopicArn).toMatch(/:topic$/);
  });

  it('refuse a wrong secret, an unknown access key and a skewed clock with the errors that SDKs know', async () => {
    const call = (client: SQSClient) => refusal(client.send(new ListQueuesCommand({})));
    expect(await call(clientOf(CREDENTIALS.accessKeyId, 'wrong'))).toMatchObject({
      code: 'SignatureDoesNotMatch',
      status: 403,
    });
    expect(await call(clientOf('AKIDSTRANGER', 'secret'))).toMatchObject({
      code: 'InvalidClientTokenId',
      status: 403,
    });
    const late = clientOf(CREDENTIALS.accessKeyId, CREDENTIALS.secretAccessKey, -16 * 60_000);
    expect(await call(late)).toMatchObject({ code: 'SignatureDoesNotMatch', status: 403 });
    const sns = new SNSClient({
      endpoint: server.url,
      region: 'eu-west-1',
      credentials: { accessKeyId: CREDENTIALS.accessKeyId, secretAccessKey: 'wrong' },
      maxAttempts: 1,
    });
    open.push(sns);
    expect(await refusal(sns.send(new CreateTopicCommand({ Name: 'no' })))).toMatchObject({
      code: 'SignatureDoesNotMatch',
      status: 403,
    });
  });

  it("take a form at the queue's own path, signed over host and date alone (celery/kombu#2260)", async () => {
    const path = new URL(await new Queues(server).create({}, 'kombu')).pathname;
    const body = Buffer.from('Action=SendMessage&MessageBody=x&Version=2012-11-05');
    const { secretAccessKey: secret } = CREDENTIALS;
    const host = `127.0.0.1:${server.port}`;
    const headers = {
      'content-type': 'application/x-www-form-urlencoded',
      ...signed(body, { host, service: 'sqs', secret, at: new Date(), path }),
    };
    const send = (to: string): Promise<Response> =>
      fetch(server.url + to, { method: 'POST', headers, body: new Uint8Array(body) });
    expect((await send(path)).status).toBe(200);
    // The path is signed, too.
    expect((await send(`${path}x`)).status).toBe(403);
  });

  it('may be in a presigned URL, for an SQS queue and for SNS', async () => {
    const { accessKeyId, secretAccessKey } = CREDENTIALS;
    const { pathname } = new URL(await new Queues(server).create({}, 'presigned'));
    const presigned = (service: string, pathname: string, parameters: Record<string, string>): string => {
      const time = new Date().toISOString().replace(/[-:]|\.\d{3}/g, '');
      const scope = `${time.slice(0, 8)}/eu-west-1/${service}/aws4_request`;
      const query = new URLSearchParams({
        ...parameters,
        'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
        'X-Amz-Credential': `${accessKeyId}/${scope}`,
        'X-Amz-Date': time,
        'X-Amz-Expires': '60',
        'X-Amz-SignedHeaders': 'host',
      });
      query.sort();
      const host = `127.0.0.1:${server.port}`;
      const none = createHash('sha256').digest('hex');
      const canonical = `GET\n${pathname}\n${query.toString()}\nhost:${host}\n\nhost\n${none}`;
      const hashed = createHash('sha256').update(canonical).digest('hex');
      const key = scope
        .split('/')
        .reduce<string | Buffer>(
          (from, part) => createHmac('sha256', from).update(part).digest(),
          `AWS4${secretAccessKey}`,
        );
      const text = `AWS4-HMAC-SHA256\n${time}\n${scope}\n${hashed}`;
      const signature = createHmac('sha256', key).update(text).digest('hex');
      return `http://${host}${pathname}?${query.toString()}&X-Amz-Signature=${signature}`;
    };
    const send = presigned('sqs', pathname, {
      Action: 'SendMessage',
      MessageBody: 'x',
      Version: '2012-11-05',
    });
    expect((await fetch(send)).status).toBe(200);
    expect((await fetch(send.replace('MessageBody=x', 'MessageBody=y'))).status).toBe(403);
    const [message] = await new Queues(server).receive('presigned');
    expect(message).toMatchObject({ Body: 'x', Attributes: { SenderId: accessKeyId } });
    const list = presigned('sns', '/', { Action: 'ListTopics', Version: '2010-03-31' });
    expect(await (await fetch(list)).text()).toContain('<ListTopicsResponse');
  });

  it('cover repeated headers, with their values joined by commas', async () => {
    const body = Buffer.from('Action=ListQueues&Version=2012-11-05');
    const { secretAccessKey: secret } = CREDENTIALS;
    const host = `127.0.0.1:${server.port}`;
    const status = async (line: string, values: readonly string[]): Promise<number | undefined> => {
      const more = { name: 'x-my-header', line };
      const headers = {
        'content-type': 'application/x-www-form-urlencoded',
        'x-my-header': [...values],
        ...signed(body, { host, service: 'sqs', secret, at: new Date(), more }),
      };
      const call = request(server.url, { method: 'POST', headers }).end(body);
      const [answer] = (await once(call, 'response')) as [IncomingMessage];
      answer.resume();
      return answer.statusCode;
    };
    expect(await status('x-my-header:one', ['one'])).toBe(200);
    expect(await status('x-my-header:one,two', ['one', 'two'])).toBe(200);
    expect(await status('x-my-header:one', ['one', 'two'])).toBe(403);
  });

  it('let an SDK correct its clock by ours, also after days in which its connection was closed', async () => {
    const clock = new ManualClock(Date.now());
    const moved = await startAwsServer({ clock, config: { credentials: [CREDENTIALS] } });
    const config = {
      endpoint: moved.url,
      region: 'us-east-1',
      credentials: { ...CREDENTIALS },
      maxAttempts: 3,
    };
    const client = new SQSClient(config);
    try {
      const { QueueUrl } = await client.send(new CreateQueueCommand({ QueueName: 'q' }));
      clock.advance(2 * 86_400_000);
      const answer = await client.send(new GetQueueUrlCommand({ QueueName: 'q' }));
      expect(answer.QueueUrl).toBe(QueueUrl);
      expect(answer.$metadata.attempts).toBeGreaterThan(1);
      expect((await client.send(new ListQueuesCommand({}))).$metadata.attempts).toBe(1);
    } finally {
      client.destroy();
      await moved.stop();
    }
  });

  it('refuse unsigned requests in their protocol and do nothing', async () => {
    const json = await fetch(server.url, {
      method: 'POST',
      headers: { 'x-amz-target': 'AmazonSQS.CreateQueue', 'content-type': 'application/x-amz-json-1.0' },
      body: '{"QueueName":"unsigned"}',
    });
    expect(json.status).toBe(403);
    expect(json.headers.get('x-amzn-query-error')).toBe('MissingAuthenticationToken;Sender');
    expect(await json.json()).toMatchObject({
      __type: 'com.amazon.coral.service#MissingAuthenticationTokenException',
    });
    const query = await fetch(`${server.url}/?Action=CreateQueue&QueueName=unsigned`);
    expect(query.status).toBe(403);
    expect(await query.text()).toContain('<Code>MissingAuthenticationToken</Code>');
    const { QueueUrls = [] } = await server.sqs.send(new ListQueuesCommand({ QueueNamePrefix: 'unsigned' }));
    expect(QueueUrls).toEqual([]);
  });
});

describe('GetCallerIdentity of STS', () => {
  it('returns the account and the caller on the same port', async () => {
    const anybody = await startAwsServer();
    try {
      const response = await fetch(anybody.url, {
        method: 'POST',
        body: new URLSearchParams({ Action: 'GetCallerIdentity', Version: '2011-06-15' }),
      });
      const xml = new XMLParser({ parseTagValue: false }).parse(await response.text()) as Record<
        string,
        Record<string, unknown>
      >;
      expect(response.status).toBe(200);
      expect(xml['GetCallerIdentityResponse']?.['GetCallerIdentityResult']).toEqual({
        Arn: 'arn:aws:iam::000000000000:root',
        UserId: 'anonymous',
        Account: '000000000000',
      });
      await anybody.sqs.send(new CreateQueueCommand({ QueueName: 'open' }));
    } finally {
      await anybody.stop();
    }
  });
});
