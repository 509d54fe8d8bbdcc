import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { signingKey } from '../../../src/connectors/aws/wire/signing-key.ts';
import { isSignedWith, readSignature } from '../../../src/connectors/aws/wire/sigv4.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { folderWith, type DevBroker } from '../../support/broker/dev.ts';
import { call, mock, S3, signedFor, startWith, type Handler, type Texts } from './other-services-rig.ts';

describe('bucket notifications', () => {
  const QUEUE = 'arn:aws:sqs:eu-west-1:000000000000:uploads';
  const ALL = '<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event>';
  const toQueue = (more = ALL, arn = QUEUE): string =>
    `<QueueConfiguration><Id>one</Id><Queue>${arn}</Queue>${more}</QueueConfiguration>`;
  const filter = (Name: string, value: string): string =>
    `<FilterRule><Name>${Name}</Name><Value>${value}</Value></FilterRule>`;
  const configure = (dev: DevBroker, xml: string, bucket = 'photos', headers = S3): ReturnType<typeof call> =>
    call(
      dev,
      `PUT /${bucket}?notification`,
      headers,
      `<NotificationConfiguration>${xml}</NotificationConfiguration>`,
    );

  /** Answers as the request's `x-mock` header says. It gives an object's size only for a signature with the secret `secret`. */
  const s3: Handler = async (incoming, response) => {
    await text(incoming);
    const { method = '', url = '' } = incoming;
    if (method !== 'HEAD') {
      const [status, headers, body] = JSON.parse(
        incoming.headers['x-mock']?.toString() ?? '[200, {"etag": "\\"e1\\""}]',
      );
      return response
        .writeHead(status, { 'x-amz-request-id': 'R1', 'x-amz-id-2': 'H1', ...headers })
        .end(body);
    }
    const signed = {
      method,
      url,
      body: Buffer.alloc(0),
      joined: (name: string) => incoming.headers[name]?.toString(),
    };
    const reading = readSignature(signed);
    const isValid =
      'signature' in reading &&
      isSignedWith(signingKey('secret', reading.signature), signed, reading.signature);
    const status = url === '/missing' ? 404 : isValid ? 200 : 403;
    return response.writeHead(status, { 'content-length': 77, etag: '"e2"' }).end();
  };
  const start = (variables: Texts = {}): Promise<DevBroker> =>
    startWith(s3, {
      CONNECTORS_AWS_QUEUES: 'uploads',
      CONNECTORS_AWS_OTHER_SERVICES_SECRET_ACCESS_KEY: 'secret',
      ...variables,
    });
  const json = async (
    dev: DevBroker,
    target: string,
    input: object,
  ): Promise<{ Messages?: { Body: string }[] }> => {
    const service = target.startsWith('AWSEvents') ? 'events' : 'sqs';
    const { status, body } = await call(
      dev,
      'POST /',
      { ...signedFor(service), 'x-amz-target': target },
      JSON.stringify(input),
    );
    expect(status, body).toBe(200);
    return JSON.parse(body || '{}');
  };
  /** The parsed bodies that are in the queue now. */
  const received = async (dev: DevBroker, WaitTimeSeconds = 0): Promise<ReturnType<typeof JSON.parse>[]> => {
    const input = { QueueUrl: 'uploads', MaxNumberOfMessages: 10, VisibilityTimeout: 600, WaitTimeSeconds };
    const { Messages = [] } = await json(dev, 'AmazonSQS.ReceiveMessage', input);
    return Messages.map(({ Body }) => JSON.parse(Body));
  };

  it("have S3's test event and event structure, and follow the filters", async () => {
    const dev = await start();
    const rules = `<Filter><S3Key>${filter('Prefix', 'in/')}${filter('Suffix', '.jpg')}</S3Key></Filter>`;
    const xml = toQueue(`<Event>s3:ObjectCreated:Put</Event>${rules}`);
    expect(await configure(dev, xml.replace('Prefix', 'prefix'))).toMatchObject({ status: 200 });
    expect((await call(dev, 'GET /?notification', { ...S3, host: 'photos.localhost' })).body).toContain(xml);
    const time = expect.stringMatching(/^\d{4}-.*\.\d{3}Z$/);
    const id = expect.any(String);
    expect(await received(dev)).toEqual([
      {
        Service: 'Amazon S3',
        Event: 's3:TestEvent',
        Time: time,
        Bucket: 'photos',
        RequestId: id,
        HostId: id,
      },
    ]);
    for (const line of [
      'PUT /photos/out/a.jpg',
      'PUT /photos/in/a.png',
      'PUT /other/in/a.jpg',
      'DELETE /photos/in/a.jpg',
    ])
      await call(dev, line, S3);
    await call(dev, 'PUT /photos/in/a%20b%2B%C3%A9.jpg', S3, 'data');
    const record = {
      eventVersion: '2.1',
      eventSource: 'aws:s3',
      awsRegion: 'eu-west-1',
      eventTime: time,
      eventName: 'ObjectCreated:Put',
      userIdentity: { principalId: 'AWS:key' },
      requestParameters: { sourceIPAddress: '127.0.0.1' },
      responseElements: { 'x-amz-request-id': 'R1', 'x-amz-id-2': 'H1' },
      s3: {
        s3SchemaVersion: '1.0',
        configurationId: 'one',
        bucket: { name: 'photos', ownerIdentity: { principalId: id }, arn: 'arn:aws:s3:::photos' },
        object: {
          key: 'in/a+b%2B%C3%A9.jpg',
          size: 4,
          eTag: 'e1',
          sequencer: expect.stringMatching(/^[\dA-F]{18}$/),
        },
      },
    };
    expect(await received(dev)).toEqual([{ Records: [record] }]);
  });

  it('follow each kind of successful change, and nothing else', async () => {
    const dev = await start();
    await configure(dev, toQueue());
    await received(dev);
    const sequencers: string[] = [];
    const eventsOf = async (
      line: string,
      answer: unknown[],
      headers: Texts = {},
      body = '',
    ): Promise<string[]> => {
      expect((await call(dev, line, { 'x-mock': JSON.stringify(answer), ...headers }, body)).status).toBe(
        answer[0],
      );
      return (await received(dev)).map(({ Records: [{ eventName, s3: about }] }) => {
        const { sequencer, ...object } = about.object;
        sequencers.push(sequencer);
        return [eventName, ...Object.values(object)].join(' ');
      });
    };
    const copy = { 'x-amz-copy-source': '/photos/a' };
    const result = (root: string): string =>
      `\n <?xml version="1.0"?><${root}><ETag>&quot;e3&quot;</ETag></${root}>`;
    const marker = { 'x-amz-delete-marker': 'true', 'x-amz-version-id': 'v2' };
    const chunked = {
      'content-encoding': 'aws-chunked',
      'x-amz-decoded-content-length': '2',
      host: 'photos.s3.localhost',
    };
    const part = (name: string, value: string): string =>
      `--b\r\nContent-Disposition: form-data; ${name}\r\n\r\n${value}\r\n`;
    const form = `${part('name="Key"', 'up/${filename}')}${part('name="file"; filename="a.txt"', 'data')}--b--\r\n`;
    const batch = '<Delete><Object><Key>a&amp;</Key></Object><Object><Key>b</Key></Object></Delete>';
    const failure = '<Error><Key>b</Key></Error>';
    const marked =
      '<Deleted><Key>a</Key><DeleteMarker>true</DeleteMarker><DeleteMarkerVersionId>v3</DeleteMarkerVersionId></Deleted>';
    const cases: readonly (readonly [string | undefined, ...Parameters<typeof eventsOf>])[] = [
      [
        'ObjectCreated:Put a 2 e v1',
        'PUT /a',
        [200, { etag: 'e', 'x-amz-version-id': 'v1' }],
        chunked,
        '2\r\nhi\r\n0\r\n\r\n',
      ],
      [
        'ObjectCreated:Post up/a.txt 77 e2',
        'POST /photos',
        [303],
        { 'content-type': 'multipart/form-data; boundary=b' },
        form,
      ],
      ['ObjectCreated:Copy b 77 e3', 'PUT /photos/b', [200, {}, result('CopyObjectResult')], copy],
      [
        'ObjectCreated:CompleteMultipartUpload c 77 e3',
        'POST /photos/c?uploadId=1',
        [200, {}, result('CompleteMultipartUploadResult')],
      ],
      ['ObjectRemoved:Delete a', 'DELETE /photos/a', [204]],
      ['ObjectRemoved:DeleteMarkerCreated a v2', 'DELETE /photos/a', [204, marker]],
      ['ObjectRemoved:Delete a v2', 'DELETE /photos/a?versionId=v2', [204, marker]],
      [
        'ObjectRemoved:Delete a%26',
        'POST /photos?delete',
        [200, {}, `<DeleteResult>${failure}</DeleteResult>`],
        {},
        batch,
      ],
      [
        'ObjectRemoved:DeleteMarkerCreated a v3',
        'POST /photos/?delete=',
        [200, {}, `<DeleteResult>${marked}</DeleteResult>`],
        {},
        batch,
      ],
      [undefined, 'PUT /photos/a', [412]],
      [undefined, 'PUT /photos/b', [200, {}, result('Error')], copy],
      [undefined, 'PUT /photos/c?partNumber=1&uploadId=1', [200], copy],
      [undefined, 'POST /photos/c?uploads', [200]],
      [undefined, 'DELETE /photos/c?uploadId=1', [204]],
      [undefined, 'PUT /photos/a?tagging', [200]],
      [undefined, 'DELETE /photos?cors', [204]],
      [undefined, 'DELETE /photos', [409]],
      ['ObjectRemoved:Delete a', 'DELETE /photos/a', [204]],
      [undefined, 'DELETE /photos', [204]],
      [undefined, 'DELETE /photos/a', [204]],
    ];
    for (const [expected, ...given] of cases)
      expect(await eventsOf(...given), given[0]).toEqual(expected === undefined ? [] : [expected]);
    expect(sequencers).toEqual([...new Set(sequencers)].sort());
  });

  it('reach topics and functions, and survive a restart', async () => {
    const invoked: string[] = [];
    const url = await mock(async (incoming, response) =>
      response.end(void invoked.push(await text(incoming))),
    );
    const variables = {
      STORE_PATH: folderWith({}),
      CONNECTORS_AWS_TOPICS: '[{"name": "news", "subscriptions": [{"queue": "uploads"}]}]',
      POLYMQ_CONFIG: join(folderWith({ 'p.yaml': `functions: [{ name: resize, url: "${url}" }]` }), 'p.yaml'),
      CONNECTORS_AWS_OTHER_SERVICES_SECRET_ACCESS_KEY: '',
    };
    const first = await start(variables);
    const topic = `<TopicConfiguration><Topic>arn:aws:sns:eu-west-1:000000000000:news</Topic>${ALL}</TopicConfiguration>`;
    const arn = 'arn:aws:lambda:eu-west-1:000000000000:function:resize';
    await configure(
      first,
      `${topic}<CloudFunctionConfiguration><CloudFunction>${arn}</CloudFunction>${ALL}</CloudFunctionConfiguration>`,
    );
    expect(await received(first, 20)).toMatchObject([{ Message: expect.stringContaining('s3:TestEvent') }]);
    await json(first, 'AmazonSQS.PurgeQueue', { QueueUrl: 'uploads' });
    await first.running.stop();

    const dev = await start(variables);
    await call(dev, 'PUT /photos/a', {
      'x-amz-copy-source': 'photos/b',
      'x-mock': '[200, {}, "<CopyObjectResult/>"]',
    });
    expect(await received(dev, 20)).toMatchObject([
      { Subject: 'Amazon S3 Notification', Message: expect.stringContaining('ObjectCreated:Copy') },
    ]);
    await expect
      .poll(() => invoked, { timeout: 30_000 })
      .toEqual([expect.stringMatching(/^\{"Records":.*"key":"a"/)]);
    expect(dev.logged).toContainEqual(
      expect.stringMatching(/lacks its size.*403.*OTHER_SERVICES_SECRET_ACCESS_KEY/),
    );
    expect(await (await fetch(dev.url('api', '/api/v1/topology'))).text()).not.toContain('stray');
    await configure(dev, '');
    expect((await call(dev, 'GET /photos?notification', S3)).body).toMatch(
      /\/"><\/NotificationConfiguration>$/,
    );
  });

  it.each(['PUT /photos/a', 'DELETE /photos/a'])('fail %s if its event cannot be stored', async (line) => {
    const dev = await start();
    await configure(dev, toQueue());
    await received(dev);
    vi.spyOn(dev.running.broker, 'send').mockRejectedValueOnce(
      new BrokerError('unavailable', 'The disk is full'),
    );
    expect(await call(dev, line, S3)).toMatchObject({
      status: 503,
      body: expect.stringMatching(/ServiceUnavailable.*The disk is full/),
    });
    expect(await call(dev, line, S3)).toMatchObject({ status: 200 });
    expect(await received(dev)).toHaveLength(1);
  });

  it('reach the default bus', async () => {
    const dev = await start();
    const EventPattern = JSON.stringify({ source: ['aws.s3'], detail: { bucket: { name: ['photos'] } } });
    await json(dev, 'AWSEvents.PutRule', { Name: 'all', EventPattern });
    await json(dev, 'AWSEvents.PutTargets', { Rule: 'all', Targets: [{ Id: 'a', Arn: QUEUE }] });
    await configure(dev, '<EventBridgeConfiguration/>');
    await call(dev, 'PUT /photos/a%20b', S3, 'data');
    expect(await received(dev, 20)).toMatchObject([
      {
        'detail-type': 'Object Created',
        region: 'eu-west-1',
        resources: ['arn:aws:s3:::photos'],
        detail: { object: { key: 'a b', size: 4, etag: 'e1' }, reason: 'PutObject', 'request-id': 'R1' },
      },
    ]);
    await call(dev, 'DELETE /photos/a', S3);
    expect(await received(dev, 20)).toMatchObject([
      { 'detail-type': 'Object Deleted', detail: { 'deletion-type': 'Permanently Deleted' } },
    ]);
    await call(dev, 'PUT /photos/a?tagging', S3);
    expect(await received(dev, 20)).toMatchObject([{ 'detail-type': 'Object Tags Added' }]);
  });

  it('follow changes of tags and ACLs', async () => {
    const dev = await start();
    await configure(dev, toQueue('<Event>s3:ObjectTagging:*</Event><Event>s3:ObjectAcl:Put</Event>'));
    await received(dev);
    for (const line of [
      'PUT /photos/a?tagging',
      'GET /photos/a?tagging',
      'PUT /photos?tagging',
      'DELETE /photos/a?tagging',
      'PUT /photos/a?acl',
    ])
      await call(dev, line, S3);
    const records = (await received(dev)).map(({ Records: [one] }) => [
      one.eventName,
      one.eventVersion,
      one.s3.object,
    ]);
    expect(records).toEqual(
      ['ObjectTagging:Put', 'ObjectTagging:Delete', 'ObjectAcl:Put'].map((name) => [
        name,
        '2.3',
        { key: 'a', eTag: 'e2' },
      ]),
    );
  });

  it.each([
    ['s3-filter-overlap,s3-filter-encoding', 400, 0],
    ['', 200, 1],
  ])(
    "with STRICT_POINTS='%s', answer overlapping filters with %i, and send %i events for a plain filter",
    async (STRICT_POINTS, status, events) => {
      const dev = await start({ STRICT_POINTS });
      const below = (prefix: string, event = 'Created:*'): string =>
        toQueue(
          `<Event>s3:Object${event}</Event><Filter><S3Key>${filter('Prefix', prefix)}</S3Key></Filter>`,
        ).replace('<Id>one</Id>', '');
      expect(await configure(dev, below('a') + below('ab', 'Created:Put'))).toMatchObject({ status });
      expect(await configure(dev, below('a=') + below('b%3D') + below('a', 'Removed:*'))).toMatchObject({
        status: 200,
      });
      await received(dev);
      await call(dev, 'PUT /photos/a%3D1', S3);
      expect(await received(dev)).toHaveLength(events);
      await call(dev, 'PUT /photos/b%3D1', S3);
      expect(await received(dev)).toHaveLength(1);
    },
  );

  it('need a destination that exists in strict mode, and otherwise get a warning', async () => {
    const xml = toQueue(ALL, `${QUEUE}2`);
    expect(await configure(await start({ STRICT_ENABLE: 'true' }), xml)).toMatchObject({ status: 400 });
    const dev = await start();
    expect(await configure(dev, xml)).toMatchObject({ status: 200 });
    expect(dev.logged).toContainEqual(expect.stringContaining('(s3-destination-missing)'));
  });

  it('refuse what S3 refuses, and keep the previous configuration', async () => {
    const dev = await start({ CONNECTORS_AWS_LENIENT: 'false' });
    await configure(dev, toQueue());
    const rules = (text: string): string => toQueue(`${ALL}<Filter><S3Key>${text}</S3Key></Filter>`);
    const refusals = [
      ['<QueueConfiguration>', 'MalformedXML'],
      ['<QueueConfigurations/>', 'QueueConfigurations is not known'],
      [toQueue(''), 'has no Event'],
      [toQueue('<Event>s3:ObjectCreated:Putt</Event>'), 'The event is not supported'],
      [toQueue(ALL, 'uploads'), 'The ARN could not be parsed'],
      [toQueue(ALL, `${QUEUE}2`), 'The destination queue does not exist'],
      [toQueue(ALL, `${QUEUE}.fifo`), 'FIFO SQS queues are not supported'],
      [toQueue() + toQueue(), 'IDs must be unique'],
      [toQueue().repeat(101), 'at most 100'],
      [rules(filter('infix', 'a')), 'either prefix or suffix'],
      [rules(filter('prefix', 'a') + filter('Prefix', 'b')), 'more than one prefix'],
      [' '.repeat(8 * 1024 * 1024), 'larger than 8388608 bytes'],
    ] as const;
    for (const [xml, reason] of refusals)
      expect(await configure(dev, xml)).toMatchObject({ status: 400, body: expect.stringContaining(reason) });
    expect(await configure(dev, toQueue(), 'missing')).toMatchObject({
      status: 404,
      body: expect.stringContaining('NoSuchBucket'),
    });
    expect((await call(dev, 'GET /photos?notification', S3)).body).toContain(toQueue());

    const unchecked = { ...S3, 'x-amz-skip-destination-validation': 'true' };
    const later = toQueue('<Event>s3:ObjectRestore:*</Event>', `${QUEUE}2`);
    expect((await configure(dev, later, 'photos', unchecked)).status).toBe(200);
    expect(dev.logged).toContainEqual(expect.stringContaining('asks for s3:ObjectRestore:*'));
  });
});
