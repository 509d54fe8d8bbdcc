import { describe, expect, it } from 'vitest';
import { converted, written } from './rig.ts';

/** Converts a file and starts a broker from the result. No rule is due or matched, so nothing connects to an endpoint. */
const imported = (text: string) =>
  converted(written({ file: text }), ['--lambda-endpoint', 'http://localhost:3001']);

describe('EventBridge and Scheduler resources', () => {
  it('say what becomes of a bus in another account or region', async () => {
    const { yaml, notes } = await imported(`
Resources:
  Rule:
    Type: AWS::Events::Rule
    Properties:
      EventPattern: { source: [shop] }
      Targets:
        - { Id: account, Arn: 'arn:aws:events:us-east-1:111122223333:event-bus/default' }
        - { Id: region, Arn: 'arn:aws:events:eu-west-1:000000000000:event-bus/default' }
        - { Id: central, Arn: 'arn:aws:events:us-east-1:111122223333:event-bus/central' }`);
    expect(yaml.connectors.aws.buses[0].rules[0].targets).toEqual([{ id: 'central', bus: 'central' }]);
    for (const i of [0, 1])
      expect(String(notes)).toContain(
        `Rule.Targets[${i}]: skipped: it would be the rule's own bus 'default'`,
      );
    expect(String(notes)).toContain("the bus 'central' of the account 111122223333 becomes the local bus");
  });

  it('are imported from CloudFormation', async () => {
    const { yaml, notes } = await imported(`
Resources:
  Rule:
    Type: AWS::Events::Rule
    Properties:
      EventBusName: !GetAtt Bus.Arn
      EventPattern: { source: [shop], detail: { total: [{ numeric: ['>', 10] }] } }
      Targets:
        - { Id: q, Arn: !GetAtt Q.Arn, InputPath: $.detail, RetryPolicy: { MaximumRetryAttempts: '2' }, DeadLetterConfig: { Arn: !GetAtt Dead.Arn } }
        - { Id: h, Arn: !GetAtt Hook.Arn, RoleArn: !GetAtt Role.Arn }
        - { Id: m, Arn: !Ref Machine }
        - { Id: bad, Arn: !GetAtt Q.Arn, Input: not json }
  Bus: { Type: AWS::Events::EventBus, Properties: { Name: orders } }
  Q: { Type: AWS::SQS::Queue }
  Dead: { Type: AWS::SQS::Queue }
  Role: { Type: AWS::IAM::Role }
  Machine: { Type: AWS::StepFunctions::StateMachine }
  All: { Type: AWS::Events::Archive, Properties: { SourceArn: !GetAtt Bus.Arn, RetentionDays: 7 } }
  Login: { Type: AWS::Events::Connection, Properties: { AuthParameters: { ApiKeyAuthParameters: { ApiKeyName: k, ApiKeyValue: v } } } }
  Hook:
    Type: AWS::Events::ApiDestination
    Properties: { ConnectionArn: !GetAtt Login.Arn, HttpMethod: PUT, InvocationEndpoint: 'https://hooks.invalid/x' }
  Group: { Type: AWS::Scheduler::ScheduleGroup }
  Nightly:
    Type: AWS::Scheduler::Schedule
    Properties:
      GroupName: !Ref Group
      ScheduleExpression: cron(0 2 * * ? 2150)
      ScheduleExpressionTimezone: Europe/Paris
      FlexibleTimeWindow: { Mode: FLEXIBLE, MaximumWindowInMinutes: 5 }
      Target: { Arn: !GetAtt Bus.Arn, RoleArn: !GetAtt Role.Arn, EventBridgeParameters: { Source: s, DetailType: d } }
  BadPattern: { Type: AWS::Events::Rule, Properties: { EventPattern: { source: shop } } }
  UnknownPattern: { Type: AWS::Events::Rule, Properties: { EventPattern: { source: [!ImportValue x] } } }
  BadRate: { Type: AWS::Events::Rule, Properties: { ScheduleExpression: rate(1 minutes) } }
  BadZone:
    Type: AWS::Scheduler::Schedule
    Properties: { ScheduleExpression: rate(1 day), ScheduleExpressionTimezone: Mars, Target: { Arn: !GetAtt Q.Arn } }`);
    const { buses, apiDestinations, schedules } = yaml.connectors.aws;
    const targets = [
      {
        id: 'q',
        queue: 'Q',
        inputPath: '$.detail',
        retry: { maximumRetryAttempts: 2 },
        deadLetterQueue: 'Dead',
      },
      { id: 'h', apiDestination: 'Hook' },
    ];
    const pattern = '{"source":["shop"],"detail":{"total":[{"numeric":[">",10]}]}}';
    expect(buses).toEqual([
      {
        name: 'orders',
        rules: [{ name: 'Rule', pattern, targets }],
        archives: [{ name: 'All', retentionDays: 7 }],
      },
    ]);
    expect(apiDestinations).toEqual([
      {
        name: 'Hook',
        url: 'https://hooks.invalid/x',
        method: 'PUT',
        auth: { apiKey: { name: 'k', value: 'v' } },
      },
    ]);
    expect(schedules).toEqual([
      {
        name: 'Nightly',
        group: 'Group',
        expression: 'cron(0 2 * * ? 2150)',
        timezone: 'Europe/Paris',
        flexibleWindowMinutes: 5,
        target: { bus: 'orders', source: 's', detailType: 'd' },
      },
    ]);
    const skipped = notes.filter((note) => note.includes(': skipped')).map((note) => note.split(/[: ]/)[0]);
    expect(skipped).toEqual([
      'Rule.Targets[2]',
      'Rule.Targets[3]',
      'BadPattern',
      'UnknownPattern',
      'BadRate',
      'BadZone',
    ]);
  });

  it("are made of SAM's events", async () => {
    const { yaml } = await imported(`
Resources:
  F:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        A: { Type: EventBridgeRule, Properties: { EventBusName: shop, Pattern: { source: [a] }, DeadLetterConfig: { Type: SQS } } }
        B: { Type: CloudWatchEvent, Properties: { Pattern: { source: [b] }, InputPath: $.detail } }
        C: { Type: Schedule, Properties: { Schedule: rate(1 day), Name: daily, Enabled: false, Input: '{"a":1}' } }
        D: { Type: ScheduleV2, Properties: { ScheduleExpression: at(2150-01-01T00:00:00) } }`);
    expect(yaml.connectors.aws).toMatchObject({
      queues: [{ name: 'FAQueue' }],
      buses: [
        { name: 'shop', rules: [{ name: 'FA', targets: [{ function: 'F', deadLetterQueue: 'FAQueue' }] }] },
        {
          name: 'default',
          rules: [
            { name: 'FB', pattern: '{"source":["b"]}', targets: [{ inputPath: '$.detail' }] },
            { name: 'daily', schedule: 'rate(1 day)', enabled: false, targets: [{ input: '{"a":1}' }] },
          ],
        },
      ],
      schedules: [{ name: 'FD', target: { function: 'F' } }],
    });
  });

  it("are made of Serverless's events", async () => {
    const { yaml, notes } = await imported(`
service: s
provider: { name: aws }
functions:
  f:
    events:
      - eventBridge:
          eventBus: shop
          pattern: { source: [a] }
          inputTransformer: { inputPathsMap: { t: $.time }, inputTemplate: '{"t": <t>}' }
          retryPolicy: { maximumEventAge: 60 }
      - cloudwatchEvent: { event: { source: [b] }, enabled: false }
      - schedule: rate(2 days)
      - schedule: { rate: [cron(0 1 * * ? 2150), cron(0 2 * * ? 2150)], input: { body: { a: 1 } } }
      - schedule: { method: scheduler, rate: cron(0 3 * * ? 2150), timezone: Asia/Tokyo }`);
    const transformed = {
      function: 's-dev-f',
      inputTransformer: { paths: { t: '$.time' } },
      retry: { maximumEventAgeInSeconds: 60 },
    };
    expect(yaml.connectors.aws).toMatchObject({
      buses: [
        { name: 'shop', rules: [{ pattern: '{"source":["a"]}', targets: [transformed] }] },
        {
          name: 'default',
          rules: [
            { pattern: '{"source":["b"]}', enabled: false },
            { schedule: 'rate(2 days)' },
            { schedule: 'cron(0 1 * * ? 2150)', targets: [{ input: '{"body":"{\\"a\\":1}"}' }] },
            { schedule: 'cron(0 2 * * ? 2150)' },
          ],
        },
      ],
      schedules: [{ timezone: 'Asia/Tokyo', target: { function: 's-dev-f' } }],
    });
    expect(notes).toEqual([expect.stringContaining('Polymq does not run functions')]);
  });
});
