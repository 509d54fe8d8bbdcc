/* The times at which schedules fire, and the ranges that replays cover. */
import { arnOf } from '../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { DAY_MINUTES, MINUTE_MS } from '../script.ts';
import { words, type Conversation, type Talk } from './talk.ts';

const DAY_MS = DAY_MINUTES * MINUTE_MS;

/** Each schedule is active for one day. */
async function expressions(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const queue = await t.create(client, '', { leaseMs: 5 * MINUTE_MS });
  const day = new Date(Math.ceil((t.world.broker.now() + 10 * MINUTE_MS) / DAY_MS) * DAY_MS);
  const date = day.toISOString().slice(0, 10);
  const weekday = day.getUTCDay() + 1;
  const week = Math.ceil(day.getUTCDate() / 7);
  const rows = [
    ['cron(10/20 1 * * ? *)', '01:10 01:30 01:50'],
    ['cron(1,59 2-3 * * ? *)', '02:01 02:59 03:01 03:59'],
    ['cron(5 23-1 * * ? *)', '23:05 00:05 01:05'],
    [`cron(0 4 ? * ${words('SUN MON TUE WED THU FRI SAT')[weekday - 1]!} *)`, '04:00'],
    [`cron(0 5 ? * ${weekday}#${week} *)`, '05:00'],
    [`cron(0 6 ? * ${weekday}#${(week % 5) + 1} *)`, ''],
    [`cron(0 7 ? * ${(weekday % 7) + 1} *)`, ''],
    ['rate(9 hours)', '00:00 09:00 18:00'],
    ['cron(0 15 * * ? *)', '09:30', 'Asia/Kolkata'],
  ];
  for (const [i, [expression, , timezone]] of rows.entries())
    await t.define('scheduler-schedule', {
      name: `${t.name}-${i}`,
      expression,
      timezone,
      start: `${date}T00:00:00Z`,
      end: `${date}T23:59:00Z`,
      target: { queue, input: '<aws.scheduler.scheduled-time>' },
    });
  await t.advance(2 * DAY_MINUTES + 20);
  const times = rows.flatMap(([, text]) => words(text!)).map((time) => `${date}T${time}:00Z`);
  await t.drains('Scheduled times', await client.consume(queue), times.join(' '));
}

async function replayedRange(t: Talk): Promise<void> {
  const client = await t.world.connect(eventBridge);
  const name = await t.create(client, '', { leaseMs: 5 * MINUTE_MS });
  const consumer = await client.consume(name);
  await t.define('eventbridge-archive', { name, bus: name });
  const borders: Date[] = [];
  for (const body of words('a b c')) {
    await client.send(name, [{ body }]);
    borders.push(new Date(t.world.broker.now() + 5 * MINUTE_MS));
    await t.advance(10);
  }
  await t.define('eventbridge-rule', {
    name: 'other',
    bus: name,
    pattern: { source: ['rig'] },
    targets: [{ queue: name }],
  });
  await client.events.startReplay({
    ReplayName: name,
    EventSourceArn: arnOf('events', `archive/${name}`),
    EventStartTime: borders[0],
    EventEndTime: borders[1],
    Destination: {
      Arn: arnOf('events', `event-bus/${name}`),
      FilterArns: [arnOf('events', `rule/${name}/${name}`)],
    },
  });
  await t.world.until(
    'the replay',
    async () => (await client.events.describeReplay({ ReplayName: name })).State === 'COMPLETED',
  );
  await t.drains('A replay to one rule', consumer, 'a b c b');
}

export const SCHEDULES: readonly Conversation[] = [expressions, replayedRange];
