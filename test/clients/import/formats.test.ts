import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { PublishCommand, SNSClient } from '@aws-sdk/client-sns';
import { ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { converted, polymq, sample, written } from './rig.ts';

/** A server of this test, and the number of requests that it got. */
async function listener(): Promise<{ readonly url: string; readonly requests: () => number }> {
  let requests = 0;
  const server = createServer((_, response) => {
    requests++;
    response.end('queues { fetched { } }');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests: () => requests };
}

describe('importing an ElasticMQ file', () => {
  it('converts queues, durations, substitutions and settings, and lists the rest', async () => {
    const { yaml, notes } = await converted(sample('elasticmq.conf'));
    expect(yaml.connectors.aws).toEqual({
      enable: true,
      port: 9400,
      region: 'eu-west-1',
      accountId: '000000000042',
      queues: [
        {
          name: 'invoices',
          attributes: { VisibilityTimeout: 120, DelaySeconds: 1, ReceiveMessageWaitTimeSeconds: 3 },
          tags: { team: 'billing', 'cost-center': '007' },
          deadLetter: { queue: 'invoices-failed', maxReceiveCount: 2 },
        },
        { name: 'invoices-failed' },
        {
          name: 'steps.fifo',
          attributes: { ContentBasedDeduplication: true },
          deadLetter: { queue: 'steps-failed.fifo', maxReceiveCount: 5 },
        },
        { name: 'steps-failed.fifo' },
      ],
    });
    expect(notes).toEqual([
      'slow: skipped: Polymq has no such setting',
      'queues.invoices.delay: 1500 milliseconds were rounded down to 1 seconds',
      expect.stringMatching(/^queues.invoices.copyTo: skipped/),
    ]);
  });

  it('reads local includes and environment variables, and keeps the default port', async () => {
    const file = written({
      'main.conf': 'include "more"\nqueues.a.delay = 1s\nqueues.a.delay = ${?DELAY}',
      'more.conf': 'queues { b.fifo { } }',
    });
    const { yaml } = await converted(file, [], { DELAY: '9 seconds' });
    expect(yaml.connectors.aws).toMatchObject({
      port: 9324,
      queues: [{ name: 'b.fifo' }, { name: 'a', attributes: { DelaySeconds: 9 } }],
    });
  });

  it('neither fetches a URL nor runs a script that an include names', async () => {
    const { url, requests } = await listener();
    const includes = [
      `url("${url}/a.conf")`,
      `"${url}/b.conf"`,
      '"code.js"',
      'script("code.js")',
      `{ url: "${url}/c.conf" }`,
    ];
    const file = written({
      'main.conf': `${includes.map((one) => `include ${one}\n`).join('')}queues { a { } }`,
      'code.js': 'module.exports = { queues: { computed: {} } };',
    });
    const { yaml, notes } = await converted(file);
    expect(yaml.connectors.aws['queues']).toEqual([{ name: 'a' }]);
    expect(notes).toHaveLength(includes.length);
    expect(requests()).toBe(0);
  });

  it('leaves out what SQS would refuse, so that the broker starts', async () => {
    const text = `queues {
      "a b" { }
      slow { delay = 1 hour, deadLettersQueue { name = elsewhere, maxReceiveCount = 1 } }
      ordered { fifo = true, deadLettersQueue { name = slow, maxReceiveCount = 1 } }
    }`;
    const { yaml, notes } = await converted(written({ q: text }));
    expect(yaml.connectors.aws['queues']).toEqual([
      { name: 'slow', deadLetter: { queue: 'elsewhere', maxReceiveCount: 1 } },
      { name: 'ordered.fifo' },
      { name: 'elsewhere' },
    ]);
    expect(notes.join('\n')).toMatch(
      /a b: skipped[^]*DelaySeconds: skipped[^]*'elsewhere' is not defined[^]*both be FIFO/,
    );
  });
});

describe('importing a GoAws file', () => {
  it('converts the Local environment with its defaults', async () => {
    const { yaml, notes } = await converted(sample('goaws.yaml'));
    expect(yaml.connectors.aws).toEqual({
      enable: true,
      port: 4200,
      accountId: '100010001000',
      queues: [
        {
          name: 'jobs',
          attributes: { VisibilityTimeout: 40 },
          deadLetter: { queue: 'jobs-failed', maxReceiveCount: 3 },
        },
        { name: 'jobs-failed', attributes: { VisibilityTimeout: 12 } },
        { name: 'audit', attributes: { VisibilityTimeout: 12 } },
      ],
      topics: [
        {
          name: 'alerts',
          subscriptions: [
            { queue: 'jobs', attributes: { RawMessageDelivery: true, FilterPolicy: { level: ['high'] } } },
            { queue: 'audit' },
          ],
        },
      ],
    });
    expect(notes).toEqual([expect.stringMatching(/^Staging: skipped: .*--stage/)]);
  });

  it('converts the environment that --stage names', async () => {
    const { yaml } = await converted(sample('goaws.yaml'), ['--stage', 'Staging']);
    expect(yaml.connectors.aws['queues']).toEqual([{ name: 'staged' }]);
    expect((await polymq(['import', sample('goaws.yaml'), '--stage', 'x'])).error).toContain(
      'one of Local, Staging',
    );
  });
});

describe('importing a template', () => {
  it('computes names, conditions and attributes, and lists what it skips', async () => {
    const { yaml, notes } = await converted(sample('template.yaml'));
    expect(yaml.connectors.aws['queues']).toEqual([
      {
        name: 'test-tickets-us-east-1',
        attributes: { VisibilityTimeout: 15 },
        tags: { team: 'support', version: '1.10' },
        deadLetter: { queue: 'Failed', maxReceiveCount: 3 },
      },
      { name: 'Failed' },
      { name: 'Steps.fifo' },
    ]);
    expect(notes.map((note) => note.split(': skipped: ')[0])).toEqual([
      'Tickets.KmsMasterKeyId',
      'News.Subscription[1]',
      'Worker.Events.FromTickets',
      'Worker (AWS::Serverless::Function)',
      '1 skipped as not a messaging resource: AWS::KMS::Key',
    ]);
    expect(yaml['triggers']).toBeUndefined();
  });

  it('gives subscriptions that filter and deliver', async () => {
    const { running } = await converted(sample('template.yaml'));
    const options = {
      endpoint: urlOf(running, 'aws'),
      region: 'us-east-1',
      credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
    };
    const [sns, sqs] = [new SNSClient(options), new SQSClient(options)];
    for (const priority of [1, 5])
      await sns.send(
        new PublishCommand({
          TopicArn: 'arn:aws:sns:us-east-1:000000000000:test-news',
          Message: JSON.stringify({ ticket: { priority } }),
        }),
      );
    const { Messages = [] } = await sqs.send(
      new ReceiveMessageCommand({
        QueueUrl: `${options.endpoint}/000000000000/test-tickets-us-east-1`,
        MaxNumberOfMessages: 10,
        WaitTimeSeconds: 20,
      }),
    );
    expect(Messages.map(({ Body }) => Body)).toEqual(['{"ticket":{"priority":5}}']);
  });

  it('takes parameters, and makes triggers when it has a Lambda endpoint', async () => {
    const { url } = await listener();
    const { yaml } = await converted(
      sample('template.yaml'),
      ['--parameter', 'Env=live', '--lambda-endpoint', url],
      { AWS_REGION: 'eu-west-1' },
    );
    const queue = 'live-tickets-eu-west-1';
    expect(yaml).toMatchObject({
      connectors: {
        aws: {
          queues: [
            { name: queue, attributes: { VisibilityTimeout: 300, DelaySeconds: 10 } },
            { name: 'Failed' },
            { name: 'Pager' },
          ],
        },
      },
      functions: [{ name: 'Worker', endpoint: url }],
      triggers: [
        { queue, function: 'Worker', batchSize: 4, functionResponseTypes: ['ReportBatchItemFailures'] },
      ],
    });
  });

  it('converts what the CDK synthesizes', async () => {
    const { yaml } = await converted(sample('Shop.template.json'), [
      '--lambda-endpoint',
      (await listener()).url,
    ]);
    expect(yaml).toMatchObject({
      connectors: { aws: { topics: [{ name: 'Shop-sales', subscriptions: [{ queue: 'Cart4A7E3555' }] }] } },
      triggers: [
        { queue: 'Cart4A7E3555', function: 'Packer11', maximumConcurrency: 2, functionResponseTypes: [] },
      ],
    });
  });

  it('names a queue by its logical id when a parameter has no value, and skips an invalid filter', async () => {
    const text = `Parameters: { Name: { Type: String } }
Resources:
  Inbox: { Type: AWS::SQS::Queue, Properties: { QueueName: !Ref Name } }
  Source:
    Type: AWS::Lambda::EventSourceMapping
    Properties: { EventSourceArn: !GetAtt Inbox.Arn, FunctionName: f, FilterCriteria: { Filters: [{ Pattern: '{"a":1}' }] } }`;
    const { yaml, notes } = await converted(written({ t: text }), [
      '--lambda-endpoint',
      (await listener()).url,
    ]);
    expect(yaml.connectors.aws['queues']).toEqual([{ name: 'Inbox' }]);
    expect(notes).toEqual([
      expect.stringContaining('--parameter Name=VALUE'),
      expect.stringMatching(/^Source: skipped: filterCriteria/),
    ]);
  });
});

describe('importing a serverless.yml', () => {
  it('resolves variables and converts events', async () => {
    const { url } = await listener();
    const { yaml } = await converted(sample('serverless.yml'), ['--lambda-endpoint', url]);
    const name = 'mail-dev-send-mail';
    expect(yaml).toMatchObject({
      connectors: {
        aws: {
          queues: [{ name: 'mail-dev-outbox', attributes: { VisibilityTimeout: 20 } }],
          topics: [{ name: 'bounces', subscriptions: [{ function: name }] }],
        },
      },
      functions: [{ name, endpoint: url }],
      triggers: [
        {
          queue: 'mail-dev-outbox',
          function: name,
          batchSize: 2,
          filterCriteria: { filters: [{ pattern: '{"body":{"kind":["letter"]}}' }] },
        },
      ],
    });
  });

  it.for([
    ['prod', 120],
    ['other', 5],
  ] as const)('follows the stage %s and the environment', async ([stage, VisibilityTimeout]) => {
    const { yaml } = await converted(sample('serverless.yml'), ['--stage', stage], { OUTBOX: 'out' });
    expect(yaml.connectors.aws['queues']).toEqual([
      { name: `mail-${stage}-out`, attributes: { VisibilityTimeout } },
    ]);
  });

  it('reads YAML files, but no JavaScript, and survives a variable that refers to itself', async () => {
    const file = written({
      'serverless.yml':
        'service: s\ncustom: { a: "${self:custom.a}" }\nresources:\n  - ${file(./queues.yml)}\n  - ${file(./more.js):all}',
      'queues.yml':
        'Resources:\n  Q:\n    Type: AWS::SQS::Queue\n    Properties:\n      QueueName: ${self:service}-q\n      DelaySeconds: ${self:custom.a}',
    });
    const { yaml, notes } = await converted(file);
    expect(yaml.connectors.aws['queues']).toEqual([{ name: 's-q' }]);
    expect(notes).toEqual([
      expect.stringContaining('more.js is not read'),
      expect.stringMatching(/^Q.DelaySeconds: .*refers to itself/),
    ]);
  });
});

describe('importing RabbitMQ definitions', () => {
  it('keeps the topology, users and policies, and lists what belongs to plug-ins', async () => {
    const { running, notes } = await converted(sample('definitions.json'));
    expect(notes).toEqual([
      'exchanges[1] (lottery): skipped: unsupported exchange type x-random',
      "bindings[1] (lottery): skipped: the exchange 'lottery' was not imported",
      'parameters[0] (mover): skipped: invalid shovel: src-uri is missing; dest-uri is missing',
    ]);
    const login = {
      hostname: '127.0.0.1',
      port: running.address('amqp').port,
      vhost: 'sales',
      username: 'shop',
    };
    await expect(connect({ ...login, password: 'wrong' })).rejects.toThrow(/403/);
    const connection = await connect({ ...login, password: 'pa${ss}' });
    const channel = await connection.createConfirmChannel();
    for (const body of ['old', 'new']) {
      channel.publish('events', 'order.paid', Buffer.from(body));
      await channel.waitForConfirms();
    }
    const message = await channel.get('orders:new', { noAck: true });
    await connection.close();
    expect(message && message.content.toString()).toBe('new');
  });
});

describe('polymq import', () => {
  it.for(['elasticmq.conf', 'goaws.yaml', 'template.yaml', 'serverless.yml', 'definitions.json'])(
    'recognizes %s by its content, also with a byte order mark and Windows line endings',
    async (name) => {
      const text = `\ufeff${readFileSync(sample(name), 'utf8').replaceAll('\n', '\r\n')}`;
      const { code, out } = await polymq(['import', written({ 'file.txt': text })]);
      expect({ code, out }).toEqual({ code: 0, out: (await polymq(['import', sample(name)])).out });
    },
  );

  it.for([
    ['', /the file is empty/],
    ['title: notes', /the format is not recognized/],
    ['services:\n  sqs:\n    image: x', /looks like a Docker Compose file/],
    ['connectors:\n  aws:\n    queues: [a]', /looks like a Polymq configuration file/],
    ['queues {\n  a {\n', /not valid HOCON: The object is not closed/],
    ['queues { a { delay = ${DELAY} } }', /file:1: \$\{DELAY\} has no value/],
    ['queues { a { delay = "1" | eval { expr: "1" } } }', /a value contains "\|"/],
    ['include "file.conf"\nqueues { }', /more than 32 includes/],
    ['Resources:\n\tQ: 1', /file:2: not valid YAML/],
    ['Resources:\n  Q: { Type: AWS::SQS::Queue, Properties: { QueueName: !GetAtt Q.QueueName } }', /cycle/],
    ['{ "users": [{ "password": "x" }] }', /users\[0\]: name is missing/],
    ['{ "rabbit_version": "4.0.0", "queues": {} }', /queues must be a list/],
  ] as const)('refuses %j', async ([text, message]) => {
    const { code, out, error } = await polymq(['import', written({ file: text, 'file.conf': text })]);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(error).toMatch(message);
  });

  it('says that a file is missing', async () => {
    const { code, error } = await polymq(['import', join(dirname(written({ a: '' })), 'b')]);
    expect(code).toBe(2);
    expect(error).toContain('cannot be read');
  });
});
