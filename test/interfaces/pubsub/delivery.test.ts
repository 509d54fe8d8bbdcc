import { fromBinary } from '@bufbuild/protobuf';
import { anyUnpack } from '@bufbuild/protobuf/wkt';
import { beforeEach, describe, expect, it } from 'vitest';
import { nextTurn } from '../../../src/base/turn.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { StatusError } from '../../../src/connectors/gcp/errors.ts';
import { ErrorInfoSchema } from '../../../src/connectors/gcp/wire/gen/google/rpc/error_details_pb.ts';
import { StatusSchema } from '../../../src/connectors/gcp/wire/gen/google/rpc/status_pb.ts';
import { subscriptionName, topicName, World } from './fixture.ts';

const SECOND = 1000;
const DAY_SECONDS = 24 * 3600;

let world: World;
beforeEach(async () => {
  world = await new World().open();
  await world.topic('top');
});

describe('message leases', () => {
  it('last for the ack deadline, after which unacknowledged messages are redelivered', async () => {
    await world.subscription('sub', 'top');
    await world.publish('top', 'a', 'b');
    const [one, two] = await world.pull('sub');
    await world.modify('sub', 60, two!);
    world.clock.advance(9 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(1.3 * SECOND);
    expect((await world.pull('sub')).map(({ data }) => data)).toEqual(['a']);
    await world.ack('sub', one!, two!);
    world.clock.advance(60 * SECOND);
    expect(await world.drain('sub')).toEqual(['a']);
  });

  it('take a new deadline of up to 600 seconds, however short', async () => {
    await world.subscription('sub', 'top');
    await world.publish('top', 'a');
    const pulled = await world.pull('sub');
    for (const seconds of [-1, 601]) {
      await expect(world.modify('sub', seconds, ...pulled)).rejects.toMatchObject({
        kind: 'invalid-argument',
      });
    }
    for (const seconds of [600, 1, 9, 5]) await world.modify('sub', seconds, ...pulled);
    world.clock.advance(4 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(1.3 * SECOND);
    expect(await world.drain('sub')).toEqual(['a']);
  });
});

describe('the in-flight limit', () => {
  it('lets Pull continue once unacknowledged leases have expired', async () => {
    const bounded = await new World({ maxInflightPerSubscription: 2 }).open();
    await bounded.topic('top');
    await bounded.subscription('sub', 'top');
    await bounded.publish('top', 'a', 'b', 'c');
    expect(await bounded.pull('sub')).toHaveLength(2);
    expect(await bounded.pull('sub')).toEqual([]);
    expect(await bounded.pull('sub')).toEqual([]);
    bounded.clock.advance(11 * SECOND);
    expect(await bounded.pull('sub')).toHaveLength(2);
  });
});

describe('retry policy', () => {
  it('delays nacked and expired messages, twice as long each time', async () => {
    await world.subscription('sub', 'top', {
      retryPolicy: { minimumBackoff: { seconds: 2n }, maximumBackoff: { seconds: 5n } },
    });
    await world.publish('top', 'a');
    for (const wait of [2, 4, 5, 5]) {
      await world.nack('sub', ...(await world.pull('sub')));
      world.clock.advance(wait * SECOND - 1);
      expect(await world.pull('sub')).toEqual([]);
      world.clock.advance(1);
      expect(
        world.broker.queueStats(world.services.subscriptions.require(subscriptionName('sub')).name),
      ).toMatchObject({
        ready: 1,
      });
    }
    await world.pull('sub');
    world.clock.advance(10 * SECOND + 300);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(5 * SECOND);
    expect(await world.pull('sub')).toHaveLength(1);
  });

  it('delays the whole ordering key, but no other keys', async () => {
    await world.subscription('sub', 'top', { enableMessageOrdering: true, retryPolicy: {} });
    await world.publish('top', '1@a', '2@a', '1@b');
    const pulled = await world.pull('sub');
    expect(pulled.map(({ data, key }) => data + key)).toEqual(['1a', '2a', '1b']);
    await world.nack('sub', pulled[0]!);
    await world.ack('sub', pulled[2]!);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(10 * SECOND);
    expect(await world.drain('sub')).toEqual(['1', '2']);
    const { retryPolicy } = await world.get('sub');
    expect(retryPolicy?.maximumBackoff?.seconds).toBe(600n);
  });

  it('is optional, and without one a message is redelivered at once', async () => {
    await world.subscription('sub', 'top');
    await world.publish('top', 'a');
    await world.nack('sub', ...(await world.pull('sub')));
    expect(await world.pull('sub')).toHaveLength(1);
  });
});

describe('dead letters', () => {
  const policy = { deadLetterPolicy: { deadLetterTopic: topicName('dead') } };

  beforeEach(async () => {
    await world.topic('dead');
    await world.subscription('letters', 'dead');
  });

  it('are forwarded after their last attempt, with attributes that name their source', async () => {
    await world.subscription('sub', 'top', policy);
    await world.publishMessage('top', { data: Buffer.from('x'), attributes: { a: 'b' }, orderingKey: 'k' });
    const published = world.clock.now();
    for (let attempt = 1; attempt <= 5; attempt++) {
      const pulled = await world.pull('sub');
      expect(pulled.map((message) => message.attempt)).toEqual([attempt]);
      if (attempt % 2 === 0) world.clock.advance(10 * SECOND + 300);
      else await world.nack('sub', ...pulled);
    }
    expect(await world.pull('sub')).toEqual([]);
    await world.restart();
    expect(await world.pull('sub')).toEqual([]);
    expect(await world.pull('letters')).toMatchObject([
      {
        data: 'x',
        key: 'k',
        attempt: 0,
        attributes: {
          a: 'b',
          CloudPubSubDeadLetterSourceDeliveryCount: '5',
          CloudPubSubDeadLetterSourceSubscription: 'sub',
          CloudPubSubDeadLetterSourceSubscriptionProject: 'p',
          CloudPubSubDeadLetterSourceTopicPublishTime: new Date(published).toISOString(),
        },
      },
    ]);
    // The topic's log has it too, so other protocols can read it and a seek can restore it.
    expect(world.broker.logStats('gcp.dead' as never)?.events).toBe(1);
  });

  it('unblock their ordering key', async () => {
    await world.subscription('sub', 'top', { ...policy, enableMessageOrdering: true });
    await world.publish('top', '1@k', '2@k');
    for (let attempt = 1; attempt <= 5; attempt++) await world.nack('sub', ...(await world.pull('sub')));
    expect(await world.pull('sub')).toMatchObject([{ data: '2', attempt: 1 }]);
    await world.publish('top', '3@k');
    world.clock.advance(11 * SECOND);
    expect(await world.drain('sub')).toEqual(['2', '3']);
  });

  it('stay in the subscription when their topic is deleted, and the policy shows the deletion', async () => {
    await world.subscription('sub', 'top', policy);
    await world.publish('top', 'x');
    await world.call('deleteTopic', { topic: topicName('dead') });
    for (let attempt = 1; attempt <= 6; attempt++) await world.nack('sub', ...(await world.pull('sub')));
    expect((await world.get('sub')).deadLetterPolicy).toMatchObject({
      deadLetterTopic: '_deleted-topic_',
      maxDeliveryAttempts: 5,
    });
    await world.update('sub', { labels: { a: 'b' } }, ['labels']);
    await world.update('sub', {}, ['dead_letter_policy']);
    expect((await world.get('sub')).deadLetterPolicy).toBeUndefined();
    expect(await world.pull('sub')).toMatchObject([{ data: 'x', attempt: 0 }]);
  });

  it('need a topic that exists and 5 to 100 attempts', async () => {
    const create = (maxDeliveryAttempts: number, deadLetterTopic = topicName('dead')): Promise<unknown> =>
      world.subscription('sub', 'top', { deadLetterPolicy: { deadLetterTopic, maxDeliveryAttempts } });
    for (const attempts of [-1, 4, 101])
      await expect(create(attempts)).rejects.toMatchObject({ kind: 'invalid-argument' });
    await expect(create(5, topicName('none'))).rejects.toMatchObject({ kind: 'not-found' });
    await expect(create(5, '')).rejects.toMatchObject({ kind: 'invalid-argument' });
    await create(0);
    expect((await world.get('sub')).deadLetterPolicy?.maxDeliveryAttempts).toBe(5);
  });
});

describe('exactly-once delivery', () => {
  beforeEach(() =>
    world.subscription('sub', 'top', { enableExactlyOnceDelivery: true, ackDeadlineSeconds: 10 }),
  );

  /** The reason of each error detail, with its codes by ack id. */
  function told(caught: unknown): readonly (readonly [string, Readonly<Record<string, string>>])[] {
    if (!(caught instanceof StatusError)) throw caught;
    const [, bytes] = caught.status.trailers?.[0] ?? [];
    const { details } = fromBinary(StatusSchema, bytes as Uint8Array);
    return details.map((any) => {
      const info = anyUnpack(any, ErrorInfoSchema);
      return [info?.reason ?? '', info?.metadata ?? {}];
    });
  }

  it('reports late acknowledgements in both error details', async () => {
    await world.publish('top', 'a', 'b');
    const [one, two] = await world.pull('sub');
    world.clock.advance(10 * SECOND + 300);
    const caught = await world.ack('sub', one!).catch((error: unknown) => error);
    expect(caught).toMatchObject({ status: { code: 9 } });
    const map = { [one!.ackId]: 'PERMANENT_FAILURE_INVALID_ACK_ID' };
    expect(told(caught)).toEqual([
      ['PERMANENT_FAILURE_INVALID_ACK_ID', map],
      ['EXACTLY_ONCE_ACKID_FAILURE', map],
    ]);
    await expect(world.modify('sub', 60, two!)).rejects.toBeInstanceOf(StatusError);
    expect(await world.pull('sub')).toHaveLength(2);
  });

  it('settles the valid ids of a mixed call, and accepts them again on a retry', async () => {
    await world.publish('top', 'a', 'b');
    const [one, two] = await world.pull('sub');
    const caught = await world.ack('sub', one!, 'garbage', two!).catch((error: unknown) => error);
    expect(told(caught)[0]?.[1]).toEqual({
      garbage: 'PERMANENT_FAILURE_INVALID_ACK_ID',
      [one!.ackId]: 'TRANSIENT_FAILURE_SERVICE_UNAVAILABLE',
      [two!.ackId]: 'TRANSIENT_FAILURE_SERVICE_UNAVAILABLE',
    });
    await world.ack('sub', one!, two!);
    world.clock.advance(11 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(10 * 60 * SECOND);
    await expect(world.ack('sub', one!)).rejects.toBeInstanceOf(StatusError);
  });

  it('extends a lease from now, under the same ack id', async () => {
    await world.publish('top', 'a');
    const [one] = await world.pull('sub');
    for (let i = 0; i < 5; i++) {
      world.clock.advance(9 * SECOND);
      await world.modify('sub', 10, one!);
    }
    await world.ack('sub', one!);
    await expect(world.modify('sub', 10, one!)).rejects.toBeInstanceOf(StatusError);
  });

  it('settles all valid ids, even those that its error cannot name', async () => {
    for (let i = 0; i < 60; i++) await world.publish('top', `m${i}`);
    const pulled = await world.pull('sub');
    const caught = await world.ack('sub', 'garbage', ...pulled).catch((error: unknown) => error);
    const named = Object.keys(told(caught)[0]?.[1] ?? {}).length;
    expect(named).toBeLessThan(60);
    world.clock.advance(11 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
    await world.ack('sub', ...pulled);
  });

  it('has a deadline of 60 seconds unless one is given', async () => {
    await world.subscription('slow', 'top', { enableExactlyOnceDelivery: true });
    await world.publish('top', 'a');
    const pulled = await world.pull('slow');
    world.clock.advance(59 * SECOND);
    await world.ack('slow', ...pulled);
    expect(await world.update('sub', {}, ['labels'])).toMatchObject({ ackDeadlineSeconds: 10 });
    expect(await world.update('sub', {}, ['ack_deadline_seconds'])).toMatchObject({ ackDeadlineSeconds: 60 });
  });

  it('accepts an acknowledgement that is repeated while it is written, or after its write has failed', async () => {
    await world.publish('top', 'a', 'b');
    const [one, two] = await world.pull('sub');
    await Promise.all([world.ack('sub', one!), world.ack('sub', one!)]);
    world.faults.failNextGroup = new BrokerError('unavailable', 'The disk has failed');
    await expect(world.ack('sub', two!)).rejects.toThrow('The disk has failed');
    await world.ack('sub', two!);
    await world.crash(1);
    world.clock.advance(11 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
  });

  it.each(['a', 'a@key'])(
    'accepts only the ack id that acknowledged %s again after a crash',
    async (text) => {
      await world.subscription('keys', 'top', {
        enableExactlyOnceDelivery: true,
        enableMessageOrdering: true,
      });
      await world.publish('top', text);
      const late = await world.pull('keys');
      world.clock.advance(61 * SECOND);
      const current = await world.pull('keys');
      await world.ack('keys', ...current);
      await world.crash(1);
      await world.ack('keys', ...current);
      await expect(world.ack('keys', ...late)).rejects.toBeInstanceOf(StatusError);
      await world.broker.checkpoint();
      await world.restart();
      await expect(world.ack('keys', ...current)).rejects.toBeInstanceOf(StatusError);
    },
  );

  it('counts a dead letter at once, and does not take it for acknowledged after a restart', async () => {
    await world.topic('dead');
    await world.update('sub', { deadLetterPolicy: { deadLetterTopic: topicName('dead') } }, [
      'dead_letter_policy',
    ]);
    await world.publish('top', 'a');
    for (let i = 0; i < 4; i++) await world.nack('sub', ...(await world.pull('sub')));
    const last = await world.pull('sub');
    await world.subscription('letters', 'dead');
    const { broker, faults } = world;
    const letters = channelName('gcp.sub.letters');
    faults.holdCommits = true;
    await world.nack('sub', ...last);
    const counted = Promise.resolve(broker.refresh([letters])).then(() => broker.queueStats(letters)?.ready);
    await nextTurn();
    faults.holdCommits = false;
    await broker.flush();
    expect(await counted).toBe(1);
    await world.restart();
    await expect(world.ack('sub', ...last)).rejects.toBeInstanceOf(StatusError);
  });
});

describe('expiration', () => {
  it('deletes unused subscriptions, and no others', async () => {
    const { Expiration } = await import('../../../src/connectors/gcp/subscriber/expiration.ts');
    const ttl = { seconds: BigInt(DAY_SECONDS) };
    await world.subscription('idle', 'top', { expirationPolicy: { ttl } });
    await world.subscription('used', 'top', { expirationPolicy: { ttl } });
    await world.subscription('never', 'top', { expirationPolicy: {} });
    for (let hour = 0; hour < 30; hour++) {
      world.clock.advance(3600 * SECOND);
      await world.pull('used');
      await new Expiration(world.services).sweep();
    }
    await expect(world.get('idle')).rejects.toMatchObject({ kind: 'not-found' });
    // A restart does not count as use.
    await world.restart();
    world.clock.advance(20 * 3600 * SECOND);
    await new Expiration(world.services).sweep();
    await world.get('used');
    world.clock.advance(5 * 3600 * SECOND);
    await new Expiration(world.services).sweep();
    await expect(world.get('used')).rejects.toMatchObject({ kind: 'not-found' });
    await world.get('never');
  });
});
