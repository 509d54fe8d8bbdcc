import { describe, expect, it } from 'vitest';
import { readSettings } from '../scheduler/schedule-input.ts';
import { isRuleSchedule, readExpression } from './expression.ts';
import { firingTimeOf, lastTimeUpTo, nextTimesOf, timetableOfSchedule, type Timetable } from './timetable.ts';

const Target = { Arn: 'arn:aws:sqs:us-east-1:000000000000:q', RoleArn: 'arn:aws:iam::000000000000:role/r' };

function timetable(ScheduleExpression: string, since: string, more: object = {}): Timetable {
  const settings = readSettings({ ScheduleExpression, FlexibleTimeWindow: { Mode: 'OFF' }, Target, ...more });
  return timetableOfSchedule({
    settings,
    createdAt: 0,
    modifiedAt: 0,
    revision: 'r',
    activeSince: Date.parse(since),
  })!;
}

const firstThree = (table: Timetable): string =>
  nextTimesOf(table, -Infinity)
    .slice(0, 3)
    .map((time) => new Date(time).toISOString().slice(0, 16))
    .join(' ');

describe('an expression', () => {
  // 1 April 2027 is a Thursday.
  it.for([
    ['cron(0/30 23-0 * * ? *)', '2027-04-01T23:00 2027-04-01T23:30 2027-04-02T00:00'],
    ['cron(0 9 ? * fri-MON *)', '2027-04-02T09:00 2027-04-03T09:00 2027-04-04T09:00'],
    ['cron(0 9 ? * 1,7 *)', '2027-04-03T09:00 2027-04-04T09:00 2027-04-10T09:00'],
    ['cron(0 9 L FEB,APR ? *)', '2027-04-30T09:00 2028-02-29T09:00 2028-04-30T09:00'],
    ['cron(0 9 15W * ? *)', '2027-04-15T09:00 2027-05-14T09:00 2027-06-15T09:00'],
    ['cron(0 9 LW 7-12/3 ? *)', '2027-07-30T09:00 2027-10-29T09:00 2028-07-31T09:00'],
    ['cron(0 9 ? * 6L *)', '2027-04-30T09:00 2027-05-28T09:00 2027-06-25T09:00'],
    ['cron(0 9 ? * MON#1 *)', '2027-04-05T09:00 2027-05-03T09:00 2027-06-07T09:00'],
    ['cron(0 0 1 1 ? 2030-2034/4)', '2030-01-01T00:00 2034-01-01T00:00'],
    ['cron(0 0 31 * ? *)', '2027-05-31T00:00 2027-07-31T00:00 2027-08-31T00:00'],
    ['cron(0 0 30 2 ? *)', ''],
    ['rate(2 days)', '2027-04-01T12:00 2027-04-03T12:00 2027-04-05T12:00'],
    ['at(2020-01-31T09:00:00)', '2020-01-31T09:00'],
  ] as const)('%s gives its times', ([expression, times]) => {
    expect(firstThree(timetable(expression, '2027-04-01T12:00Z'))).toBe(times);
  });

  it('is refused where AWS refuses it', () => {
    const crons = [
      '0 1 * * * *',
      '0 1 ? * ? *',
      '0 1 * * ?',
      '60 1 * * ? *',
      '0 1 ? * 0 *',
      '0 1 ? * 2#1,3#2 *',
      '*/0 1 * * ? *',
      '0 1 1, * ? *',
      '0 1 * * ? 2200',
      '',
    ];
    const others = [
      'rate(10 seconds)',
      'rate(0 minutes)',
      'rate( 1 day )',
      ' rate(1 day)',
      'at(2027-02-30T00:00:00)',
      'at(2027-01-31T09:00:00Z)',
      'at(2027-01-31)',
    ];
    expect(
      [...crons.map((text) => `cron(${text})`), ...others].filter((text) => readExpression(text)),
    ).toEqual([]);
  });

  it('is stricter for a rule', () => {
    const texts = [
      'rate(1 minute)',
      'rate(1 minutes)',
      'rate(10 hour)',
      'at(2027-01-31T09:00:00)',
      'cron(0 9 * * ? *)',
    ];
    expect(texts.filter((text) => readExpression(text))).toEqual(texts);
    expect(texts.filter(isRuleSchedule)).toEqual(['rate(1 minute)', 'cron(0 9 * * ? *)']);
  });
});

describe('a timetable', () => {
  it.for([
    [
      'skips a time that summer time removes',
      'cron(30 2 * * ? *)',
      'America/Los_Angeles',
      '2027-03-13T00:00Z',
      '2027-03-13T10:30 2027-03-15T09:30 2027-03-16T09:30',
    ],
    [
      'fires a repeated time once',
      'cron(30 * * * ? *)',
      'Europe/Berlin',
      '2027-10-30T23:00Z',
      '2027-10-30T23:30 2027-10-31T00:30 2027-10-31T02:30',
    ],
    [
      'does not fire it when it starts in the repeated hour',
      'cron(30 2 * * ? *)',
      'Europe/Berlin',
      '2027-10-31T01:10Z',
      '2027-11-01T01:30 2027-11-02T01:30 2027-11-03T01:30',
    ],
    [
      'knows a change of half an hour',
      'cron(15 2 * * ? *)',
      'Australia/Lord_Howe',
      '2027-10-01T00:00Z',
      '2027-10-01T15:45 2027-10-03T15:15 2027-10-04T15:15',
    ],
    [
      "keeps a rate's day at 24 hours",
      'rate(1 day)',
      'Europe/Berlin',
      '2027-03-27T12:00Z',
      '2027-03-27T12:00 2027-03-28T12:00 2027-03-29T12:00',
    ],
    [
      'moves a single time that does not exist',
      'at(2027-03-28T02:30:00)',
      'Europe/Berlin',
      '2027-01-01T00:00Z',
      '2027-03-28T01:30',
    ],
  ] as const)('%s', ([, expression, ScheduleExpressionTimezone, since, times]) => {
    expect(firstThree(timetable(expression, since, { ScheduleExpressionTimezone }))).toBe(times);
  });

  it('runs from its start date to its end date, and not for a start date long ago', () => {
    const seconds = (time: string): number => Date.parse(`2027-04-01T${time}Z`) / 1000;
    const from = (start: string): string =>
      firstThree(
        timetable('rate(1 hour)', '2027-04-01T12:00Z', {
          StartDate: seconds(start),
          EndDate: seconds('14:10'),
        }),
      );
    expect(from('13:10')).toBe('2027-04-01T13:10 2027-04-01T14:10');
    expect(from('11:58')).toBe('2027-04-01T11:58 2027-04-01T12:58 2027-04-01T13:58');
    expect(from('03:30')).toBe('2027-04-01T12:30 2027-04-01T13:30');
  });

  it('finds the last of years of missed times', () => {
    const table = timetable('cron(*/7 * * * ? *)', '2027-01-01T00:00Z');
    const last = lastTimeUpTo(table, table.after(-Infinity)!, Date.parse('2031-05-05T10:15:30Z'));
    expect(new Date(last).toISOString()).toBe('2031-05-05T10:14:00.000Z');
  });

  it('spreads firings over the flexible window, but not past the next time', () => {
    for (const [expression, spanMs] of [
      ['rate(1 day)', 15 * 60_000],
      ['rate(1 minute)', 60_000],
    ] as const) {
      const table = timetable(expression, '2027-01-01T00:00Z', {
        FlexibleTimeWindow: { Mode: 'FLEXIBLE', MaximumWindowInMinutes: 15 },
      });
      const delays = nextTimesOf(table, -Infinity).map((time) => firingTimeOf(table, time) - time);
      expect(new Set(delays.filter((delay) => delay >= 0 && delay < spanMs)).size).toBe(5);
    }
  });
});
