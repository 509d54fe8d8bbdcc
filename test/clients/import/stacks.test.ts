import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { polymq, written } from './rig.ts';

interface Entry {
  readonly name: string;
  readonly attributes?: object;
  readonly deadLetter?: object;
  readonly subscriptions?: readonly object[];
}

/** Imports `paths`, or the first of `files`. It only converts, so nothing connects to the Lambda endpoint. */
async function imported(files: Record<string, string>, paths = Object.keys(files).slice(0, 1)) {
  const folder = dirname(written(files));
  const { code, out, error } = await polymq([
    'import',
    ...paths.map((path) => join(folder, path)),
    '--lambda-endpoint',
    'http://localhost:3001',
  ]);
  const { connectors, triggers, functions } = (parse(out) ?? {}) as {
    connectors?: { aws: { region?: string; queues?: Entry[]; topics?: Entry[] } };
    triggers?: object[];
    functions?: object[];
  };
  const queueNames = connectors?.aws.queues?.map(({ name }) => name).sort();
  return { code, ...connectors?.aws, queueNames, triggers, functions, notes: error };
}

const TOPICS = `
Resources: { News: { Type: AWS::SNS::Topic } }
Outputs: { Arn: { Value: !Ref News, Export: { Name: !Sub '\${AWS::StackName}:NewsArn' } } }`;
const QUEUES = `
Resources:
  Inbox: { Type: AWS::SQS::Queue }
  S: { Type: AWS::SNS::Subscription, Properties: { Protocol: sqs, Endpoint: !GetAtt Inbox.Arn, TopicArn: !ImportValue 'Topics:NewsArn' } }`;
const SUBSCRIBED = [{ name: 'News', subscriptions: [{ queue: 'Inbox' }] }];
const SERVICE = 'service: shop\nprovider: { name: aws }\n';

describe('stacks that are imported together', () => {
  const files = { 'Topics.template.json': TOPICS, 'Queues.template.json': QUEUES };

  it.for([Object.keys(files), Object.keys(files).reverse()])(
    "see each other's exports (%s first)",
    async (paths) => {
      expect(await imported(files, paths)).toMatchObject({ topics: SUBSCRIBED, notes: '' });
    },
  );

  it('see the outputs of a stack through ${cf:…}', async () => {
    const service = `${SERVICE}functions: { f: { events: [{ sns: { arn: '\${cf:Topics.Arn}' } }] } }`;
    const both = { 'serverless.yml': service, 'Topics.template.json': TOPICS };
    const { topics } = await imported(both, Object.keys(both));
    expect(topics).toEqual([{ name: 'News', subscriptions: [{ function: 'shop-dev-f' }] }]);
  });

  it('keep apart unnamed queues with the same logical id', async () => {
    const same = 'Resources: { Q: { Type: AWS::SQS::Queue } }';
    const { queueNames, notes } = await imported({ 'a.yaml': same, 'b.yaml': same }, ['a.yaml', 'b.yaml']);
    expect(queueNames).toEqual(['a-Q', 'b-Q']);
    expect(notes).toContain('another stack has the same logical id');
  });

  it('are refused when their exports form a cycle', async () => {
    const stack = (own: string, other: string): string =>
      `Resources: { Q${own}: { Type: AWS::SQS::Queue, Properties: { QueueName: !ImportValue ${other} } } }\n` +
      `Outputs: { O: { Value: !GetAtt Q${own}.QueueName, Export: { Name: ${own} } } }`;
    const { code, notes } = await imported({ a: stack('a', 'b'), b: stack('b', 'a') }, ['a', 'b']);
    expect([code, notes]).toEqual([2, expect.stringContaining('cycle')]);
  });
});

describe('a nested stack', () => {
  const child = `
Parameters: { Topic: { Type: String }, Delay: { Type: Number, Default: 1 } }
Resources:
  Q: { Type: AWS::SQS::Queue, Properties: { DelaySeconds: !Ref Delay } }
  S: { Type: AWS::SNS::Subscription, Properties: { Protocol: sqs, Endpoint: !GetAtt Q.Arn, TopicArn: !Ref Topic } }
Outputs: { Arn: { Value: !GetAtt Q.Arn } }`;
  const root = `
Conditions: { Never: !Equals [a, b] }
Resources:
  T: { Type: AWS::SNS::Topic }
  A: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: ./child.yaml, Parameters: { Topic: !Ref T, Delay: 5 } } }
  B: { Type: AWS::Serverless::Application, Properties: { Location: child.yaml, Parameters: { Topic: !Ref T } } }
  C: { Type: AWS::CloudFormation::Stack, Condition: Never, Properties: { TemplateURL: child.yaml } }
  D: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: 'https://bucket.example/x.yaml' } }
  E: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: root.yaml } }
  Main:
    Type: AWS::SQS::Queue
    Properties: { RedrivePolicy: { deadLetterTargetArn: !GetAtt B.Outputs.Arn, maxReceiveCount: 2 } }`;

  it.for([['root.yaml'], ['child.yaml', 'root.yaml']])(
    'gets parameters and gives outputs (%#)',
    async (paths) => {
      const { queues, topics, notes } = await imported({ 'root.yaml': root, 'child.yaml': child }, paths);
      expect(queues).toEqual([
        { name: 'Main', deadLetter: { queue: 'B-Q', maxReceiveCount: 2 } },
        { name: 'A-Q', attributes: { DelaySeconds: 5 } },
        { name: 'B-Q', attributes: { DelaySeconds: 1 } },
      ]);
      expect(topics).toEqual([{ name: 'T', subscriptions: [{ queue: 'A-Q' }, { queue: 'B-Q' }] }]);
      expect(notes).not.toContain('C: skipped');
      expect(notes).toContain('D: skipped: its template is not a local file');
      expect(notes).toContain('E: skipped: its template includes itself');
    },
  );
});

it('imports the stacks of a cdk.out folder, with their names, region and nested stacks', async () => {
  const hash = 'a'.repeat(64);
  const stack = (templateFile: string, stackName: string): object => ({
    type: 'aws:cloudformation:stack',
    environment: 'aws://unknown-account/eu-north-1',
    properties: { templateFile, stackName },
  });
  const artifacts = {
    A: stack('A.template.json', 'Queues'),
    B: stack('B.template.json', 'Topics'),
    Tree: {},
  };
  const nested = {
    Type: 'AWS::CloudFormation::Stack',
    Properties: { TemplateURL: `https://s3.example/${hash}.json` },
  };
  const files = {
    'manifest.json': JSON.stringify({ version: '36.0.0', artifacts }),
    'A.template.json': JSON.stringify({ Resources: { N: nested } }),
    'A.assets.json': JSON.stringify({ files: { [hash]: { source: { path: 'N.nested.template.json' } } } }),
    'N.nested.template.json': QUEUES,
    'B.template.json': TOPICS,
    'Stale.template.json': 'Resources: { Old: { Type: AWS::SQS::Queue } }',
  };
  expect(await imported(files, ['.'])).toMatchObject({
    region: 'eu-north-1',
    topics: SUBSCRIBED,
    queueNames: ['Inbox'],
  });
});

describe("a template that only SAM's parser accepts", () => {
  const queue = (properties: string): Record<string, string> => ({
    't.yaml': `Resources:\n  Q:\n    Type: AWS::SQS::Queue\n    Properties:\n${properties}\n  Last:\n    Type: AWS::SQS::Queue\n`,
  });

  it('uses the last of two equal keys, with a warning', async () => {
    const { queues, notes } = await imported(queue('      DelaySeconds: 1\n      DelaySeconds: 9'));
    expect(queues?.[0]).toEqual({ name: 'Q', attributes: { DelaySeconds: 9 } });
    expect(notes).toContain('line 6: the key DelaySeconds is already set on line 5');
  });

  it.for([
    ['a map', '      Tags: {\n      "a": "b c"\n      }'],
    ['nested brackets', '      Tags: [{\nKey: a, # it\'s ]\n  Value: "b c"\n}\n]'],
    ['quoted text', '      Tags:\n        a: "b\n      c"'],
    ['quoted text in a list', "      Tags:\n      - { Key: a, Value: 'b\nc' }"],
    ['a comment without a space', '      Tags: { a: "b c" }# note'],
  ] as const)('is imported whole with loose indentation of %s', async ([, properties]) => {
    const { queues } = await imported(queue(properties));
    expect(queues).toEqual([{ name: 'Q', tags: { a: 'b c' } }, { name: 'Last' }]);
  });

  it('is still refused with a bracket that is never closed', async () => {
    expect(await imported(queue('      Tags: {\n      a: b'))).toMatchObject({ code: 2 });
  });
});

it("makes SAM's generated queue a FIFO queue for a FIFO topic", async () => {
  const template = `
Resources:
  T: { Type: AWS::SNS::Topic, Properties: { FifoTopic: true } }
  Fn: { Type: AWS::Serverless::Function, Properties: { Events: { E: { Type: SNS, Properties: { Topic: !Ref T, SqsSubscription: true } } } } }`;
  expect(await imported({ template })).toMatchObject({
    topics: [{ subscriptions: [{ queue: 'FnEQueue.fifo' }] }],
    triggers: [{ queue: 'FnEQueue.fifo' }],
  });
});

describe('a serverless.yml', () => {
  const MAILS = 'Mails: { Type: AWS::SQS::Queue, Properties: { QueueName: mails, DelaySeconds: 1 } }';

  it('merges what later parts and extensions add to a resource or a function', async () => {
    const service = `${SERVICE}
functions:
  - f: { events: [{ sqs: { arn: !GetAtt Mails.Arn } }, { sns: notes }] }
  - f: { timeout: 9 }
resources:
  - Resources: { ${MAILS} }
  - Resources:
      Mails: { Properties: { VisibilityTimeout: 70 } }
      FEventSourceMappingSQSMails: { Properties: { BatchSize: 2 } }
  - extensions:
      Mails: { Properties: { DelaySeconds: 4 } }
      SNSTopicNotes: { Properties: { DisplayName: Notes } }`;
    const { notes, ...result } = await imported({ service });
    expect(result).toMatchObject({
      queues: [{ name: 'mails', attributes: { DelaySeconds: 4, VisibilityTimeout: 70 } }],
      topics: [{ name: 'notes', attributes: { DisplayName: 'Notes' } }],
      functions: [{ timeout: 9 }],
      triggers: [{ batchSize: 2 }],
    });
    expect(notes).not.toContain('no Type');
  });

  it("gives its region to the broker's ARNs, and names none if it has none", async () => {
    const resources = `resources: { Resources: { ${MAILS} } }`;
    const service = `service: s\nprovider: { region: eu-west-3 }\n${resources}`;
    expect((await imported({ service })).region).toBe('eu-west-3');
    expect((await imported({ service: SERVICE + resources })).region).toBeUndefined();
  });

  it('resolves the references of serverless-pseudo-parameters', async () => {
    const service = `${SERVICE}plugins: [serverless-pseudo-parameters]
functions: { f: { events: [{ sqs: { arn: '#{Mails.Arn}' } }] } }
resources: { Resources: { ${MAILS}, B: { Type: AWS::SQS::Queue, Properties: { QueueName: '#{AWS::StackName}-b' } } } }`;
    expect(await imported({ service })).toMatchObject({
      queueNames: ['mails', 'shop-dev-b'],
      triggers: [{ queue: 'mails' }],
    });
  });

  it("creates Lift's queues with their workers, and names the plug-in for other constructs", async () => {
    const service = `${SERVICE}constructs:
  mails: { type: queue, maxRetries: 5, worker: { handler: m.run, timeout: 10 } }
  site: { type: static-website }`;
    expect(await imported({ service })).toMatchObject({
      queues: [
        {
          name: 'shop-dev-mails',
          attributes: { VisibilityTimeout: 60 },
          deadLetter: { queue: 'shop-dev-mails-dlq', maxReceiveCount: 5 },
        },
        { name: 'shop-dev-mails-dlq' },
      ],
      triggers: [{ queue: 'shop-dev-mails', function: 'shop-dev-mailsWorker', batchSize: 1 }],
      notes: expect.stringContaining(
        'constructs.site: skipped: of the constructs of the plug-in serverless-lift',
      ),
    });
  });

  it.for([
    ['serverless.ts', 'export default { service: "shop" };', 'serverless print'],
    ['serverless.js', 'module.exports = {\n  service: "shop",\n  provider: {},\n};', 'serverless print'],
    ['stack.ts', 'import * as cdk from "aws-cdk-lib";', 'cdk synth'],
  ] as const)('is not run when it is a program (%s)', async ([name, text, advice]) => {
    expect(await imported({ [name]: text })).toMatchObject({
      code: 2,
      notes: expect.stringContaining(advice),
    });
  });
});
