// What Polymq cannot do is refused, unless CONNECTORS_AWS_CAPTURE_DELIVERIES accepts it, as in `dev`.
import { Scheduler } from '@aws-sdk/client-scheduler';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodiesIn } from '../../support/broker/backups.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { RecordingLog } from '../../support/core/disk-store.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { arnOf, clientsAt } from './rig.ts';

type AwsSettings = NonNullable<NonNullable<ConfigOverrides['connectors']>['aws']>;

const SOON = { timeout: 30_000 };
const SHOP = { source: ['shop'] };
const RoleArn = 'arn:aws:iam::000000000000:role/r';
const KINESIS = arnOf('kinesis', 'stream/s');
const FUNCTION = arnOf('lambda', 'function:unknown');
const UNDELIVERABLE = [KINESIS, FUNCTION, arnOf('states', 'stateMachine:m'), arnOf('logs', 'log-group:g')];
const REFUSAL = 'would get no messages';
const DataProtectionPolicy = '{"Name":"p","Version":"2021-06-01","Statement":[]}';

async function start(aws: AwsSettings = {}, folder?: string) {
  const log = new RecordingLog();
  const running = await startServer({
    connectors: ['aws'],
    alone: true,
    log,
    ...(folder !== undefined && { folder }),
    config: { connectors: { aws: { region: 'us-east-1', queues: ['jobs', 'dead'], ...aws } } },
  });
  const clients = clientsAt(running.address('aws').port);
  const scheduler = new Scheduler({
    endpoint: urlOf(running, 'aws'),
    region: 'us-east-1',
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  });
  const stop = async (): Promise<void> => {
    clients.close();
    scheduler.destroy();
    await running.stop();
  };
  onTestFinished(stop);
  const linesWith = (text: string) => log.lines.filter(({ message }) => message.includes(text));
  return { ...clients, scheduler, running, stop, linesWith };
}

function schedule(Arn: string, Input = '{}') {
  return {
    Name: 's',
    ScheduleExpression: 'at(2099-01-01T00:00:00)',
    FlexibleTimeWindow: { Mode: 'OFF' },
    Target: { Arn, RoleArn, Input },
  } as const;
}

describe('by default, a target that would get no messages', () => {
  it("is refused by AWS's APIs and the admin API, and nothing is stored", async () => {
    const { rule, events, scheduler, running } = await start();
    const api = new AdminApi(running);
    for (const arn of UNDELIVERABLE) {
      const targets = [{ Arn: arnOf('sqs', 'jobs') }, { Arn: arn, RoleArn }];
      await expect(rule('default', 'r', SHOP, ...targets)).rejects.toThrow(`${arn} ${REFUSAL}`);
      await expect(scheduler.createSchedule(schedule(arn))).rejects.toThrow(`${arn} ${REFUSAL}`);
      for (const [kind, definition] of Object.entries({
        'scheduler-schedule': { name: 's', expression: 'rate(1 day)', target: { arn } },
        'eventbridge-rule': {
          bus: 'default',
          name: 'other',
          pattern: JSON.stringify(SHOP),
          targets: [{ arn }],
        },
      }))
        await expect(api.call('POST', `resources/${kind}`, definition)).rejects.toThrow(REFUSAL);
    }
    const universal = (action: string, input: object) =>
      scheduler.createSchedule(schedule(`arn:aws:scheduler:::aws-sdk:${action}`, JSON.stringify(input)));
    await expect(universal('dynamodb:putItem', {})).rejects.toThrow(REFUSAL);
    await expect(universal('sns:publish', { PhoneNumber: '+15550100', Message: 'm' })).rejects.toThrow(
      REFUSAL,
    );
    await expect(rule('default', 'r', SHOP, { Arn: arnOf('events', 'event-bus/default') })).rejects.toThrow(
      'must not be the same',
    );
    await expect(rule('default', 'r', SHOP, { Arn: arnOf('sns', 't.fifo') })).rejects.toThrow(
      'MessageGroupId',
    );
    const InputTransformer = { InputPathsMap: { id: '$.id' }, InputTemplate: '{"id": <id>,}' };
    await expect(rule('default', 'r', SHOP, { Arn: arnOf('sqs', 'jobs'), InputTransformer })).rejects.toThrow(
      'never gives valid JSON',
    );
    const toBus = schedule(arnOf('events', 'event-bus/default'), 'text');
    const EventBridgeParameters = { Source: 's', DetailType: 't' };
    await expect(
      scheduler.createSchedule({ ...toBus, Target: { ...toBus.Target, EventBridgeParameters } }),
    ).rejects.toThrow('must be a JSON object');
    expect((await events.listRules({})).Rules).toMatchObject([{ Name: 'r' }]);
    expect((await events.listTargetsByRule({ Rule: 'r' })).Targets).toEqual([]);
    expect((await scheduler.listSchedules({})).Schedules).toEqual([]);
  });

  it.each<AwsSettings>([
    {
      buses: [
        { name: 'b', rules: [{ name: 'r', pattern: JSON.stringify(SHOP), targets: [{ arn: KINESIS }] }] },
      ],
    },
    { schedules: [{ name: 's', expression: 'rate(1 day)', target: { arn: KINESIS } }] },
  ])('stops the start if it is declared: %j', async (declared) => {
    await expect(start(declared)).rejects.toThrow(REFUSAL);
  });
});

it('refuses a data protection policy by default', async () => {
  const { sns } = await start();
  const refusal = 'does not enforce SNS data protection policies';
  await expect(sns.createTopic({ Name: 't', DataProtectionPolicy })).rejects.toThrow(refusal);
  expect((await sns.listTopics({})).Topics).toEqual([]);
  const { TopicArn: ResourceArn } = await sns.createTopic({ Name: 't' });
  await expect(sns.putDataProtectionPolicy({ ResourceArn, DataProtectionPolicy })).rejects.toThrow(refusal);
  expect((await sns.getDataProtectionPolicy({ ResourceArn })).DataProtectionPolicy).toBe('');
});

it('opens the targets and policies that were accepted before, and keeps their events', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const before = await start({ captureDeliveries: true }, folder.path);
  const DeadLetterConfig = { Arn: arnOf('sqs', 'dead') };
  await before.rule(
    'default',
    'r',
    SHOP,
    { Arn: KINESIS },
    { Arn: FUNCTION },
    { Arn: KINESIS, DeadLetterConfig },
  );
  await before.scheduler.createSchedule(schedule(KINESIS));
  const { TopicArn: ResourceArn } = await before.sns.createTopic({ Name: 't', DataProtectionPolicy });
  await expect(
    before.sns.putDataProtectionPolicy({ ResourceArn, DataProtectionPolicy: 'x' }),
  ).rejects.toThrow('must be a JSON map');
  expect(before.linesWith('will dead-letter or drop its messages')).toHaveLength(4);
  expect(before.linesWith('data protection policies')).toHaveLength(1);
  await before.stop();

  const { put, take, scheduler, sns, running, linesWith } = await start({}, folder.path);
  const id = await put('default');
  const kept = 'dead-letters.eventbridge.default';
  const readyIn = (name: string) => running.broker.queueStats(channelName(name))?.ready;
  await expect.poll(() => [kept, 'sqs.dead'].map(readyIn), SOON).toEqual([2, 1]);
  expect(await bodiesIn(running.broker, kept)).toEqual([
    expect.stringContaining(id),
    expect.stringContaining(id),
  ]);
  expect(await take('dead')).toMatchObject([
    {
      Body: expect.stringContaining(id),
      MessageAttributes: { ERROR_MESSAGE: { StringValue: expect.stringContaining('this kind of target') } },
    },
  ]);

  await scheduler.updateSchedule({ ...schedule(KINESIS), State: 'DISABLED' });
  await expect(scheduler.updateSchedule(schedule(KINESIS))).rejects.toThrow(REFUSAL);
  expect(linesWith('data protection policies')).toMatchObject([{ fields: { topic: 't' } }]);
  expect(await sns.getDataProtectionPolicy({ ResourceArn })).toMatchObject({ DataProtectionPolicy });
  await sns.putDataProtectionPolicy({ ResourceArn, DataProtectionPolicy: '' });
  expect(await sns.getDataProtectionPolicy({ ResourceArn })).toMatchObject({ DataProtectionPolicy: '' });
});
