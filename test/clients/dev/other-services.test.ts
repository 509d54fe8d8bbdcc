import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { Agent, type IncomingMessage, type Server } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { banner } from '../../../src/app/dev/banner.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { bucketOfHost } from '../../../src/connectors/aws/other-services/s3/address.ts';
import { folderWith, startDev, type DevBroker } from '../../support/broker/dev.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { answerOf, call, mock, open, S3, signedFor, startWith, type Texts } from './other-services-rig.ts';

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

describe('the endpoint for other services', () => {
  it('gets the requests that are not for Polymq, unchanged', async () => {
    const dev = await startWith(async (incoming, response) => {
      const { method, url, headers } = incoming;
      const seen = [method, url, headers.host, headers.authorization, await text(incoming)];
      response.writeHead(201, { 'x-amz-meta-a': 'b' }).end(JSON.stringify(seen));
    });
    const forwarded: readonly (readonly [string, Texts, string?])[] = [
      ['PUT /bucket/a//../b%20c+d?tagging', S3, 'data'],
      ['GET /health', S3],
      ['GET /schedules', S3],
      ['GET /', { host: 'bucket.s3.localhost.localstack.cloud:4566' }],
      ['GET /bucket/public.png', {}],
      ['PUT /bucket/key?AWSAccessKeyId=a&Signature=b&Expires=1', FORM, 'Action=ListQueues'],
      ['GET /bucket/key?X-Amz-Credential=a%2F1%2Fr%2Fs3%2Faws4_request', {}],
      ['POST /bucket', { 'content-type': 'multipart/form-data; boundary=x' }, '--x--'],
      ['POST /bucket/key?uploads', {}],
      ['POST /', { 'x-amz-target': 'DynamoDB_20120810.ListTables' }, '{}'],
      ['POST /service/AWSEventsV2/operation/A', { ...signedFor('events'), 'smithy-protocol': 'rpc-v2-cbor' }],
      ['POST /service/Unsigned/operation/A', { 'smithy-protocol': 'rpc-v2-cbor' }],
      ['POST /', { ...signedFor('events'), 'x-amz-target': 'AWSEventsV2.A' }, '{}'],
      ['POST /', { ...signedFor('iam'), ...FORM }, 'Action=ListRoles'],
      ['POST /', { ...signedFor('sts'), ...FORM }, 'Action=AssumeRole&Version=2011-06-15'],
    ];
    for (const [line, given, body = ''] of forwarded) {
      const headers: Texts = { host: 'aws:4566', ...given };
      const answer = await call(dev, line, headers, body);
      const sent = [...line.split(' '), headers['host'], headers['authorization'], body];
      expect([answer.status, answer.body]).toEqual([201, JSON.stringify(sent)]);
    }
    const own: readonly (readonly [string, Texts, string?])[] = [
      ['GET /health', {}],
      ['GET /?Action=ListQueues', { host: 'sqs.us-east-1.localhost.localstack.cloud' }],
      ['POST /any/path', FORM, 'Action=ListTopics'],
      ['POST /', { 'x-amz-target': 'AmazonSQS.ListQueues' }, '{}'],
      ['POST /', { ...signedFor('sts'), ...FORM }, 'Action=GetCallerIdentity&Version=2011-06-15'],
    ];
    for (const [line, headers, body] of own)
      expect((await call(dev, line, headers, body)).status, line).toBe(200);

    const page = await call(dev, 'PUT /bucket/key', { origin: 'http://localhost:3000' });
    expect(page.headers).toMatchObject({
      'x-amz-meta-a': 'b',
      'access-control-allow-origin': 'http://localhost:3000',
    });
    expect((await call(dev, 'PUT /bucket/key', { origin: 'https://site.example' })).status).toBe(403);

    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    const inTurn = ['GET /health', 'GET /bucket/key', 'GET /health'].map((line) =>
      answerOf(open(dev, line, {}, agent).end()),
    );
    expect((await Promise.all(inTurn)).map(({ status }) => status)).toEqual([200, 201, 200]);
  });

  it('streams a body of any size in both directions', async () => {
    const dev = await startWith((incoming, response) => incoming.pipe(response));
    const outgoing = open(dev, 'PUT /bucket/large', S3);
    const [sent, received] = [createHash('md5'), createHash('md5')];
    const write = (chunk: Buffer): boolean => sent.update(chunk) === sent && outgoing.write(chunk);
    // The echo begins while the request is still open.
    write(Buffer.from('first'));
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    const ended = once(
      response.on('data', (chunk: Buffer) => received.update(chunk)),
      'end',
    );
    for (let i = 0; i < 20; i++) if (!write(Buffer.alloc(1024 * 1024, i))) await once(outgoing, 'drain');
    outgoing.end();
    await ended;
    expect(received.digest('hex')).toBe(sent.digest('hex'));
  });

  it('decides whether a client that expects 100 Continue sends its body', async () => {
    const dev = await startWith((incoming, response) => {
      if (incoming.url === '/bucket/refused') return response.writeHead(403).end('denied');
      response.writeContinue();
      return incoming.pipe(response);
    });
    const put = (key: string): ReturnType<typeof answerOf> => {
      const outgoing = open(dev, `PUT /bucket/${key}`, {
        ...S3,
        expect: '100-continue',
        'content-length': '4',
      });
      onTestFinished(() => void outgoing.destroy());
      return answerOf(outgoing.on('continue', () => outgoing.end('data')).on('error', () => undefined));
    };
    expect(await put('taken')).toMatchObject({ status: 200, body: 'data' });
    expect(await put('refused')).toMatchObject({ status: 403, body: 'denied' });
  });

  it('passes on that either side has broken off', async () => {
    const seen: IncomingMessage[] = [];
    const dev = await startWith((incoming, response) => {
      seen.push(incoming.on('error', () => undefined).resume());
      if (incoming.method === 'GET') response.write('half', () => response.destroy());
    });
    const upload = open(dev, 'PUT /bucket/key', S3).on('error', () => undefined);
    upload.write('half');
    await expect.poll(() => seen.length, { timeout: 30_000 }).toBe(1);
    upload.destroy();
    await expect.poll(() => seen[0]?.destroyed, { timeout: 30_000 }).toBe(true);
    expect(seen[0]?.complete).toBe(false);
    await expect(call(dev, 'GET /bucket/key', S3)).rejects.toThrow(/aborted|hang up/);
  });

  it('is in the health route, and is named in the errors when it fails', async () => {
    const health = async (dev: DevBroker): Promise<object> =>
      JSON.parse((await call(dev, 'GET /_localstack/health')).body).services;
    const servers: Server[] = [];
    const url = await mock((_, response) => response.end(), servers);
    const up = await startDev({ CONNECTORS_AWS_OTHER_SERVICES_URL: url, SERVICES: 'sqs,s3,dynamodb' });
    await call(up, 'GET /bucket', S3);
    expect(await health(up)).toMatchObject({ sqs: 'available', s3: 'running', dynamodb: 'available' });
    expect(up.logged.join()).not.toContain('SERVICES lists');
    servers[0]?.close();
    expect(await health(up)).not.toHaveProperty('s3');

    const down = await startDev({
      CONNECTORS_AWS_OTHER_SERVICES_URL: await mock((incoming) => incoming.socket.destroy()),
    });
    for (const line of ['GET /bucket', 'GET /bucket?notification'])
      expect(await call(down, line, S3)).toMatchObject({
        status: 503,
        body: expect.stringMatching(/^<Error><Code>ServiceUnavailable.*CONNECTORS_AWS_OTHER_SERVICES_URL/),
      });
  });

  it('may not be the broker itself', async () => {
    const port = await freePort();
    const dev = await startDev({
      POLYMQ_HOST: '127.0.0.1',
      CONNECTORS_AWS_PORT: String(port),
      CONNECTORS_AWS_OTHER_SERVICES_URL: `http://127.0.0.1:${port}`,
    });
    expect((await call(dev, 'GET /bucket', S3)).body).toContain('leads back to this broker');
  });

  it.each<Texts>([
    { CONNECTORS_AWS_CREDENTIALS: 'key=secret' },
    { AUTHENTICATION_ENABLE: 'true' },
    { AUTHORIZATION_ENABLE: 'true', AUTHORIZATION_POLICY_DATA: '[]' },
    { CONNECTORS_AWS_OTHER_SERVICES_URL: 'http://moto:5000/path' },
  ])('is refused with %o', async (variables) => {
    const environment = {
      POLYMQ_PROFILE: 'dev',
      CONNECTORS_AWS_OTHER_SERVICES_URL: 'http://moto:5000',
      ...variables,
    };
    await expect(readConfig({ flags: new Map(), environment, all: false })).rejects.toThrow(
      /CONNECTORS_AWS_OTHER_SERVICES_URL: (not available|must be)/,
    );
  });

  it.each([
    ['a.b.s3.eu-west-1.amazonaws.com', 'a.b'],
    ['photos.s3.localhost.localstack.cloud:4566', 'photos'],
    ['photos.localhost:4566', 'photos'],
    ['photos.aws.test', 'photos'],
    ['aws.test:4566', undefined],
    ['localhost.localstack.cloud', undefined],
    ['s3.localhost.localstack.cloud', undefined],
    ['eu-west-1.queue.localhost.localstack.cloud', undefined],
    ['127.0.0.1:4566', undefined],
  ])('takes the host %s for the bucket %s', (host, bucket) => {
    expect(bucketOfHost(host, 'aws.test:1')).toBe(bucket);
  });
});

describe.skipIf(process.platform === 'win32')('init scripts that need another service', () => {
  /** `get PATH` prints an answer of the AWS port, and fails as the AWS CLI does. */
  const scripts = (files: Texts): string => {
    const code = `fetch(process.env.AWS_ENDPOINT_URL + process.argv[1]).then(async (r) => { console.log(await r.text()); process.exitCode = r.ok ? 0 : 254; })`;
    const folder = folderWith({ get: `#!/bin/sh\nexec '${process.execPath}' -e '${code}' "$1"\n`, ...files });
    chmodSync(join(folder, 'get'), 0o755);
    return folder;
  };
  const BUCKET = "./get '/pictures?X-Amz-Credential=a/1/r/s3/aws4_request'";
  const FILES = {
    '1-bucket.sh': `set -e\n${BUCKET}`,
    '2-careless.sh': `${BUCKET}\ntrue`,
    '3-waits.sh': `./get /_localstack/health | grep -q '"s3"'`,
    '4-broken.sh': 'exit 3',
  };
  const reportOf = ({ running }: DevBroker): string[] =>
    banner(running, {})
      .replace(/^[^]*?(?=The init script)/, '')
      .split('\n');
  const BROKEN = ['The init script 4-broken.sh failed: it exited with 3.', 'Ready.', ''];

  it('are named beside Ready., with the setting that helps', async () => {
    expect(reportOf(await startDev({ INIT_SCRIPTS_PATH: scripts(FILES) }))).toEqual([
      expect.stringMatching(
        /1-bucket.sh failed: it exited with 254.*'s3'.*CONNECTORS_AWS_OTHER_SERVICES_URL/,
      ),
      expect.stringMatching(/2-careless.sh ran to its end.*'s3'.*CONNECTORS_AWS_OTHER_SERVICES_URL/),
      expect.stringMatching(/3-waits.sh failed.*If it waits.*CONNECTORS_AWS_OTHER_SERVICES_URL/),
      ...BROKEN,
    ]);
  });

  it('succeed with the endpoint', async () => {
    expect(
      reportOf(await startWith((_, response) => response.end(), { INIT_SCRIPTS_PATH: scripts(FILES) })),
    ).toEqual(BROKEN);
  });
});
