import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { fetchFrom } from '../kafka/kafka-server.ts';
import { ORDERS, startKafkaKit } from '../kafka/kit-rig.ts';
import { DAY, PATIENT, startKit } from './rig.ts';

const CHOSEN = { strict: { points: ['reset-under-client', 'reset-with-held-messages'] } };
const JOBS = 'amqp.default.jobs';
const HELD = [expect.stringMatching(/jobs.* 1 of.*reset-with-held-messages/)];

describe('a reset after the test has cut off a consumer', () => {
  it.each(['outage', 'receive', 'send'])(
    'keeps its AMQP queue, and warns about its message: %s',
    async (how) => {
      const mq = await startKit(CHOSEN);
      const connection = (await connect(mq.env['AMQP_URL']!)).on('error', () => undefined);
      const closed = new Promise((resolve) => connection.on('close', resolve));
      const channel = await connection.createChannel();
      await channel.assertQueue('jobs');
      await channel.consume('jobs', () => undefined);
      await mq.reset();
      channel.sendToQueue('jobs', Buffer.from('held'));
      await mq.waitForMessage({ channel: JOBS, event: 'delivered', ...PATIENT });
      if (how === 'outage') await mq.startOutage({}).then(mq.endOutage);
      else await mq.addFault({ channel: JOBS, kind: 'disconnect', operation: how, count: 1 });
      if (how === 'send') channel.sendToQueue('jobs', Buffer.from('refused'));
      await closed;
      expect.soft((await mq.post('reset')).json.warnings).toEqual(HELD);
      await expect(mq.waitForConsumer({ channel: JOBS, timeoutMs: 0 })).rejects.toThrow('No consumer');
      expect((await mq.post('idle', JSON.stringify({ channel: JOBS, ...PATIENT }))).json).toEqual({});
    },
  );

  async function startMember() {
    const mq = await startKafkaKit({ topics: [] });
    const wire = await mq.wire('app');
    await wire.call('Metadata', 9, { topics: [{ name: 'orders' }], allowAutoTopicCreation: true });
    const join = (over: typeof wire, memberId: string) =>
      over.call('ConsumerGroupHeartbeat', 1, {
        groupId: 'billing',
        memberId,
        memberEpoch: 0,
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ['orders'],
        topicPartitions: [],
      });
    const listMembers = async () => {
      const { groups } = await (await mq.wire()).call('ConsumerGroupDescribe', 0, { groupIds: ['billing'] });
      return groups[0]!.members.map(({ memberId }) => memberId);
    };
    await join(wire, 'first');
    return { mq, wire, join, listMembers };
  }

  it.each(['hang', 'refuse', 'fault'])(
    'keeps a Kafka member and its topic until another joins: %s',
    async (mode) => {
      const { mq, wire, join, listMembers } = await startMember();
      if (mode === 'fault') {
        await mq.addFault({ channel: ORDERS, kind: 'disconnect' });
        await fetchFrom(wire, 'orders', 0).catch(() => undefined);
      } else await mq.startOutage({ mode });
      await mq.reset({});
      expect(await listMembers()).toEqual(['first']);
      const { assignment } = await join(await mq.wire(), 'second');
      expect(assignment?.topicPartitions).toHaveLength(1);
      expect(await listMembers()).toEqual(['second']);
    },
  );

  it('does not take a removed member that still fetches for a consumer without a group', async () => {
    const { mq, wire, listMembers } = await startMember();
    const fetcher = await mq.wire('app');
    await fetchFrom(fetcher, 'orders', 0);
    // The doubt about a removed member must not end during a stall.
    const now = vi.spyOn(SystemClock.prototype, 'now').mockReturnValue(Date.now());
    onTestFinished(() => now.mockRestore());
    await wire.close();
    await expect.poll(() => mq.reset({}).then(listMembers)).toEqual([]);
    await mq.addFault({ channel: ORDERS, kind: 'slow', delayMs: DAY });
    void fetchFrom(fetcher, 'orders', 0).catch(() => undefined);
    await mq.waitForMessage({ channel: ORDERS, event: 'fault', ...PATIENT });
    await expect(mq.waitForConsumer({ channel: ORDERS, timeoutMs: 0 })).rejects.toThrow('has not joined');
  });
});

it.each([false, true])(
  'a reset warns about a message past its timeout, unless it is finished: %s',
  async (isFinished) => {
    const mq = await startKit({ ...CHOSEN, connectors: { aws: { queues: ['jobs'] } } });
    const receive = () => mq.sqs.receiveMessage({ ...mq.queue('jobs'), WaitTimeSeconds: 20 });
    await Promise.all([
      receive(),
      mq.waitForConsumer({ channel: 'sqs.jobs' }).then(() => mq.send('jobs', 'x')),
    ]);
    await mq.advance(DAY);
    if (isFinished) {
      const { ReceiptHandle } = (await receive()).Messages![0]!;
      await mq.sqs.deleteMessage({ ...mq.queue('jobs'), ReceiptHandle });
    }
    expect((await mq.post('reset')).json.warnings).toEqual(isFinished ? undefined : HELD);
  },
);
