import { CreateTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startDev, type DevBroker } from '../../support/broker/dev.ts';

function clientsOf({ url }: DevBroker): { sqs: SQSClient; sns: SNSClient } {
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const options = { endpoint: url('aws'), region: 'us-east-1', credentials };
  const clients = { sqs: new SQSClient(options), sns: new SNSClient(options) };
  onTestFinished(() => Object.values(clients).forEach((client) => client.destroy()));
  return clients;
}

const text = async (url: string): Promise<string> => (await fetch(url)).text();
const signedFor = (service: string): Record<string, string> => ({
  authorization: `AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/${service}/aws4_request, SignedHeaders=host, Signature=0`,
});

describe("LocalStack's status routes", () => {
  it('report a service as available until its first request, in the text that health checks search', async () => {
    const dev = await startDev();
    const health = dev.url('aws', '/_localstack/health');
    expect(await text(health)).toContain('{"services": {"sns": "available", "sqs": "available"');
    await clientsOf(dev).sqs.send(new CreateQueueCommand({ QueueName: 'orders' }));
    expect(await text(`${health}?reload`)).toContain('"sns": "available", "sqs": "running"');
    expect((await fetch(health, { method: 'HEAD' })).status).toBe(200);
    expect((await fetch(health, { method: 'POST', body: '{"action":"kill"}' })).status).toBe(405);

    expect(JSON.parse(await text(dev.url('aws', '/_localstack/info')))).toMatchObject({
      edition: 'community',
      uptime: expect.any(Number),
      server_time_utc: expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d$/),
    });
    expect(await text(dev.url('aws', '/_localstack/init'))).toBe(
      '{"completed": {"BOOT": true, "START": true, "READY": true, "SHUTDOWN": false}, "scripts": []}',
    );
    expect((await fetch(dev.url('aws', '/_localstack/init/later'))).status).toBe(404);
  });

  it('do not exist in serve', async () => {
    const { url } = await startDev({
      POLYMQ_PROFILE: 'serve',
      POLYMQ_HOST: '127.0.0.1',
      STORE_ENGINE: 'memory',
      CONNECTORS_AWS_ENABLE: 'true',
    });
    expect((await fetch(url('aws', '/_localstack/health'))).status).toBe(404);
  });
});

describe("LocalStack's variables", () => {
  it('SERVICES disables what it does not list, and warns about what Polymq lacks', async () => {
    const dev = await startDev({ SERVICES: 's3, sqs:4576', EAGER_SERVICE_LOADING: '1' });
    expect(JSON.parse(await text(dev.url('aws', '/_localstack/health')))).toMatchObject({
      services: { sqs: 'running', sns: 'disabled', s3: 'disabled' },
    });
    expect(dev.logged).toContainEqual(expect.stringContaining('SERVICES lists s3, but'));
    await expect(clientsOf(dev).sns.send(new CreateTopicCommand({ Name: 'events' }))).rejects.toMatchObject({
      name: 'UnsupportedService',
      message: expect.stringContaining('SERVICES does not list it'),
      $metadata: { attempts: 1 },
    });
  });

  it.each([
    ['localstack:4566', 'http://localstack:4566'],
    ['localstack', 'http://localstack:PORT'],
    [':4567', 'http://127.0.0.1:4567'],
  ])('LOCALSTACK_HOST=%s gives queue URLs at %s', async (host, origin) => {
    const dev = await startDev({ LOCALSTACK_HOST: host });
    const { QueueUrl } = await clientsOf(dev).sqs.send(new CreateQueueCommand({ QueueName: 'orders' }));
    expect(QueueUrl).toBe(
      `${origin.replace('PORT', String(dev.running.address('aws').port))}/000000000000/orders`,
    );
  });

  it('LOCALSTACK_HOST without a port keeps the mapped port of a client that called that name', async () => {
    const { url } = await startDev({ LOCALSTACK_HOST: 'localhost' });
    const headers = { 'x-forwarded-host': 'localhost:32768' };
    const response = await fetch(url('aws', '/?Action=CreateQueue&QueueName=orders'), { headers });
    expect(await response.text()).toContain('http://localhost:32768/000000000000/orders');
  });
});

describe('a call to another AWS service', () => {
  it("gets an error in that service's format", async () => {
    const { url, logged } = await startDev();
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    const calls = [
      ['s3', '/bucket/key', signedFor('s3'), '<Error><Code>UnsupportedService</Code>'],
      ['s3', '/bucket/key?X-Amz-Credential=a%2F1%2Fr%2Fs3%2Faws4_request', {}, '<Error><Code>'],
      ['dynamodb', '/', { 'x-amz-target': 'DynamoDB_20120810.ListTables' }, '{"__type":"UnsupportedService"'],
      ['lambda', '/2015-03-31/functions', signedFor('lambda'), '{"__type":"UnsupportedService"'],
      [
        'iam',
        '/',
        { ...signedFor('iam'), ...form },
        '<?xml version="1.0"?><ErrorResponse><Error><Type>Sender',
      ],
      ['ec2', '/', { ...signedFor('ec2'), ...form }, '<Response><Errors>'],
      [
        'kinesis',
        '/',
        { ...signedFor('kinesis'), 'content-type': 'application/x-amz-cbor-1.1' },
        '\xa2y\0\x06__type',
      ],
    ] as const;
    for (const [service, path, headers, start] of calls) {
      const response = await fetch(url('aws', path), { method: 'POST', headers, body: 'x' });
      const body = Buffer.from(await response.arrayBuffer()).toString('latin1');
      expect([response.status, body.slice(0, start.length)]).toEqual([400, start]);
      expect(body).toMatch(new RegExp(`does not support the service \\S*${service}`));
    }
    expect(logged.filter((line) => line.includes("'s3'"))).toHaveLength(1);
  });

  it.each(['true', 'false'])('can be read by its SDK, with LOCALSTACK_ENABLE=%s', async (enable) => {
    const { url } = await startDev({ CONNECTORS_AWS_LOCALSTACK_ENABLE: enable });
    const rpc = { 'smithy-protocol': 'rpc-v2-cbor' };
    const cbor = { ...rpc, 'content-type': 'application/cbor' };
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    const multiRegion = {
      authorization: 'AWS4-ECDSA-P256-SHA256 Credential=a/20260101/s3/aws4_request, Signature=0',
    };
    const [inCbor, inJson] = ['\xa2y\0\x06__typey\0\x12UnsupportedService', '{"__type":"UnsupportedService"'];
    const calls = [
      ['/service/AWSEventsV2/operation/ListEventBuses', { ...signedFor('events'), ...cbor }, '', inCbor],
      ['/service/AmazonSQS/operation/ListQueues', { ...signedFor('sqs'), ...cbor }, '', inCbor],
      ['/service/Granite/operation/ListMetrics', { ...signedFor('monitoring'), ...rpc }, '', inCbor],
      ['/service/Identity/operation/SignUp', cbor, '', inCbor],
      ['/2015-03-31/functions', signedFor('lambda'), '', inJson],
      ['/client/register', { 'content-type': 'application/json' }, '{}', inJson],
      ['/bucket/key', multiRegion, '', '<Error><Code>UnsupportedService'],
      [
        '/',
        { ...signedFor('ec2'), ...form },
        'Action=DescribeRegions&Version=2016-11-15',
        '<Response><Errors>',
      ],
    ] as const;
    for (const [path, headers, body, start] of calls) {
      const response = await fetch(url('aws', path), { method: 'POST', headers, body: Buffer.from(body) });
      const answer = Buffer.from(await response.arrayBuffer()).toString('latin1', 0, start.length);
      expect([path, response.status, answer]).toEqual([path, 400, start]);
      expect(response.headers.get('smithy-protocol')).toBe(start === inCbor ? 'rpc-v2-cbor' : null);
    }
  });
});
