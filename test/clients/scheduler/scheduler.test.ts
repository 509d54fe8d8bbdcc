import { paginateListSchedules } from '@aws-sdk/client-scheduler';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { metricsOf, startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { refusal } from '../aws/aws-server.ts';
import { polymq } from '../import/rig.ts';
import { ACCOUNT, at, queueArn, schedule, SCHEDULED_TIME, SchedulerClients } from './rig.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const EVENTUALLY = { timeout: 30_000, interval: 5 };
const iso = (time: number): string => new Date(time).toISOString().replace(/\.\d+/, '');

/** The function `work` notes its calls, and fails for the input `fail`. */
const calls: string[] = [];
const handler = createServer((request, response) => {
  void text(request).then((body) =>
    response.writeHead(calls.push(body) && body === 'fail' ? 500 : 200).end(),
  );
});

let running: RunningBroker;
let aws: SchedulerClients;

async function api(method: string, path: string, body?: object) {
  const init = {
    method,
    ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  };
  const answer = await (await fetch(`${urlOf(running, 'api')}/api/v1${path}`, init)).text();
  return JSON.parse(answer || '{}') as Record<string, unknown>;
}
const advance = async (advanceMs: number): Promise<void> => {
  await running.testApi!.advance({ advanceMs });
};
const now = (): number => running.testApi!.now().now;
const create = (...given: Parameters<typeof schedule>) => aws.scheduler.createSchedule(schedule(...given));

beforeAll(async () => {
  await new Promise<void>((resolve) => handler.listen(0, '127.0.0.1', resolve));
  running = await startServer({
    connectors: ['aws'],
    alone: true,
    config: {
      store: { engine: 'memory' },
      testApi: { enable: true },
      trace: { enable: true },
      functions: [{ name: 'work', url: `http://127.0.0.1:${(handler.address() as AddressInfo).port}` }],
      connectors: {
        aws: {
          region: 'us-east-1',
          captureDeliveries: true,
          queues: [
            { name: 'jobs' },
            { name: 'dead' },
            { name: 'reports' },
            { name: 'ordered.fifo', attributes: { ContentBasedDeduplication: true } },
          ],
          topics: [
            { name: 'news', subscriptions: [{ queue: 'jobs', attributes: { RawMessageDelivery: true } }] },
          ],
          schedules: [
            {
              name: 'monthly',
              group: 'billing',
              expression: 'cron(0 9 1 * ? *)',
              timezone: 'Asia/Tokyo',
              target: { queue: 'reports', input: SCHEDULED_TIME },
            },
          ],
        },
      },
    },
  });
  aws = new SchedulerClients(running.address('aws').port);
});
beforeEach(async () => {
  await running.testApi!.reset({});
  calls.length = 0;
});
afterAll(async () => {
  aws.close();
  await running.stop(0);
  handler.close().closeAllConnections();
});

describe("Scheduler's operations", () => {
  it('create, read, update and delete a schedule', async () => {
    const StartDate = new Date('2100-01-01T00:00:00Z');
    const given = schedule('a.b', 'rate(1 hours)', {}, { Description: 'd', StartDate, ClientToken: 't' });
    const Arn = `arn:aws:scheduler:${ACCOUNT}:schedule/default/a.b`;
    expect((await aws.scheduler.createSchedule(given)).ScheduleArn).toBe(Arn);
    expect((await aws.scheduler.createSchedule(given)).ScheduleArn).toBe(Arn);
    expect(await refusal(create('a.b', 'rate(1 day)'))).toMatchObject({
      code: 'ConflictException',
      status: 409,
    });
    expect(await aws.scheduler.getSchedule({ Name: 'a.b' })).toMatchObject({
      Arn,
      StartDate,
      GroupName: 'default',
      State: 'ENABLED',
      ScheduleExpressionTimezone: 'UTC',
      ActionAfterCompletion: 'NONE',
      CreationDate: expect.any(Date),
      Target: {
        ...given.Target,
        RetryPolicy: { MaximumEventAgeInSeconds: 86_400, MaximumRetryAttempts: 185 },
      },
    });
    await aws.scheduler.updateSchedule(schedule('a.b', 'rate(2 hours)', {}, { State: 'DISABLED' }));
    const { Description, State } = await aws.scheduler.getSchedule({ Name: 'a.b' });
    expect([Description, State]).toEqual([undefined, 'DISABLED']);
    await aws.scheduler.deleteSchedule({ Name: 'a.b' });
    expect(await refusal(aws.scheduler.getSchedule({ Name: 'a.b' }))).toMatchObject({
      code: 'ResourceNotFoundException',
      status: 404,
    });
  });

  it('give the text of an error in `Message`, as the model of the SDKs has it', async () => {
    const response = await fetch(`${urlOf(running, 'aws')}/schedules/missing`);
    expect(await response.json()).toEqual({
      __type: 'ResourceNotFoundException',
      Message: expect.stringContaining('missing'),
    });
  });

  it('list, tag and delete groups, which leaves nothing behind', async () => {
    const { scheduler } = aws;
    const queuesBefore = running.broker.queues('');
    const { ScheduleGroupArn: ResourceArn } = await scheduler.createScheduleGroup({
      Name: 'g.',
      Tags: [{ Key: 'a', Value: '1' }],
    });
    await scheduler.tagResource({ ResourceArn, Tags: ['b', 'c'].map((Key) => ({ Key, Value: '2' })) });
    await scheduler.untagResource({ ResourceArn, TagKeys: ['a', 'c'] });
    expect((await scheduler.listTagsForResource({ ResourceArn })).Tags).toEqual([{ Key: 'b', Value: '2' }]);
    expect(await scheduler.getScheduleGroup({ Name: 'g.' })).toMatchObject({
      Arn: ResourceArn,
      State: 'ACTIVE',
    });
    const groups = await scheduler.listScheduleGroups({});
    expect(groups.ScheduleGroups?.map(({ Name }) => Name)).toEqual(['billing', 'default', 'g.']);
    for (const name of ['x1', 'x2', 'x3', 'y']) await create(name, 'rate(1 day)', {}, { GroupName: 'g.' });
    const pages = [];
    for await (const { Schedules = [] } of paginateListSchedules(
      { client: scheduler, pageSize: 2 },
      { GroupName: 'g.', NamePrefix: 'x' },
    ))
      pages.push(Schedules.map(({ Name }) => Name));
    expect(pages).toEqual([['x1', 'x2'], ['x3']]);
    expect((await scheduler.listSchedules({ State: 'DISABLED' })).Schedules).toEqual([]);
    await scheduler.deleteScheduleGroup({ Name: 'g.' });
    await advance(0);
    expect((await scheduler.listSchedules({})).Schedules).toMatchObject([{ Name: 'monthly' }]);
    expect(
      running.broker.registry.list('aws.schedule-progress').filter(({ key }) => key.includes('g.:')),
    ).toEqual([]);
    expect(running.broker.queues('')).toEqual(queuesBefore);
    expect((await refusal(scheduler.deleteScheduleGroup({ Name: 'default' }))).status).toBe(400);
  });

  it.for([
    [schedule('a', 'rate(10 seconds)'), 'Invalid Schedule Expression rate(10 seconds).'],
    [schedule('a b', 'rate(1 day)'), "'Name'"],
    [schedule('a', 'rate(1 day)', {}, { ScheduleExpressionTimezone: 'Mars/Base' }), 'Invalid timezone'],
    [
      schedule('a', 'rate(1 day)', {}, { FlexibleTimeWindow: { Mode: 'FLEXIBLE' } }),
      'MaximumWindowInMinutes',
    ],
    [
      schedule('a', 'rate(1 day)', {}, { StartDate: new Date(2e12), EndDate: new Date(1e12) }),
      'before the EndDate',
    ],
    [schedule('a', 'rate(1 day)', {}, { GroupName: 'none' }), 'Schedule group none does not exist'],
    [schedule('a', 'rate(1 day)', { Input: 'x'.repeat(262_145) }), 'at most 262144 bytes'],
    [schedule('a', 'rate(1 day)', { Arn: queueArn('ordered.fifo') }), 'MessageGroupId'],
    [
      schedule('a', 'rate(1 day)', { Arn: 'arn:aws:scheduler:::aws-sdk:sqs:sendMessage', Input: '{}' }),
      'QueueUrl',
    ],
  ] as const)('refuse an invalid schedule (%#)', async ([given, message]) => {
    expect((await refusal(aws.scheduler.createSchedule(given))).message).toContain(message);
  });
});

describe('a jump of the clock', () => {
  it("fires a year of a monthly job, and the queue's retention takes none of it", async () => {
    await advance(366 * DAY);
    const times = await aws.bodies('reports');
    expect([12, 13]).toContain(times.length);
    expect([...new Set(times)].sort()).toEqual(times);
    expect(times.filter((time) => !time.endsWith('-01T00:00:00Z'))).toEqual([]);
  });

  it('fires every time in order across schedules and groups, each with its own scheduled time', async () => {
    const start = now() + HOUR;
    const between = (from: number, to: number) => ({
      StartDate: new Date(start + from),
      EndDate: new Date(start + to),
    });
    await create('a', 'rate(2 days)', {}, between(0, 4 * DAY));
    await create('b', 'rate(3 days)', {}, { ...between(DAY + HOUR, 5 * DAY), GroupName: 'billing' });
    await create('c', at(start + 3 * DAY), {}, { ActionAfterCompletion: 'DELETE' });
    await create('off', 'rate(1 day)', {}, { State: 'DISABLED' });
    await advance(30 * DAY);
    const expected = [
      ['a', 0],
      ['b', DAY + HOUR],
      ['a', 2 * DAY],
      ['c', 3 * DAY],
      ['a', 4 * DAY],
      ['b', 4 * DAY + HOUR],
    ] as const;
    expect(await aws.bodies()).toEqual(expected.map(([name, ms]) => `${name} ${iso(start + ms)}`));
    const { Schedules } = await aws.scheduler.listSchedules({ GroupName: 'default' });
    expect(Schedules?.map(({ Name }) => Name)).toEqual(['a', 'off']);
  });

  it('has called a function for every time when it returns', async () => {
    await create('f', 'rate(1 minute)', { Arn: `arn:aws:lambda:${ACCOUNT}:function:work` });
    await advance(10 * MINUTE + 1);
    expect(new Set(calls).size).toBe(11);
    expect(calls).toEqual([...calls].sort());
  });

  it('gives a FIFO queue equal bodies that are a day apart', async () => {
    await create('f', 'rate(1 day)', {
      Arn: queueArn('ordered.fifo'),
      Input: 'same',
      SqsParameters: { MessageGroupId: 'g' },
    });
    await advance(3 * DAY + HOUR);
    expect(await aws.bodies('ordered.fifo')).toHaveLength(4);
  });

  it('runs a retry policy to its dead letter', async () => {
    const DeadLetterConfig = { Arn: queueArn('dead') };
    const Arn = `arn:aws:lambda:${ACCOUNT}:function:work`;
    await create('f', at(now() + HOUR), {
      Arn,
      Input: 'fail',
      RetryPolicy: { MaximumRetryAttempts: 2 },
      DeadLetterConfig,
    });
    await create('m', at(now() + 2 * HOUR), { Arn: queueArn('missing'), DeadLetterConfig });
    await advance(10 * DAY);
    const letters = (await aws.take('dead')).map(({ MessageAttributes: all = {} }) => [
      all['SCHEDULE_ARN']?.StringValue?.at(-1),
      all['ERROR_CODE']?.StringValue,
    ]);
    expect(letters.sort()).toEqual([
      ['f', 'ERROR_FROM_TARGET'],
      ['m', 'NO_RESOURCE'],
    ]);
    expect(calls).toEqual(['fail', 'fail', 'fail']);
  });

  it('leaves nothing to fire after a reset', async () => {
    await aws.scheduler.deleteSchedule({ Name: 'monthly', GroupName: 'billing' });
    await advance(70 * DAY);
    await running.testApi!.reset({});
    await running.testApi!.waitUntilIdle({});
    expect(await aws.bodies('reports')).toEqual([]);
    await advance(31 * DAY);
    expect(await aws.bodies('reports')).not.toEqual([]);
  });
});

describe('a target', () => {
  const universal = (action: string, input: object) => ({
    Arn: `arn:aws:scheduler:::aws-sdk:${action}`,
    Input: JSON.stringify(input),
  });
  const QueueUrl = 'https://sqs.us-east-1.amazonaws.com/000000000000/jobs';
  const TopicArn = `arn:aws:sns:${ACCOUNT}:news`;
  const ARN = `arn:aws:scheduler:${ACCOUNT}:schedule/default/s`;
  const attributes = {
    MessageAttributes: { by: { DataType: 'String', StringValue: '<aws.scheduler.schedule-arn>' } },
  };
  const withAttribute = [{ Body: 'x', MessageAttributes: { by: { StringValue: ARN } } }];

  it.for([
    ['a topic', { Arn: TopicArn, Input: '<aws.scheduler.attempt-number> <other>' }, [{ Body: '1 <other>' }]],
    [
      'a queue without an input',
      { Input: undefined },
      [{ Body: expect.stringContaining('"source":"aws.scheduler"') as string }],
    ],
    [
      'sendMessage',
      universal('sqs:sendMessage', { QueueUrl, MessageBody: 'x', ...attributes }),
      withAttribute,
    ],
    ['publish', universal('sns:publish', { TopicArn, Message: 'x', ...attributes }), withAttribute],
    [
      'sendMessageBatch',
      universal('sqs:sendMessageBatch', {
        QueueUrl,
        Entries: ['a', 'b'].map((Id) => ({ Id, MessageBody: Id })),
      }),
      [{ Body: 'a' }, { Body: 'b' }],
    ],
  ] as const)('can be %s', async ([, target, messages]) => {
    await create('s', 'rate(1 day)', target);
    await advance(0);
    expect(await aws.take('jobs')).toMatchObject(messages);
  });

  it('of another service is accepted, and the trace says why it gets nothing', async () => {
    await create('s', 'rate(1 day)', { Arn: `arn:aws:states:${ACCOUNT}:stateMachine:m` });
    const found = await running.testApi!.waitForMessage({
      channel: 'scheduler.default',
      event: 'dropped',
      timeoutMs: 30_000,
    });
    expect(JSON.stringify(found)).toContain('cannot deliver to this kind of target');
  });
});

it('shows and changes schedules in the admin API, the command line, the topology and the metrics', async () => {
  const definition = {
    name: 'n',
    expression: 'cron(0 12 1 1 ? 2150-2151)',
    target: { topic: 'news', deadLetterQueue: 'dead' },
  };
  await api('POST', '/resources/scheduler-schedule', definition);
  await api('PATCH', '/resources/scheduler-schedule/default:n', { timezone: 'Europe/Paris' });
  const nextTimes = ['2150-01-01T11:00:00.000Z', '2151-01-01T11:00:00.000Z'];
  expect(await api('GET', '/resources/scheduler-schedule/default:n')).toMatchObject({
    definition,
    nextTimes: nextTimes.map(Date.parse),
  });
  const { out } = await polymq([
    'resources',
    'get',
    'scheduler-schedule',
    'default:n',
    '--api',
    urlOf(running, 'api'),
  ]);
  expect(out).toContain(`Next times\n  ${nextTimes.join('\n  ')}`);
  expect((await api('GET', '/topology'))['edges']).toContainEqual(
    expect.objectContaining({
      from: 'scheduler-schedule:default:n',
      to: 'sns-topic:news',
      label: definition.expression,
    }),
  );
  await advance(31 * DAY);
  expect(await metricsOf(running)).toMatch(/event="schedules_fired"} [1-9]/);
});

describe('a broker of its own', () => {
  async function start(options: ServerOptions) {
    const own = await startServer({ connectors: ['aws'], alone: true, ...options });
    onTestFinished(() => own.stop(0));
    const clientsOf = (...who: [key?: string, region?: string]): SchedulerClients => {
      const clients = new SchedulerClients(own.address('aws').port, ...who);
      onTestFinished(() => clients.close());
      return clients;
    };
    return { own, clientsOf };
  }

  it('fires a schedule once after downtime, and not again after a restart or an update', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const begin = Date.parse('2030-01-01T00:30:00Z');
    const startAt = (ms: number) =>
      start({
        folder: folder.path,
        clock: new ManualClock(begin + ms),
        config: { connectors: { aws: { queues: [{ name: 'jobs' }] } } },
      });
    const first = await startAt(0);
    await first.clientsOf().scheduler.createSchedule(schedule('hourly', 'cron(0 * * * ? *)'));
    await first.clientsOf().scheduler.createSchedule(schedule('once', at(begin + HOUR)));
    await first.own.stop(0);
    const second = await startAt(5 * HOUR);
    await vi.waitUntil(() => second.own.broker.registry.count('aws.schedule-progress') === 2, EVENTUALLY);
    await second.own.stop(0);
    const clients = (await startAt(5 * HOUR + MINUTE)).clientsOf();
    await clients.scheduler.updateSchedule(
      schedule('once', at(begin + HOUR), {}, { Description: 'changed' }),
    );
    await clients.scheduler.createSchedule(schedule('last', 'rate(1 day)', { Input: 'last' }));
    const bodies: string[] = [];
    await vi.waitUntil(async () => bodies.push(...(await clients.bodies())) >= 3, EVENTUALLY);
    expect(bodies).toEqual(['once 2030-01-01T01:30:00Z', 'hourly 2030-01-01T05:00:00Z', 'last']);
  });

  it('applies the access rules to groups and targets, and keeps namespaces apart', async () => {
    const rule = (clientId: string, channel: string) => ({
      ClientID: clientId,
      Channel: channel,
      Queues: true,
      Read: true,
      Write: true,
    });
    const policy = [rule('app', '^scheduler\\.(@.*/)?default$'), rule('app', '^sqs\\.jobs$')];
    const { clientsOf } = await start({
      config: {
        store: { engine: 'memory' },
        namespaces: { enable: true },
        authorization: { enable: true, policyData: JSON.stringify(policy) },
        connectors: {
          aws: {
            credentials: ['app', 'other'].map((accessKeyId) => ({ accessKeyId, secretAccessKey: 'secret' })),
          },
        },
      },
    });
    const [app, other] = [clientsOf('app').scheduler, clientsOf('other').scheduler];
    await app.createSchedule(schedule('a', 'rate(1 day)'));
    const sendMessage = {
      Arn: 'arn:aws:scheduler:::aws-sdk:sqs:sendMessage',
      Input: '{"QueueUrl":"secret","MessageBody":"x"}',
    };
    for (const call of [
      () => app.createSchedule(schedule('b', 'rate(1 day)', { Arn: queueArn('secret') })),
      () =>
        app.createSchedule(schedule('b', 'rate(1 day)', { DeadLetterConfig: { Arn: queueArn('secret') } })),
      () => app.updateSchedule(schedule('a', 'rate(1 day)', sendMessage)),
      () => app.createScheduleGroup({ Name: 'g' }),
      () => other.getSchedule({ Name: 'a' }),
      () => other.deleteSchedule({ Name: 'a' }),
    ])
      expect((await refusal(call())).code).toBe('AccessDeniedException');
    expect((await refusal(clientsOf('unknown').scheduler.listSchedules({}))).status).toBe(403);
    const counts = [app, other, clientsOf('app', 'eu-west-1').scheduler].map(
      async (one) => (await one.listSchedules({})).Schedules?.length,
    );
    expect(await Promise.all(counts)).toEqual([1, 0, 0]);
  });
});
