import type { Target } from '@aws-sdk/client-eventbridge';
import type { CreateScheduleCommandInput, Target as ScheduleTarget } from '@aws-sdk/client-scheduler';
import { describe, expect, it } from 'vitest';
import { arnOf } from '../../eventbridge/rig.ts';
import { schedule } from '../../scheduler/rig.ts';
import { DAY, RoleArn, useBroker, type Rig } from './rig.ts';

/** AWS accepts these requests, or may. */
const WARNINGS = [
  'sns-filter-keys',
  'sns-filter-number',
  'sns-message-structure-keys',
  'events-escaped-placeholder',
  'scheduler-escaped-placeholder',
];
const TURNED_OFF = ['sns-topic-missing', 'sqs-purged-recently', 'events-reserved-tag'];

const [strict, chosen, lenient, unused, overridden] = [
  await useBroker(true, {}, WARNINGS),
  await useBroker(
    true,
    {},
    TURNED_OFF.map((point) => `-${point}`),
  ),
  await useBroker(false),
  await useBroker(false),
  await useBroker(true, { lenient: true, purgeWaitSeconds: 0, recreateWaitSeconds: 0 }),
];

type Request = (rig: Rig) => Promise<unknown>;

const ELSEWHERE = 'arn:aws:sqs:eu-west-1:000000000000:dead';
const WILDCARD = { a: [{ wildcard: 'a*' }] };
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const keys = (count: number, value: unknown) => Object.fromEntries(times(count, (i) => [`k${i}`, value]));
const redrive = (deadLetterTargetArn: string) => ({
  RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 }),
});
const policy = (statement: object) => ({ Policy: JSON.stringify({ Statement: [statement] }) });
const filter = (value: object) => ({ FilterPolicyScope: 'MessageBody', FilterPolicy: JSON.stringify(value) });

const queue =
  (QueueName: string, Attributes: Record<string, string>): Request =>
  ({ sqs }) =>
    sqs.createQueue({ QueueName, Attributes });
const subscription =
  (Attributes: Record<string, string>): Request =>
  async ({ sns }) => {
    const { TopicArn } = await sns.createTopic({ Name: 'news' });
    return sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', 'jobs'), Attributes });
  };
/* A warning comes once for each resource, so each request has a rule or a schedule of its own. */
let serial = 0;
const pattern =
  (value: object): Request =>
  ({ rule }) =>
    rule('default', `r${serial++}`, value);
const target =
  (fields: Partial<Target>): Request =>
  ({ rule }) =>
    rule('default', `r${serial++}`, { source: ['shop'] }, { Arn: arnOf('sqs', 'jobs'), ...fields });
const targetOfRuleWithRole =
  (Arn: string): Request =>
  async ({ events }) => {
    const Rule = `r${serial++}`;
    await events.putRule({ Name: Rule, EventPattern: '{"source":["shop"]}', RoleArn });
    return events.putTargets({ Rule, Targets: [{ Id: '1', Arn }] });
  };
const template = (InputTemplate: string, InputPathsMap: Record<string, string> = { id: '$.id' }): Request =>
  target({ InputTransformer: { InputTemplate, InputPathsMap } });
const scheduled =
  (fields: Partial<ScheduleTarget>, more: Partial<CreateScheduleCommandInput> = {}): Request =>
  ({ scheduler }) =>
    scheduler.createSchedule(schedule(`s${serial++}`, 'rate(1 day)', { Input: '{}', ...fields }, more));
const inTurn =
  (count: number, request: (rig: Rig, i: number) => Promise<unknown>): Request =>
  async (rig) => {
    for (let i = 0; i < count; i++) await request(rig, i);
  };

/** The points that a setting decides, with AWS's error. */
const WITH_SETTINGS: readonly (readonly [point: string, error: string, request: Request])[] = [
  ['sqs-dead-letter-queue-missing', 'QueueDoesNotExist', queue('a', redrive(arnOf('sqs', 'none')))],
  [
    'sqs-dead-letter-queue-type',
    'InvalidParameterValue',
    queue('a.fifo', { FifoQueue: 'true', ...redrive(arnOf('sqs', 'dead')) }),
  ],
  [
    'sqs-purged-recently',
    'PurgeQueueInProgress',
    inTurn(2, ({ sqs, endpoint }) => sqs.purgeQueue({ QueueUrl: `${endpoint}/000000000000/jobs` })),
  ],
  [
    'sqs-deleted-recently',
    'QueueDeletedRecently',
    inTurn(2, async ({ sqs }) =>
      sqs.deleteQueue({ QueueUrl: (await sqs.createQueue({ QueueName: 'a' })).QueueUrl }),
    ),
  ],
  [
    'sns-topic-missing',
    'NotFound',
    ({ sns }) =>
      sns.subscribe({ TopicArn: arnOf('sns', 'none'), Protocol: 'sqs', Endpoint: arnOf('sqs', 'jobs') }),
  ],
];

const REFUSED: typeof WITH_SETTINGS = [
  ...WITH_SETTINGS,
  ['sqs-dead-letter-queue-region', 'InvalidParameterValue', queue('a', redrive(ELSEWHERE))],
  ['sqs-policy-quota', 'OverLimit', queue('a', policy({ Principal: { AWS: times(51, String) } }))],
  [
    'sqs-policy-quota',
    'OverLimit',
    ({ sqs, endpoint }) =>
      sqs.setQueueAttributes({
        QueueUrl: `${endpoint}/000000000000/jobs`,
        Attributes: policy({ Condition: { ArnEquals: keys(11, 'x') } }),
      }),
  ],
  [
    'sns-filter-keys',
    'InvalidParameter',
    subscription(filter({ a: keys(3, [1]), $or: [{ b: [1] }, { c: [1] }, { d: [1] }] })),
  ],
  [
    'sns-filter-wildcards',
    'InvalidParameter',
    subscription(filter({ a: times(11, (i) => ({ wildcard: `${i}*` })) })),
  ],
  ['sns-filter-number', 'InvalidParameter', subscription(filter({ a: [{ numeric: ['>', 2e9] }] }))],
  [
    'sns-dead-letter-queue-region',
    'InvalidParameter',
    subscription({ RedrivePolicy: JSON.stringify({ deadLetterTargetArn: ELSEWHERE }) }),
  ],
  [
    'sns-message-structure-keys',
    'InvalidParameter',
    async ({ sns }) =>
      sns.publish({
        TopicArn: (await sns.createTopic({ Name: 'news' })).TopicArn,
        MessageStructure: 'json',
        Message: '{"default":"a","default":"b"}',
      }),
  ],
  [
    'events-resource-length',
    'Validation',
    ({ put }) => put('default', {}, { Resources: ['x'.repeat(2049)] }),
  ],
  ['events-pattern-syntax', 'InvalidEventPattern', pattern({ a: [{ cidr: '10.0.0.1/32' }] })],
  [
    'events-pattern-syntax',
    'InvalidEventPattern',
    ({ events }) =>
      events.createArchive({
        ArchiveName: 'a',
        EventSourceArn: arnOf('events', 'event-bus/default'),
        EventPattern: '{"a":[{"anything-but":["x",5]}]}',
      }),
  ],
  ['events-pattern-size', 'Validation', pattern({ a: ['x'.repeat(2048)] })],
  ['events-rule-quota', 'LimitExceeded', inTurn(301, pattern({ a: [1] }))],
  ['events-wildcard-rule-quota', 'LimitExceeded', inTurn(31, pattern(WILDCARD))],
  [
    'events-bus-quota',
    'LimitExceeded',
    inTurn(101, ({ events }, i) => events.createEventBus({ Name: `b${i}` })),
  ],
  ['events-reserved-bus-name', 'Validation', ({ events }) => events.createEventBus({ Name: 'aws.mine' })],
  [
    'events-bus-has-rules',
    'Validation',
    async ({ events, rule }) => {
      await events.createEventBus({ Name: 'b' });
      await rule('b', 'r', WILDCARD);
      await events.deleteEventBus({ Name: 'b' });
    },
  ],
  [
    'events-reserved-tag',
    'Validation',
    ({ events }) => events.createEventBus({ Name: 'b', Tags: [{ Key: 'aws:x', Value: '' }] }),
  ],
  ['events-input-template', 'Validation', template('hello <id>')],
  ['events-input-template', 'Validation', template('{"a": <id>')],
  ['events-input-template', 'Validation', template('{<id>: 1}')],
  ['events-escaped-placeholder', 'Validation', template('{"id":"\\u003cid\\u003e"}')],
  ['events-input-paths', 'Validation', target({ InputPath: "$['detail']" })],
  ['events-input-paths', 'Validation', template('"<a.b>"', { 'a.b': '$.id' })],
  [
    'events-http-parameters',
    'Validation',
    target({ HttpParameters: { HeaderParameters: { a: 'x'.repeat(513) } } }),
  ],
  ['events-target-role', 'Validation', target({ Arn: arnOf('events', 'event-bus/other') })],
  [
    'events-target-role',
    'Validation',
    target({ Arn: 'arn:aws:events:eu-west-1:000000000000:event-bus/other' }),
  ],
  ['events-target-role', 'Validation', targetOfRuleWithRole(arnOf('events', 'event-bus/other'))],
  ['events-target-own-bus', 'Validation', target({ Arn: arnOf('events', 'event-bus/default'), RoleArn })],
  ['events-target-service', 'Validation', target({ Arn: arnOf('sns', 'news.fifo') })],
  [
    'events-dead-letter-queue',
    'Validation',
    target({ DeadLetterConfig: { Arn: arnOf('sqs', 'dead.fifo') } }),
  ],
  ['events-dead-letter-queue', 'Validation', target({ DeadLetterConfig: { Arn: ELSEWHERE } })],
  // Nothing is sent to this address.
  ['events-plain-http', 'Validation', ({ destination }) => destination('crm', 'http://crm.invalid/')],
  ['scheduler-start-date', 'Validation', scheduled({}, { StartDate: new Date(Date.now() - DAY) })],
  ['scheduler-never-fires', 'Validation', scheduled({}, { ScheduleExpression: 'cron(0 0 1 1 ? 2020)' })],
  ['scheduler-never-fires', 'Validation', scheduled({}, { EndDate: new Date(Date.now() - DAY) })],
  ['scheduler-role-arn', 'Validation', scheduled({ RoleArn: arnOf('sqs', 'jobs') })],
  ['scheduler-input-json', 'Validation', scheduled({ Arn: arnOf('lambda', 'function:work'), Input: 'run' })],
  [
    'scheduler-escaped-placeholder',
    'Validation',
    scheduled({ Input: '"\\u003caws.scheduler.execution-id\\u003e"' }),
  ],
  ['scheduler-target-service', 'Validation', scheduled({ Arn: arnOf('dynamodb', 'table/t') })],
  [
    'scheduler-target-service',
    'Validation',
    scheduled({ Arn: 'arn:aws:scheduler:::aws-sdk:sqs:SendMessage' }),
  ],
  [
    'scheduler-sqs-parameters',
    'Validation',
    scheduled({ Arn: arnOf('sns', 'news'), SqsParameters: { MessageGroupId: 'g' } }),
  ],
  [
    'scheduler-reserved-source',
    'Validation',
    scheduled({
      Arn: arnOf('events', 'event-bus/default'),
      EventBridgeParameters: { Source: 'aws.s3', DetailType: 't' },
    }),
  ],
  [
    'scheduler-dead-letter-queue',
    'Validation',
    scheduled({ DeadLetterConfig: { Arn: arnOf('sqs', 'dead.fifo') } }),
  ],
  [
    'scheduler-empty-tag',
    'Validation',
    ({ scheduler }) => scheduler.createScheduleGroup({ Name: 'g', Tags: [{ Key: 'k', Value: '' }] }),
  ],
];

/** Requests at the edge of a rule, which AWS accepts. */
const ACCEPTED: readonly Request[] = [
  queue('a', { ...redrive(arnOf('sqs', 'dead')), ...policy({ Principal: { AWS: times(50, String) } }) }),
  subscription(filter({ a: keys(4, [1]), b: [{ numeric: ['>', -1e9, '<', 1e9] }] })),
  subscription(filter({ a: times(10, (i) => ({ wildcard: `${i}*` })) })),
  inTurn(30, pattern(WILDCARD)),
  template('"hello \\"<id>\\""'),
  template('"one <id>"\n"two"'),
  template('"one\ntwo"'),
  template('<aws.events.event.json>'),
  template('{"a": <id>, "b": ["<id>", "\\u003cp\\u003e"]}'),
  target({ InputPath: '$.resources[0]', DeadLetterConfig: { Arn: arnOf('sqs', 'dead') } }),
  target({ Arn: 'arn:aws:events:eu-west-1:000000000000:event-bus/default', RoleArn }),
  targetOfRuleWithRole(arnOf('kinesis', 'stream/s')),
  ({ destination, receiver }) => destination('crm', receiver.url),
  scheduled({}, { StartDate: new Date(Date.now() - DAY), State: 'DISABLED' }),
  scheduled({}, { ScheduleExpression: 'at(2020-01-01T00:00:00)' }),
  scheduled({ Arn: arnOf('lambda', 'function:work'), Input: '{"n":<aws.scheduler.attempt-number>}' }),
  async (rig) => {
    await rig.advance(DAY);
    await scheduled({}, { StartDate: new Date() })(rig);
  },
];

describe('what AWS refuses', () => {
  it.for(REFUSED)(
    '%s fails with %s in strict mode, and gets a warning otherwise (%#)',
    { timeout: 60_000 },
    async ([point, error, request]) => {
      await expect(request(strict)).rejects.toMatchObject({
        name: expect.stringContaining(error),
        message: expect.stringContaining(`(strict point ${point})`),
      });
      await request(lenient);
      // A target that `serve` refuses has its own warning.
      const warnings = lenient.warnings.filter((text) => !text.includes('would get no messages'));
      expect(warnings).toEqual([expect.stringContaining(`(${point})`)]);
    },
  );

  it.for(REFUSED.filter(([point]) => [...WARNINGS, ...TURNED_OFF].includes(point)))(
    '%s only warns, although all other points are chosen',
    async ([point, , request]) => {
      await request(chosen);
      expect(chosen.warnings).toEqual([expect.stringContaining(`(${point})`)]);
    },
  );

  it.for(WITH_SETTINGS.filter(([point]) => !TURNED_OFF.includes(point)))(
    '%s still fails when another point is turned off',
    async ([point, , request]) => {
      await expect(request(chosen)).rejects.toThrow(point);
    },
  );

  it.for(WITH_SETTINGS)('%s passes in strict mode if its setting allows it', async ([, , request]) => {
    await request(overridden);
    expect(overridden.warnings).toEqual([]);
  });

  it("does not block a deleted queue's name for a declaration", async () => {
    await strict.sqs.deleteQueue({ QueueUrl: `${strict.endpoint}/000000000000/jobs` });
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"name":"jobs"}' };
    expect((await fetch(`${strict.api}/api/v1/resources/sqs-queue`, init)).status).toBe(201);
  });

  it("does not block a deleted queue's name beyond a reset", async () => {
    await strict.sqs.deleteQueue({ QueueUrl: `${strict.endpoint}/000000000000/jobs` });
    await strict.sqs.deleteQueue({ QueueUrl: (await strict.sqs.createQueue({ QueueName: 'a' })).QueueUrl });
    await strict.mq.reset({});
    await strict.sqs.createQueue({ QueueName: 'a' });
    expect(await strict.counts('jobs')).toEqual([0, 0]);
  });
});

it.for(ACCEPTED.map((request) => [request] as const))(
  'accepts in strict mode what AWS accepts (%#)',
  async ([request]) => {
    await expect(request(strict).then(() => 'accepted')).resolves.toBe('accepted');
  },
);

it('warns once about a request that only `dev` accepts, and names the setting', async () => {
  for (let i = 0; i < 2; i++) {
    await unused.sns.publish({ PhoneNumber: '+15555550100', Message: 'x' });
    await (await fetch(`${unused.endpoint}/_aws/sns/sms-messages`)).text();
  }
  expect(unused.warnings).toEqual([
    expect.stringContaining('CONNECTORS_AWS_CAPTURE_DELIVERIES=true'),
    expect.stringContaining('CONNECTORS_AWS_DEVELOPER_ENDPOINTS=true'),
  ]);
});
