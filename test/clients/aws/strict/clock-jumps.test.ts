import type { Target } from '@aws-sdk/client-scheduler';
import { describe, expect, it } from 'vitest';
import { arnOf } from '../../eventbridge/rig.ts';
import { at, schedule } from '../../scheduler/rig.ts';
import { DAY, HOUR, MINUTE, useBroker, type Rig } from './rig.ts';

const MODES = { strict: await useBroker(true, {}, ['-sqs-sender-policy']), lenient: await useBroker(false) };

const BY_CONTENT = {
  FifoQueue: 'true',
  ContentBasedDeduplication: 'true',
  MessageRetentionPeriod: '1209600',
};
const FIFO = { Arn: arnOf('sqs', 'q.fifo'), SqsParameters: { MessageGroupId: 'g' } };
const universal = (action: string, input: object) => ({
  Arn: `arn:aws:scheduler:::aws-sdk:${action}`,
  Input: JSON.stringify(input),
});

/** A schedule with equal inputs. It first fires in ten minutes, which is within the jump. */
function every({ scheduler, mq }: Rig, rate: string, target: Partial<Target>): Promise<unknown> {
  const StartDate = new Date(mq.now() + 10 * MINUTE);
  return scheduler.createSchedule(schedule('s', `rate(${rate})`, { Input: '{}', ...target }, { StartDate }));
}

/** The ways from a schedule to the queue `q.fifo`. */
const ROUTES: Readonly<Record<string, (rig: Rig, rate: string) => Promise<unknown>>> = {
  'a schedule': (rig, rate) => every(rig, rate, FIFO),
  'a deduplication id': (rig, rate) =>
    every(
      rig,
      rate,
      universal('sqs:sendMessage', {
        QueueUrl: 'q.fifo',
        MessageBody: '<aws.scheduler.execution-id>',
        MessageGroupId: 'g',
        MessageDeduplicationId: 'd',
      }),
    ),
  'a bus': async (rig, rate) => {
    await rig.rule('default', 'r', { source: ['shop'] }, { ...FIFO, Input: '{}' });
    await every(rig, rate, {
      Arn: arnOf('events', 'event-bus/default'),
      EventBridgeParameters: { Source: 'shop', DetailType: 't' },
    });
  },
  'a FIFO topic': async (rig, rate) => {
    const Attributes = { FifoTopic: 'true', ContentBasedDeduplication: 'true' };
    const { TopicArn } = await rig.sns.createTopic({ Name: 't.fifo', Attributes });
    await rig.sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: FIFO.Arn });
    await every(rig, rate, universal('sns:publish', { TopicArn, Message: 'x', MessageGroupId: 'g' }));
  },
};

describe.each(Object.entries(MODES))(
  'a jump gives what waiting would (%s)',
  { timeout: 60_000 },
  (_, rig) => {
    const { sqs, events, advance, counts } = rig;

    it.for([HOUR, 10 * DAY])('for a FIFO queue that needs a deduplication id, after %i ms', async (ms) => {
      await sqs.createQueue({ QueueName: 'q.fifo', Attributes: { FifoQueue: 'true' } });
      await every(rig, '1 day', FIFO);
      await advance(ms);
      expect(await counts('q.fifo')).toEqual([0, 0]);
    });

    describe.each(Object.entries(ROUTES))('through %s', (__, create) => {
      it('for duplicates within five minutes', async () => {
        await sqs.createQueue({ QueueName: 'q.fifo', Attributes: BY_CONTENT });
        await create(rig, '2 minutes');
        await advance(31 * MINUTE);
        // Of the minutes 10 to 30, those are 10, 16, 22 and 28.
        expect(await counts('q.fifo')).toEqual([4, 0]);
      });

      it('for equal messages that are a day apart', async () => {
        await sqs.createQueue({ QueueName: 'q.fifo', Attributes: BY_CONTENT });
        await create(rig, '1 day');
        await advance(10 * DAY);
        expect(await counts('q.fifo')).toEqual([10, 0]);
      });
    });

    it('for the equal messages of a scheduled rule', async () => {
      await sqs.createQueue({ QueueName: 'q.fifo', Attributes: BY_CONTENT });
      await events.putRule({ Name: 'r', ScheduleExpression: 'rate(1 day)' });
      await events.putTargets({ Rule: 'r', Targets: [{ Id: '1', ...FIFO, Input: '{}' }] });
      await advance(10 * DAY + HOUR);
      expect(await counts('q.fifo')).toEqual([10, 0]);
    });

    it('for duplicates and delays in a jump with more times than stops', async () => {
      await sqs.createQueue({ QueueName: 'q.fifo', Attributes: { ...BY_CONTENT, DelaySeconds: '900' } });
      await every(rig, '2 minutes', FIFO);
      await advance(DAY + 11 * MINUTE);
      // One in six minutes, of which the last three are still delayed. The window that is open at the last stop may add one.
      const [ready, delayed] = await counts('q.fifo');
      expect([238, 239]).toContain(ready);
      expect(delayed).toBe(3);
    });

    it("for a queue's retention", async () => {
      await sqs.createQueue({
        QueueName: 'q',
        Attributes: { MessageRetentionPeriod: String((2 * DAY) / 1000) },
      });
      await every(rig, '1 day', { Arn: arnOf('sqs', 'q') });
      await advance(3 * DAY + HOUR);
      expect(await counts('q')).toEqual([2, 0]);
    });

    it('for retries, which are not over when the jump ends', async () => {
      rig.receiver.status = 429;
      await every(rig, '1 day', {
        Arn: arnOf('lambda', 'function:busy'),
        DeadLetterConfig: { Arn: arnOf('sqs', 'dead') },
      });
      await advance(12 * MINUTE + 40_000);
      // After 0, 1, 3, 7, 15, 31, 63 and 127 seconds. The next is due after 255.
      expect([rig.receiver.requests.length, await counts('dead')]).toEqual([8, [0, 0]]);
    });
  },
);

it("lets the retention delete a long jump's old messages in strict mode, and otherwise keeps them with a warning", async () => {
  for (const rig of Object.values(MODES)) {
    await every(rig, '1 day', {});
    await rig.advance(10 * DAY);
  }
  expect([await MODES.strict.counts('jobs'), await MODES.lenient.counts('jobs')]).toEqual([
    [4, 0],
    [10, 0],
  ]);
  expect(MODES.lenient.warnings).toEqual([expect.stringContaining('(scheduler-jump-retention)')]);
});

it(
  'applies the retention in strict mode when a jump has more times than stops',
  { timeout: 60_000 },
  async () => {
    const rig = MODES.strict;
    await every(rig, '1 hour', {});
    await rig.advance(30 * DAY);
    expect(await rig.counts('jobs')).toEqual([96, 0]);
  },
);

it('does not take a schedule that is created after a jump for one that the jump has passed', async () => {
  const { scheduler, advance, counts } = MODES.strict;
  await every(MODES.strict, '1 day', { Arn: arnOf('sqs', 'dead') });
  await advance(10 * DAY);
  await scheduler.createSchedule(schedule('later', at(Date.now() + MINUTE)));
  await advance(MINUTE);
  expect(await counts('jobs')).toEqual([1, 0]);
});
