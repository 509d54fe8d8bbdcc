import * as events from '@aws-sdk/client-eventbridge';
import * as scheduler from '@aws-sdk/client-scheduler';
import * as sns from '@aws-sdk/client-sns';
import * as sqs from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import { CREDENTIALS } from '../aws/aws-server.ts';
import { linksOfBoth, startRig, testEdits, testFixedFields, testRemovals, type Rig } from './rig.ts';

const arn = (service: string, name: string) => `arn:aws:${service}:kubemq:000000000000:${name}`;
const VOLATILE = /^\$metadata$|Time(stamp)?$|Date$|^(Subscription|ApiDestination|Connection|Secret)Arn$/;
/** The discard port. No test here has a message for it. */
const URL = 'http://127.0.0.1:9/hook';

/** The responses to these commands, without times and random ids. */
async function ask({ port }: Rig, Client: new (options: object) => object, ...commands: object[]) {
  const client = new Client({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { ...CREDENTIALS },
    useQueueUrlAsEndpoint: false,
  }) as { send(command: object): Promise<object>; destroy(): void };
  const responses = await Promise.all(commands.map((one) => client.send(one))).finally(() =>
    client.destroy(),
  );
  const text = JSON.stringify(responses, (key, value: unknown) => (VOLATILE.test(key) ? undefined : value));
  return JSON.parse(text) as unknown[];
}

const readQueue = (QueueUrl: string) => (rig: Rig) =>
  ask(
    rig,
    sqs.SQSClient,
    new sqs.GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }),
    new sqs.ListQueueTagsCommand({ QueueUrl }),
  ).then((read) => [read, rig.broker.queueStats(`sqs.${QueueUrl}` as never)?.settings.deadLetter]);

const tags = { team: 'shop' };
const Policy = { Statement: [{ Effect: 'Allow', Principal: '*', Action: '*', Resource: '*' }] };
const queues = ['jobs', 'failed'];
const pattern = { source: ['shop'] };
const apiKey = { apiKey: { name: 'x-key', value: 'hunter2' } };
const schedule = { name: 'report', expression: 'rate(1 day)', target: { queue: 'jobs' } };

describe('the declared kinds of the AWS connector', () => {
  testEdits('aws', [
    {
      title: 'a queue',
      full: {
        queues: [
          {
            name: 'jobs',
            tags,
            deadLetter: { queue: 'failed', maxReceiveCount: 3 },
            attributes: {
              DelaySeconds: 1,
              MaximumMessageSize: 2_048,
              MessageRetentionPeriod: 600,
              ReceiveMessageWaitTimeSeconds: 2,
              VisibilityTimeout: 5,
              KmsMasterKeyId: 'key',
              KmsDataKeyReusePeriodSeconds: 60,
              RedriveAllowPolicy: { redrivePermission: 'denyAll' },
              Policy,
            },
          },
          'failed',
        ],
      },
      bare: { queues: [{ name: 'jobs', deadLetter: null }, 'failed'] },
      read: readQueue('jobs'),
    },
    {
      title: 'a FIFO queue',
      full: {
        queues: [
          {
            name: 'jobs.fifo',
            attributes: {
              ContentBasedDeduplication: true,
              DeduplicationScope: 'messageGroup',
              FifoThroughputLimit: 'perMessageGroupId',
            },
          },
        ],
      },
      bare: { queues: ['jobs.fifo'] },
      read: readQueue('jobs.fifo'),
    },
    {
      title: 'a topic',
      full: {
        topics: [
          {
            name: 'news.fifo',
            tags,
            attributes: { DisplayName: 'News', Policy, SignatureVersion: 2, ContentBasedDeduplication: true },
          },
        ],
      },
      bare: { topics: ['news.fifo'] },
      read: (rig) =>
        ask(
          rig,
          sns.SNSClient,
          new sns.GetTopicAttributesCommand({ TopicArn: arn('sns', 'news.fifo') }),
          new sns.ListTagsForResourceCommand({ ResourceArn: arn('sns', 'news.fifo') }),
        ),
    },
    {
      title: 'a subscription',
      full: {
        queues,
        topics: [
          {
            name: 'news',
            subscriptions: [
              {
                queue: 'jobs',
                attributes: {
                  RawMessageDelivery: true,
                  FilterPolicy: { order: { kind: ['large'] } },
                  FilterPolicyScope: 'MessageBody',
                  RedrivePolicy: { deadLetterTargetArn: 'failed' },
                },
              },
            ],
          },
        ],
      },
      bare: { queues, topics: [{ name: 'news', subscriptions: ['jobs'] }] },
      read(rig) {
        const SubscriptionArn = arn('sns', rig.broker.registry.list('aws.subscription')[0]!.key);
        return ask(rig, sns.SNSClient, new sns.GetSubscriptionAttributesCommand({ SubscriptionArn }));
      },
    },
    {
      title: 'a bus',
      full: { buses: [{ name: 'shop', description: 'Orders', tags }] },
      bare: { buses: ['shop'] },
      read: (rig) =>
        ask(
          rig,
          events.EventBridgeClient,
          new events.DescribeEventBusCommand({ Name: 'shop' }),
          new events.ListTagsForResourceCommand({ ResourceARN: arn('events', 'event-bus/shop') }),
        ),
    },
    {
      title: 'a rule of the default bus',
      full: {
        buses: [
          {
            name: 'default',
            rules: [
              {
                name: 'all',
                pattern: { source: ['till'] },
                schedule: 'rate(1 day)',
                enabled: false,
                description: 'Everything',
                tags,
                targets: [
                  { queue: 'jobs', inputPath: '$.detail', deadLetterQueue: 'failed' },
                  { topic: 'news', retry: { maximumRetryAttempts: 3 } },
                ],
              },
            ],
          },
        ],
      },
      bare: { buses: [{ name: 'default', rules: [{ name: 'all', pattern }] }] },
      read: (rig) =>
        ask(
          rig,
          events.EventBridgeClient,
          new events.DescribeRuleCommand({ Name: 'all' }),
          new events.ListTargetsByRuleCommand({ Rule: 'all' }),
          new events.ListTagsForResourceCommand({ ResourceARN: arn('events', 'rule/all') }),
        ),
    },
    {
      title: 'an archive',
      full: {
        buses: [{ name: 'shop', archives: [{ name: 'old', pattern, retentionDays: 3, description: 'Old' }] }],
      },
      bare: { buses: [{ name: 'shop', archives: ['old'] }] },
      read: (rig) =>
        ask(
          rig,
          events.EventBridgeClient,
          new events.DescribeArchiveCommand({ ArchiveName: 'old' }),
          new events.ListRulesCommand({ EventBusName: 'shop' }),
        ),
    },
    {
      title: 'an API destination',
      full: {
        apiDestinations: [
          {
            name: 'crm',
            url: `${URL}/full`,
            method: 'PUT',
            ratePerSecond: 5,
            description: 'Customers',
            auth: { oauth: { url: URL, clientId: 'id', clientSecret: 'hunter2', body: { scope: 'all' } } },
          },
        ],
      },
      bare: { apiDestinations: [{ name: 'crm', url: URL, auth: apiKey }] },
      read: (rig) =>
        ask(
          rig,
          events.EventBridgeClient,
          new events.DescribeApiDestinationCommand({ Name: 'crm' }),
          new events.DescribeConnectionCommand({ Name: 'crm' }),
        ),
    },
    {
      title: 'a schedule and its group',
      full: {
        scheduleGroups: [{ name: 'billing', tags }],
        schedules: [
          {
            name: 'report',
            group: 'billing',
            expression: 'cron(0 9 1 * ? *)',
            timezone: 'Europe/Paris',
            start: '2099-01-01',
            end: '2099-06-01',
            flexibleWindowMinutes: 5,
            enabled: false,
            description: 'Monthly',
            target: {
              queue: 'jobs',
              input: 'due',
              deadLetterQueue: 'failed',
              retry: { maximumRetryAttempts: 1 },
            },
          },
        ],
      },
      bare: { scheduleGroups: ['billing'], schedules: [{ ...schedule, group: 'billing' }] },
      read: (rig) =>
        ask(
          rig,
          scheduler.SchedulerClient,
          new scheduler.GetScheduleCommand({ Name: 'report', GroupName: 'billing' }),
          new scheduler.ListTagsForResourceCommand({
            ResourceArn: arn('scheduler', 'schedule-group/billing'),
          }),
        ),
    },
  ]);

  const archived = { name: 'news.fifo', attributes: { ArchivePolicy: { MessageRetentionPeriod: 1 } } };
  testFixedFields('aws', [
    [['attributes.ArchivePolicy'], { topics: [archived] }, { topics: [{ name: 'news.fifo', tags }] }],
    [['bus'], { buses: [{ name: 'a', archives: ['old'] }] }, { buses: [{ name: 'b', archives: ['old'] }] }],
  ]);

  testRemovals('aws', [
    ['sqs-queue', { queues }, { isStore: true, channels: 1 }],
    ['sns-topic', { topics: [archived] }, { isStore: false, channels: 1 }],
    [
      'sns-subscription',
      { topics: [{ name: 'news', subscriptions: [URL] }] },
      { isStore: false, channels: 1 },
    ],
    ['eventbridge-bus', { buses: ['shop'] }, { isStore: false, channels: 1 }],
    ['eventbridge-archive', { buses: [{ name: 'shop', archives: ['old'] }] }, { isStore: true, channels: 1 }],
    [
      'eventbridge-rule',
      { buses: [{ name: 'shop', rules: [{ name: 'all', pattern, targets: ['jobs'] }] }] },
      { isStore: false, channels: 0 },
    ],
    [
      'eventbridge-destination',
      { apiDestinations: [{ name: 'crm', url: URL, auth: apiKey }] },
      { isStore: false, channels: 0 },
    ],
    ['scheduler-schedule', { schedules: [schedule] }, { isStore: false, channels: 0 }],
  ]);

  it('keeps a schedule group while it has schedules or pending deliveries', async () => {
    const rig = await startRig('aws');
    const [group] = await rig.apply({ schedules: [{ ...schedule, group: 'billing' }] });
    const removal = () => rig.remove('scheduler-group', 'billing', true);
    await expect(removal()).rejects.toThrow('it still has schedules');
    await rig.hold(group!.queues[0]!);
    await rig.remove('scheduler-schedule', 'billing:report', true);
    await expect(removal()).rejects.toThrow('is not empty');
    await rig.remove('scheduler-group', 'billing', false);
    expect(rig.present('scheduler-group', 'billing')).toBeUndefined();
  });

  it('keeps a topic that has a subscription, and a bus that has a rule', async () => {
    const rig = await startRig('aws');
    await rig.apply({
      topics: [{ name: 'news', subscriptions: ['jobs'] }],
      buses: [{ name: 'shop', rules: [{ name: 'all', pattern }] }],
    });
    await expect(rig.remove('sns-topic', 'news', true)).rejects.toThrow('it still has subscriptions');
    await expect(rig.remove('eventbridge-bus', 'shop', true)).rejects.toThrow('it still has rules');
  });

  it('resets the default bus and the default group in place of removing them', async () => {
    const rig = await startRig('aws');
    const lists = { buses: [{ name: 'default', tags }], scheduleGroups: [{ name: 'default', tags }] };
    for (const { kind, id, state } of await rig.apply(lists)) {
      expect(state).toEqual({ tags });
      await rig.remove(kind, id, false);
      expect(rig.present(kind, id)?.state).toEqual({ tags: {} });
    }
  });

  it('implies a group once, and only if no entry declares it', async () => {
    const groups = ['a', 'a', 'b', 'default'];
    const all = await (
      await startRig('aws')
    ).wanted({
      scheduleGroups: ['b'],
      schedules: groups.map((group, i) => ({ ...schedule, name: `s${i}`, group })),
    });
    const found = all.filter(({ kind }) => kind === 'scheduler-group');
    expect(found.map(({ definition, isImplied }) => [definition['name'], isImplied])).toEqual([
      ['b', undefined],
      ['a', true],
    ]);
  });

  it('takes a name wherever it takes an ARN, and links to what is named even if it is missing', async () => {
    const file = (to: (service: string, name: string, type?: string) => string) => ({
      queues: [
        { name: 'jobs', deadLetter: { queue: to('sqs', 'failed'), maxReceiveCount: 2 } },
        {
          name: 'failed',
          attributes: {
            RedriveAllowPolicy: { redrivePermission: 'byQueue', sourceQueueArns: [to('sqs', 'jobs')] },
            Policy: {
              Statement: {
                Resource: to('sqs', 'failed'),
                Condition: { ArnEquals: { 'aws:SourceArn': [to('sns', 'news'), to('events', 'rule/all')] } },
              },
            },
          },
        },
      ],
      topics: [
        {
          name: 'news',
          subscriptions: [
            {
              queue: to('sqs', 'q1'),
              attributes: { RedrivePolicy: { deadLetterTargetArn: to('sqs', 'q2') } },
            },
          ],
        },
      ],
      buses: [
        {
          name: 'shop',
          archives: ['old'],
          rules: [
            {
              name: 'all',
              pattern,
              targets: [
                { queue: to('sqs', 'q3'), deadLetterQueue: to('sqs', 'q4') },
                { bus: to('events', 'default', 'event-bus/') },
              ],
            },
          ],
        },
      ],
      schedules: [
        { ...schedule, group: 'g', target: { topic: to('sns', 't'), deadLetterQueue: to('sqs', 'q5') } },
      ],
    });
    const long = file(
      (service, name, type = '') => `arn:aws:${service}:us-east-1:000000000000:${type}${name}`,
    );
    expect(
      await linksOfBoth(
        'aws',
        file((_, name) => name),
        long,
      ),
    ).toEqual([
      'sqs-queue > dead-letter sqs-queue failed',
      'sns-subscription > source sns-topic news',
      'sns-subscription > target sqs-queue q1',
      'sns-subscription > dead-letter sqs-queue q2',
      'eventbridge-rule > source eventbridge-bus shop',
      'eventbridge-rule > target sqs-queue q3',
      'eventbridge-rule > dead-letter sqs-queue q4',
      'eventbridge-archive > source eventbridge-bus shop',
      'scheduler-schedule > source scheduler-group g',
      'scheduler-schedule > target sns-topic t',
      'scheduler-schedule > dead-letter sqs-queue q5',
    ]);
  });

  it('reads a name in the namespace of the resource that has it', async () => {
    const rig = await startRig('aws', { namespaces: { enable: true } });
    const place = { region: 'eu-west-1', accountId: '111122223333' };
    const attributes = { RedrivePolicy: { deadLetterTargetArn: 'failed' } };
    const resources = await rig.apply({
      queues: [
        { name: 'jobs', ...place, deadLetter: { queue: 'failed', maxReceiveCount: 2 } },
        { name: 'failed', ...place },
      ],
      topics: [{ name: 'news', ...place, subscriptions: [{ queue: 'jobs', attributes }] }],
    });
    expect(resources.flatMap(({ links }) => links.map(({ id }) => id))).toEqual(
      ['failed', 'news', 'jobs', 'failed'].map((name) => `@111122223333/eu-west-1/${name}`),
    );
    expect(resources.at(-1)?.state['attributes']).toEqual(attributes);
  });

  it('hides secrets in states, and shows that they have changed', async () => {
    const rig = await startRig('aws');
    const statesWith = async (value: string) => {
      const resources = await rig.apply({
        topics: [{ name: 'news', subscriptions: [URL.replace('//', `//user:${value}@`)] }],
        apiDestinations: [{ name: 'crm', url: URL, auth: { apiKey: { name: 'x-key', value } } }],
      });
      expect(JSON.stringify(resources)).not.toContain(value);
      return resources.slice(1).map(({ state }) => state);
    };
    const [before, after] = [await statesWith('hunter2'), await statesWith('hunter3')];
    for (const i of [0, 1]) expect(after[i]).not.toEqual(before[i]);
  });

  it('refuses a queue with both forms of a redrive policy', async () => {
    const rig = await startRig('aws');
    const jobs = {
      name: 'jobs',
      deadLetter: { queue: 'a', maxReceiveCount: 1 },
      attributes: { RedrivePolicy: '' },
    };
    await expect(rig.wanted({ queues: [jobs] })).rejects.toThrow('only one of them');
  });
});
