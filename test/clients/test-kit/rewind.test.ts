import { Scheduler } from '@aws-sdk/client-scheduler';
import { ServiceBusClient } from '@azure/service-bus';
import { describe, expect, it, onTestFinished } from 'vitest';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { DAY, MINUTE, startKit, storeOf } from './rig.ts';

const STRICT = { strict: true };
const KEEP = { keepResources: true };
const CONNECTORS = { aws: { queues: ['jobs'] }, serviceBus: { queues: [{ name: 'jobs' }] } };

describe('after a jump and a reset in strict mode', () => {
  it('delays, scheduled messages and retention work as in the first test', async () => {
    const mq = await startKit({ connectors: CONNECTORS }, STRICT);
    const client = new ServiceBusClient(mq.env['SERVICEBUS_CONNECTION_STRING']!);
    onTestFinished(() => client.close());
    const state = async () => (await client.createReceiver('jobs').peekMessages(1))[0]?.state;
    for (const keepResources of [false, true, false]) {
      await mq.send('jobs', 'late', { DelaySeconds: 600 });
      await client.createSender('jobs').scheduleMessages({ body: 1 }, new Date(Date.now() + 10 * MINUTE));
      expect([await mq.receive('jobs'), await state()]).toEqual([[], 'scheduled']);
      await mq.advance(10 * MINUTE);
      expect([await mq.receive('jobs'), await state()]).toEqual([['late'], 'active']);
      await mq.advance(5 * DAY);
      expect(await mq.receive('jobs')).toEqual([]);
      await mq.send('jobs', 'leaves a deadline in the future');
      await mq.reset({ keepResources });
    }
  });

  it('a schedule fires again, with new ids', async () => {
    const mq = await startKit({ connectors: CONNECTORS }, STRICT);
    const scheduler = new Scheduler({
      endpoint: `http://127.0.0.1:${mq.ports['aws']}`,
      region: 'us-east-1',
      credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
    });
    onTestFinished(() => scheduler.destroy());
    await mq.advance(30 * DAY);
    await scheduler.createSchedule({
      Name: 'daily',
      ScheduleExpression: 'rate(1 day)',
      FlexibleTimeWindow: { Mode: 'OFF' },
      Target: {
        Arn: 'arn:aws:sqs:us-east-1:000000000000:jobs',
        RoleArn: 'arn:aws:iam::000000000000:role/any',
        Input: '<aws.scheduler.execution-id>',
      },
    });
    const ids: unknown[] = [];
    for (const total of [2, 4]) {
      await mq.reset(KEEP);
      await mq.advance(2.5 * DAY);
      ids.push(...(await mq.receive('jobs')));
      expect([ids.length, new Set(ids).size]).toEqual([total, total]);
    }
  });

  it('resources that were created during the jump replay and expire from now', async () => {
    const mq = await startKit({}, STRICT);
    const { publisher, subscriber } = mq.gcp();
    const channel = await mq.amqp();
    const topic = topicName('news');
    const subscription = subscriptionName('reader');
    const publish = async () =>
      (await publisher.publish({ topic, messages: [{ data: Buffer.from('x') }] }))[0].messageIds![0]!;
    const pull = async () =>
      (await subscriber.pull({ subscription, maxMessages: 9, returnImmediately: true }))[0].receivedMessages!;
    await mq.advance(100 * DAY);
    await channel.assertQueue('idle', { expires: DAY });
    await publisher.createTopic({ name: topic });
    const expirationPolicy = { ttl: { seconds: (10 * DAY) / 1000 } };
    await subscriber.createSubscription({
      name: subscription,
      topic,
      retainAckedMessages: true,
      expirationPolicy,
    });
    const first = await publish();
    await pull();
    await mq.reset(KEEP);

    const messageId = await publish();
    expect(BigInt(messageId)).toBeGreaterThan(BigInt(first));
    await subscriber.acknowledge({ subscription, ackIds: (await pull()).map(({ ackId }) => ackId!) });
    await subscriber.seek({ subscription, time: { seconds: 1 } });
    expect(await pull()).toMatchObject([{ message: { messageId } }]);
    await mq.advance(11 * DAY);
    await expect(pull()).rejects.toThrow('NOT_FOUND');
    channel.on('error', () => undefined);
    await expect(channel.checkQueue('idle')).rejects.toThrow('NOT_FOUND');
  });

  it('a log has real timestamps, also when its disk store is opened again', async () => {
    const store = storeOf('disk');
    for (const count of [1, 2]) {
      const mq = await startKit({ store }, STRICT);
      const client = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
      const append = () => client.sendEvent({ Channel: 'audit', Body: Buffer.from('x'), Store: true });
      if (count === 1) {
        await mq.advance(DAY);
        await append();
        await mq.reset(KEEP);
      }
      await append();
      const subscription = client.subscribe({ Channel: 'audit', ClientID: `reader-${count}` });
      await expect.poll(() => subscription.events.length).toBe(count);
      for (const { Timestamp } of subscription.events)
        expect(Math.abs(Number(Timestamp) / 1e6 - Date.now())).toBeLessThan(DAY / 2);
      subscription.cancel();
      client.close();
      await mq.stop();
    }
  });
});
