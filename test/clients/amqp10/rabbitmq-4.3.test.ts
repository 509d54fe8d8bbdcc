import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { RabbitMqVersion } from '../../../src/connectors/amqp/rabbitmq-versions.ts';
import { ACCEPTED, RELEASED } from '../../../src/transport/amqp10/delivery-state.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer } from '../../support/broker/server.ts';
import { LinkClient, type TestLink } from '../../support/protocol-helpers/amqp10-links.ts';

const QUORUM = { 'x-queue-type': 'quorum' };
const TIMED = { ...QUORUM, 'x-consumer-timeout': 1000 };

async function start(rabbitmqVersion: RabbitMqVersion | undefined, args: object) {
  const clock = new ManualClock(1_800_000_000_000);
  const amqp = { ...(rabbitmqVersion && { rabbitmqVersion }) };
  const config = { store: { engine: 'memory' }, connectors: { amqp } } as const;
  const server = await startServer({ connectors: ['amqp'], alone: true, clock, config });
  const { port } = server.address('amqp');
  const client = await LinkClient.connect(port);
  const connection = await connect(`amqp://127.0.0.1:${port}`);
  onTestFinished(async () => {
    await Promise.all([client.close(), connection.close()]);
    await server.stop(0);
  });
  const channel = await connection.createChannel();
  await channel.assertQueue('jobs', { arguments: args });
  const ready = async () => (await channel.checkQueue('jobs')).messageCount;
  /** The broker ends a drain from a timer. */
  const drain = async (link: TestLink) => {
    const timer = setInterval(() => clock.advance(0), 5);
    return link.drain().finally(() => clearInterval(timer));
  };
  return { clock, client, channel, ready, drain, sender: await client.sender('/queues/jobs') };
}

describe('a consumer timeout', () => {
  it.each([undefined, '4.2'] as const)('detaches the link in version %s', async (version) => {
    const { clock, client, sender } = await start(version, TIMED);
    await sender.send('job');
    const receiver = await client.receiver('/queues/jobs');
    await receiver.take(1);
    clock.advance(1000);
    expect(await receiver.end()).toMatchObject({ condition: 'amqp:link:detach-forced' });
  });

  it.each([
    ['accepted', ACCEPTED],
    ['released', RELEASED],
    ['rejected', { kind: 'rejected' }],
    ['annotated', { kind: 'modified', annotations: new Map([['x-a', of.int(1)]]) }],
  ] as const)(
    'of 4.3 releases the overdue delivery, and pauses the link until that is %s',
    async (_, state) => {
      const { clock, client, sender, ready, drain } = await start('4.3', TIMED);
      const receiver = (await client.receiver('/queues/jobs')).grant(10);
      await sender.send('overdue');
      const overdue = await receiver.next();
      const overdueId = receiver.firstId;
      clock.advance(600);
      await sender.send('in time');
      const inTime = await receiver.next();
      client.outcomes.clear();
      clock.advance(600);
      await client.until(() => client.outcomes.get(overdueId));
      expect([...client.outcomes]).toEqual([[overdueId, RELEASED]]);

      inTime.settle(ACCEPTED);
      expect(await drain(receiver)).toEqual([]);
      expect(await ready()).toBe(1);

      receiver.grant(10);
      overdue.settle(state);
      const again = await receiver.next();
      expect([again.text, again.header.deliveryCount ?? 0]).toEqual(['overdue', 0]);
      again.settle(ACCEPTED);
      expect(await drain(receiver)).toEqual([]);
      await receiver.close();
      expect(await ready()).toBe(0);
    },
  );

  it('of 4.3 waits for every overdue delivery, and can be set by the link', async () => {
    const { clock, client, sender, ready, drain } = await start('4.3', QUORUM);
    for (const body of ['a', 'b']) await sender.send(body);
    const properties = { 'rabbitmq:consumer-timeout': of.uint(500) };
    const receiver = await client.receiver('/queues/jobs', { properties });
    const [first, second] = await receiver.take(2);
    clock.advance(500);
    await expect.poll(ready).toBe(2);
    first!.settle(RELEASED);
    expect(await drain(receiver)).toEqual([]);
    second!.settle(RELEASED);
    expect((await receiver.take(2)).map(({ text }) => text)).toEqual(['a', 'b']);
  });

  it('of 4.3 lets a later consumer replace the single active one', async () => {
    const { clock, client, sender, ready } = await start('4.3', {
      ...TIMED,
      'x-single-active-consumer': true,
    });
    await sender.send('job');
    const stuck = await client.receiver('/queues/jobs');
    const [held] = await stuck.take(1);
    clock.advance(1000);
    await expect.poll(ready).toBe(1);
    const successor = await client.receiver('/queues/jobs');
    expect(await successor.take(1)).toMatchObject([{ text: 'job' }]);
    held!.settle(RELEASED);
    await successor.close();
    expect(await stuck.take(1)).toMatchObject([{ text: 'job' }]);
  });

  it('of 4.3 keeps the queue of a paused single active consumer from expiring, and ends the link when it is deleted', async () => {
    const { clock, client, channel, sender, ready } = await start('4.3', {
      ...TIMED,
      'x-single-active-consumer': true,
      'x-expires': 5000,
    });
    await sender.send('job');
    const receiver = await client.receiver('/queues/jobs');
    await receiver.take(1);
    clock.advance(1000);
    await expect.poll(ready).toBe(1);
    clock.advance(20_000);
    expect(await channel.deleteQueue('jobs')).toEqual({ messageCount: 1 });
    expect(await receiver.end()).toMatchObject({ condition: 'amqp:resource-deleted' });
  });
});

describe('a publish to a full queue', () => {
  const FULL = { 'x-max-length': 0, 'x-overflow': 'reject-publish' };

  it.each([undefined, '4.2'] as const)('is rejected without an error in version %s', async (version) => {
    const { sender } = await start(version, FULL);
    expect(await sender.send('job')).toEqual({ kind: 'rejected' });
  });

  it('is rejected with the name of that queue in 4.3', async () => {
    const { client, channel } = await start('4.3', FULL);
    await channel.assertQueue('roomy');
    for (const queue of ['roomy', 'jobs']) await channel.bindQueue(queue, 'amq.fanout', '');
    const sender = await client.sender('/exchanges/amq.fanout');
    expect(await sender.send('job')).toEqual({
      kind: 'rejected',
      error: {
        condition: 'amqp:resource-limit-exceeded',
        description: "queue 'jobs' exceeded maximum length",
        info: new Map([
          ['queue', of.string('jobs')],
          ['reason', of.symbol('maxlen')],
        ]),
      },
    });
    await channel.deleteQueue('jobs');
    expect(await sender.send('job')).toEqual(ACCEPTED);
  });
});
