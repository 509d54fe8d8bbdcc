// What an import must not leave out, and what it must not call an omission.
import { dirname } from 'node:path';
import {
  GetSubscriptionAttributesCommand,
  ListSubscriptionsCommand,
  SNSClient,
  SubscribeCommand,
} from '@aws-sdk/client-sns';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { urlOf } from '../../support/broker/server.ts';
import { converted, polymq, written } from './rig.ts';

const LAMBDA = ['--lambda-endpoint', 'http://127.0.0.1:9'];

/** Imports the first file, or its folder if that is a `.tf` file. `skipped` has the places of the omissions. */
async function run(files: Record<string, string | Buffer>, ...args: string[]) {
  const first = written(files);
  const { code, out, error } = await polymq([
    'import',
    first.endsWith('.tf') ? dirname(first) : first,
    ...args,
  ]);
  expect(code, error).toBe(0);
  const skipped = Array.from(error.matchAll(/(\S+)(?: \(.*\))?: skipped: /g), ([, place]) => place);
  const config = parse(out);
  return { ...config, ...config.connectors, skipped };
}

const template = (resources: string, more = ''): Record<string, string> => ({
  'template.yaml': `
Parameters: { Nine: { Type: Number, Default: 9 }, Unknown: { Type: String } }
Conditions: { Never: !Equals [a, b], Unsure: !Equals [a, !Ref Unknown] }
${more}
Resources:
  Jobs: { Type: AWS::SQS::Queue }
${resources.replace(/^ */gm, (indent) => indent.slice(2))}`,
});

const hook = (policy: string): Record<string, string> =>
  template(`
    Sales: { Type: AWS::SNS::Topic }
    Hook:
      Type: AWS::SNS::Subscription
      Properties: { TopicArn: !Ref Sales, Protocol: http, Endpoint: "http://127.0.0.1:9/", DeliveryPolicy: ${policy} }`);

const arm = (...resources: object[]): string =>
  JSON.stringify({
    $schema: 'https://schema.management.azure.com/schemas/2019-04-01/deploymentTemplate.json#',
    resources: [{ type: 'Microsoft.ServiceBus/namespaces/queues', name: 'bus/jobs' }, ...resources],
  });

describe('a field that is unknown, invalid or written in another way', () => {
  it("gives SNS's client the DeliveryPolicy that the CDK wrote", async () => {
    const policy = '{ healthyRetryPolicy: { numRetries: !Ref Nine, backoffFunction: EXPONENTIAL } }';
    const { running, notes } = await converted(written(hook(policy)));
    expect(notes).toEqual([]);
    const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
    const sns = new SNSClient({ endpoint: urlOf(running, 'aws'), region: 'us-east-1', credentials });
    onTestFinished(() => sns.destroy());
    const [{ TopicArn, Protocol, Endpoint }] = (await sns.send(new ListSubscriptionsCommand())).Subscriptions;
    // An unconfirmed subscription shows its ARN only to a repeated Subscribe.
    const { SubscriptionArn } = await sns.send(
      new SubscribeCommand({ TopicArn, Protocol, Endpoint, ReturnSubscriptionArn: true }),
    );
    const { Attributes } = await sns.send(new GetSubscriptionAttributesCommand({ SubscriptionArn }));
    expect(JSON.parse(Attributes.DeliveryPolicy).healthyRetryPolicy).toMatchObject({
      numRetries: 9,
      backoffFunction: 'exponential',
    });
  });

  it.each([
    ['numRetries', '!Ref Unknown'],
    ['numRetries', '1000'],
    ['jitter', 'true'],
  ])('leaves the rest of a DeliveryPolicy: %s: %s', async (key, value) => {
    const { aws, skipped } = await run(
      hook(
        `{ healthyRetryPolicy: { minDelayTarget: 60, ${key}: ${value}, maxDelayTarget: 90 }, throttlePolicy: { maxReceivesPerSecond: "5" } }`,
      ),
    );
    expect(aws.topics[0].subscriptions[0].attributes.DeliveryPolicy).toEqual({
      healthyRetryPolicy: { minDelayTarget: 60, maxDelayTarget: 90 },
      throttlePolicy: { maxReceivesPerSecond: 5 },
    });
    expect(skipped).toEqual([`Hook.DeliveryPolicy.healthyRetryPolicy.${key}`]);
  });

  it("leaves a dead-letter queue, a rule's target and a topic in CloudFormation", async () => {
    const { aws, skipped } = await run(
      template(`
    Main: { Type: AWS::SQS::Queue, Properties: { RedrivePolicy: { deadLetterTargetArn: !GetAtt Jobs.Arn, maxReceiveCount: !Ref Unknown } } }
    Sales: { Type: AWS::SNS::Topic, Properties: { DataProtectionPolicy: !If [Unsure, {}, !Ref AWS::NoValue] } }
    Rule:
      Type: AWS::Events::Rule
      Properties:
        EventPattern: { source: [shop] }
        Targets: [{ Id: a, Arn: !GetAtt Jobs.Arn, RetryPolicy: { MaximumRetryAttempts: !Ref Nine, MaximumEventAgeInSeconds: !Ref Unknown } }]`),
    );
    expect(aws.queues[1].deadLetter).toEqual({ queue: 'Jobs', maxReceiveCount: 10 });
    expect(aws.topics).toEqual([{ name: 'Sales' }]);
    expect(aws.buses[0].rules[0].targets).toEqual([
      { id: 'a', queue: 'Jobs', retry: { maximumRetryAttempts: 9 } },
    ]);
    expect(skipped).toEqual([
      'Main.RedrivePolicy.maxReceiveCount',
      'Sales.DataProtectionPolicy',
      'Rule.Targets[0].RetryPolicy.MaximumEventAgeInSeconds',
    ]);
  });

  it("leaves its siblings in Terraform's policies and blocks, but not in a filter or a value that is computed from it", async () => {
    const { aws, pubSub, skipped } = await run({
      'main.tf': `
        variable "unknown" {}
        resource "aws_sqs_queue" "dead" { name = "dead" }
        resource "aws_sqs_queue" "main" {
          name = "main"
          redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = var.unknown })
        }
        resource "aws_sns_topic" "sales" {
          name = "sales"
          delivery_policy = jsonencode({ http = { defaultHealthyRetryPolicy = { numRetries = var.unknown, backoffFunction = "LINEAR" } } })
        }
        resource "aws_sns_topic" "derived" {
          name = "derived"
          delivery_policy = replace(jsonencode({ http = { disableSubscriptionOverrides = true, a = var.unknown } }), "true", "false")
        }
        resource "aws_sns_topic_subscription" "filtered" {
          topic_arn = aws_sns_topic.sales.arn
          protocol = "sqs"
          endpoint = aws_sqs_queue.main.arn
          filter_policy = jsonencode({ a = ["b"], c = var.unknown })
        }
        resource "google_pubsub_subscription" "push" {
          name = "push"
          topic = "sales"
          push_config {
            push_endpoint = "https://example.test/"
            oidc_token { service_account_email = var.unknown }
          }
          dead_letter_policy {
            dead_letter_topic = "projects/polymq/topics/dead"
            max_delivery_attempts = var.unknown
          }
          retry_policy {
            minimum_backoff = "1s"
            maximum_backoff = var.unknown
          }
        }`,
    });
    expect(aws.queues[1].deadLetter).toEqual({ queue: 'dead', maxReceiveCount: 10 });
    expect(aws.topics).toEqual([
      {
        name: 'sales',
        attributes: {
          DeliveryPolicy: { http: { defaultHealthyRetryPolicy: { backoffFunction: 'linear' } } },
        },
      },
      { name: 'derived' },
    ]);
    expect(pubSub.subscriptions[0]).toMatchObject({
      pushConfig: { pushEndpoint: 'https://example.test/' },
      deadLetterPolicy: { deadLetterTopic: 'projects/polymq/topics/dead' },
      retryPolicy: { minimumBackoff: '1s' },
    });
    expect(skipped).toEqual([
      'aws_sqs_queue.main.redrive_policy.maxReceiveCount',
      'aws_sns_topic.sales.delivery_policy.http.defaultHealthyRetryPolicy.numRetries',
      'aws_sns_topic.derived.delivery_policy',
      'aws_sns_topic_subscription.filtered',
      'google_pubsub_subscription.push.dead_letter_policy.max_delivery_attempts',
      'google_pubsub_subscription.push.retry_policy.maximum_backoff',
      'google_pubsub_subscription.push.push_config.oidc_token',
    ]);
  });

  it('leaves its siblings in an ARM template', async () => {
    const properties = { lockDuration: '[utcNow()]', maxDeliveryCount: 3, forwardTo: '[null()]' };
    const { serviceBus, skipped } = await run({
      'main.json': arm({ type: 'Microsoft.ServiceBus/namespaces/queues', name: 'bus/a', properties }),
    });
    expect([serviceBus.queues[1], skipped]).toEqual([{ name: 'a', maxDeliveryCount: 3 }, ['a.lockDuration']]);
  });
});

describe('a function', () => {
  const cut = (arn: string): string => `!Select [6, !Split [":", ${arn}]]`;
  const ARN = 'arn:aws:lambda:us-east-1:000000000000:function';

  it.each([
    `!Join [":", [${cut('!Ref Live')}, live]]`,
    `!Join [":", [${cut('!Ref Release')}, !GetAtt Release.Version]]`,
    `!Join [":", [${cut('!Ref Worker.Alias')}, !Select [7, !Split [":", !Ref Worker.Alias]]]]`,
    '!Ref Live',
    '!GetAtt Live.AliasArn',
    '!GetAtt Release.FunctionArn',
    '!Ref Worker.Version',
    '!Ref WorkerAliasblue',
    '!Sub "${Worker.Arn}:$LATEST"',
    '!Sub "${Worker}:7"',
    '"000000000000:function:Worker:live"',
  ])('gets its trigger in CloudFormation as %s', async (name) => {
    const { triggers, functions } = await run(
      template(`
    Worker: { Type: AWS::Serverless::Function, Properties: { Timeout: 7, AutoPublishAlias: blue } }
    Release: { Type: AWS::Lambda::Version, Properties: { FunctionName: !GetAtt Worker.Arn } }
    Live: { Type: AWS::Lambda::Alias, Properties: { Name: !Ref Unknown, FunctionName: !Ref Worker } }
    Poller: { Type: AWS::Lambda::EventSourceMapping, Properties: { EventSourceArn: !GetAtt Jobs.Arn, FunctionName: ${name} } }`),
      ...LAMBDA,
    );
    expect([triggers, functions]).toMatchObject([[{ function: 'Worker' }], [{ name: 'Worker', timeout: 7 }]]);
  });

  it.each(['!Ref Live', '!Ref Release', `"${ARN}:Worker:$LATEST.PUBLISHED"`])(
    'is a subscriber and a target as %s',
    async (arn) => {
      const { aws } = await run(
        template(`
    Worker: { Type: AWS::Lambda::Function }
    Release: { Type: AWS::Lambda::Version, Properties: { FunctionName: !Ref Worker } }
    Live: { Type: AWS::Lambda::Alias, Properties: { Name: live, FunctionName: !Ref Worker } }
    Sales: { Type: AWS::SNS::Topic, Properties: { Subscription: [{ Protocol: lambda, Endpoint: ${arn} }] } }
    Rule: { Type: AWS::Events::Rule, Properties: { ScheduleExpression: rate(1 day), Targets: [{ Id: a, Arn: ${arn} }] } }`),
        ...LAMBDA,
      );
      expect(aws.topics[0].subscriptions).toEqual([{ function: 'Worker' }]);
      expect(aws.buses[0].rules[0].targets).toEqual([{ id: 'a', function: 'Worker' }]);
    },
  );

  it('gets its trigger in Terraform under every name', async () => {
    const names = [
      'aws_lambda_alias.live.arn',
      'aws_lambda_alias.live.id',
      'data.aws_lambda_alias.live.arn',
      'aws_lambda_function.worker.qualified_arn',
      '"${aws_lambda_function.worker.arn}:${aws_lambda_function.worker.version}"',
      '"${aws_lambda_alias.live.function_name}:live"',
    ];
    const alias =
      '"aws_lambda_alias" "live" {\nname = var.unknown\nfunction_name = aws_lambda_function.worker.arn\n}';
    const mappings = names.map(
      (name, at) =>
        `resource "aws_lambda_event_source_mapping" "m${at}" {\nevent_source_arn = "arn:aws:sqs:us-east-1:0:q${at}"\nfunction_name = ${name}\n}`,
    );
    const { triggers, skipped } = await run(
      {
        'main.tf': [
          'variable "unknown" {}',
          'resource "aws_lambda_function" "worker" { function_name = "worker" }',
          `resource ${alias}`,
          `data ${alias}`,
          ...mappings,
        ].join('\n'),
      },
      ...LAMBDA,
    );
    expect([triggers.map((one) => one.function), skipped]).toEqual([names.map(() => 'worker'), []]);
  });

  it('gets its trigger through the alias that Serverless generates', async () => {
    const { triggers } = await run(
      {
        'serverless.yml': `
service: shop
functions: { worker: { provisionedConcurrency: 1 } }
resources:
  Resources:
    Poller:
      Type: AWS::Lambda::EventSourceMapping
      Properties: { EventSourceArn: "arn:aws:sqs:us-east-1:0:jobs", FunctionName: !Ref WorkerProvConcLambdaAlias }`,
      },
      ...LAMBDA,
    );
    expect(triggers).toMatchObject([{ queue: 'jobs', function: 'shop-dev-worker' }]);
  });
});

describe('what a file switches off', () => {
  const STRICT = ['--strict-points', 'import-skipped'];

  it('is no omission in CloudFormation', async () => {
    const types = [
      'SQS::Queue',
      'SNS::TopicPolicy',
      'Pipes::Pipe',
      'Lambda::Function',
      'Serverless::Function',
      'CloudFormation::Stack',
    ];
    const { aws } = await run(
      template(`
${types.map((type, at) => `    Off${at}: { Type: AWS::${type}, Condition: Never, Stray: 1 }`).join('\n')}
    Poller:
      Type: AWS::Lambda::EventSourceMapping
      Properties:
        EventSourceArn: !GetAtt Jobs.Arn
        FunctionName: worker
        Enabled: false
        BisectBatchOnFunctionError: false
        MetricsConfig: !If [Never, { Metrics: [EventCount] }, !Ref AWS::NoValue]`),
      ...STRICT,
    );
    expect(aws.queues).toEqual([{ name: 'Jobs' }]);
  });

  it("is no omission among SAM's events and settings", async () => {
    const { skipped, aws } = await run(
      template(`
    Worker:
      Type: AWS::Serverless::Function
      Properties:
        DeadLetterQueue: !If [Never, { Type: SQS }, !Ref AWS::NoValue]
        Events:
          Off: !If [Never, { Type: SQS }, !Ref AWS::NoValue]
          Sales: { Type: SNS, Properties: { Topic: "arn:aws:sns:us-east-1:0:sales" } }`),
      ...LAMBDA,
    );
    expect([skipped, aws.topics[0].subscriptions]).toEqual([['Worker'], [{ function: 'Worker' }]]);
  });

  it('gets no rights through a role that is switched off', async () => {
    const { aws } = await run(
      template(`
    Rule:
      Type: AWS::Events::Rule
      Properties: { ScheduleExpression: rate(1 day), Targets: [{ Id: a, Arn: !GetAtt Jobs.Arn, RoleArn: !Ref AWS::NoValue }] }`),
    );
    expect(aws.queues).toEqual([{ name: 'Jobs' }]);
  });

  it('is no omission in Serverless', async () => {
    const text = `
service: shop
functions: { worker: { condition: Never, events: [{ sqs: "arn:aws:sqs:us-east-1:0:off" }] } }
resources: { Conditions: { Never: !Equals [a, b] }, Resources: { Jobs: { Type: AWS::SQS::Queue } } }`;
    expect((await run({ 'serverless.yml': text }, ...STRICT)).aws.queues).toEqual([{ name: 'Jobs' }]);
  });

  it('is no omission in Terraform', async () => {
    const text = `
      resource "aws_sqs_queue" "jobs" { name = "jobs" }
      resource "aws_pipes_pipe" "off" { count = 0 }
      resource "google_cloud_scheduler_job" "off" { for_each = {} }
      module "off" {
        source = "terraform-aws-modules/sqs/aws"
        create = false
        something_new = 1
      }`;
    expect((await run({ 'main.tf': text }, ...STRICT)).aws.queues).toEqual([{ name: 'jobs' }]);
  });

  it('is no omission in an ARM template', async () => {
    const text = arm(
      { type: 'Microsoft.EventGrid/topics', name: 'a', condition: '[equals(1, 2)]' },
      {
        type: 'Microsoft.ServiceBus/namespaces/authorizationRules',
        name: 'bus/a',
        copy: { name: 'c', count: 0 },
      },
      { type: 'Microsoft.ServiceBus/namespaces/queues', name: '[null()]', condition: false },
    );
    expect((await run({ 'main.json': text }, ...STRICT)).serviceBus.queues).toEqual([{ name: 'jobs' }]);
  });

  it('is an omission if the condition is not known', async () => {
    expect((await run(template('    Maybe: { Type: AWS::SQS::Queue, Condition: Unsure }'))).skipped).toEqual([
      'Maybe',
    ]);
  });
});

describe('a folder', () => {
  const TERRAFORM = { 'main.tf': 'resource "aws_sqs_queue" "a" { name = "terraform" }' };

  it('gives the templates beside its Terraform files, and no other file', async () => {
    const { aws, serviceBus } = await run({
      ...TERRAFORM,
      ...template(''),
      'other.json': '\ufeff{"Resources":{"Other":{"Type":"AWS::SQS::Queue"}}}',
      'serverless.yml': 'service: shop\nresources:\n  Resources:\n    Shop: { Type: AWS::SQS::Queue }',
      'azure.json': arm(),
      'package.json': '{}',
      'state.json': JSON.stringify({ body: '{"Resources":{"Quoted":{"Type":"AWS::SQS::Queue"}}}' }),
    });
    expect(aws.queues.map(({ name }) => name).sort()).toEqual(['Jobs', 'Other', 'Shop', 'terraform']);
    expect(serviceBus.queues).toEqual([{ name: 'jobs' }]);
  });

  it('gives its templates also without Terraform files, and each once', async () => {
    const file = written(template(''));
    const { out, error } = await polymq(['import', dirname(file), file]);
    expect([parse(out).connectors.aws.queues, error]).toEqual([[{ name: 'Jobs' }], '']);
  });

  it('reports a template that cannot be read', async () => {
    const text = `\ufeffResources:\n  Jobs: { Type: AWS::SQS::Queue }`;
    const folder = dirname(written({ ...TERRAFORM, 'stack.yaml': Buffer.from(text, 'utf16le') }));
    expect(await polymq(['import', folder])).toMatchObject({
      code: 2,
      error: expect.stringMatching(/stack\.yaml.*UTF/),
    });
  });
});
