import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { SQS } from '@aws-sdk/client-sqs';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { bodiesIn } from '../http.ts';
import { awsSettings, createQueue } from './aws-clients.ts';

const EventBusName = 'shipping';
const SCHEDULE = {
  Name: 'new-year',
  ScheduleExpression: 'cron(0 0 1 1 ? 2100)',
  ScheduleExpressionTimezone: 'Europe/Paris',
  FlexibleTimeWindow: { Mode: 'OFF' },
} as const;

async function putEvents(portOf: PortOf, parcel: number): Promise<void> {
  const event = { EventBusName, DetailType: 'sent', Detail: JSON.stringify({ parcel }) };
  const Entries = ['depot', 'other'].map((Source) => ({ ...event, Source }));
  expect(await new EventBridge(awsSettings(portOf)).putEvents({ Entries })).toMatchObject({
    FailedEntryCount: 0,
  });
}

/** A bus with a rule, a target and an archive, and a schedule. */
export class EventBridgeSample implements Carried {
  readonly name = 'EventBridge and Scheduler';

  async fill(portOf: PortOf): Promise<void> {
    const events = new EventBridge(awsSettings(portOf));
    const Arn = await createQueue(new SQS(awsSettings(portOf)), 'parcels');
    const { EventBusArn } = await events.createEventBus({ Name: EventBusName });
    await events.createArchive({ ArchiveName: 'shipped', EventSourceArn: EventBusArn });
    await events.putRule({ EventBusName, Name: 'depot', EventPattern: '{"source":["depot"]}' });
    await events.putTargets({
      EventBusName,
      Rule: 'depot',
      Targets: [{ Id: '1', Arn, InputPath: '$.detail' }],
    });
    const Target = { Arn, RoleArn: 'arn:aws:iam::000000000000:role/scheduler' };
    await new Scheduler(awsSettings(portOf)).createSchedule({ ...SCHEDULE, Target });
    await putEvents(portOf, 1);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    expect(await new Scheduler(awsSettings(portOf)).getSchedule({ Name: SCHEDULE.Name })).toMatchObject(
      SCHEDULE,
    );
    await putEvents(portOf, 2);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await expect.poll(() => bodiesIn(portOf, 'sqs.parcels')).toEqual(['{"parcel":1}', '{"parcel":2}']);
    const events = new EventBridge(awsSettings(portOf));
    await expect
      .poll(() => events.describeArchive({ ArchiveName: 'shipped' }))
      .toMatchObject({ EventCount: 4 });
  }
}
