import { beforeEach, describe, expect, it } from 'vitest';
import { status } from '../../../src/transport/grpc/status-codes.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { World, type Pulled } from './fixture.ts';
import { Stream, ticks } from './stream.ts';

const SECOND = 1000;
const ordered = { enableMessageOrdering: true };
const exactlyOnce = { ...ordered, enableExactlyOnceDelivery: true };

const texts = (pulled: readonly Pulled[]): string[] => pulled.map(({ data }) => data);
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i + 1));
const ackIdsOf = (stream: Stream): string[] =>
  stream.responses.flatMap(({ receivedMessages }) => receivedMessages.map(({ ackId }) => ackId));

let world: World;
beforeEach(async () => {
  world = await new World().open();
  await world.topic('top');
});

/** Creates the subscription `sub`, and publishes the messages '1' to `count` with one ordering key. */
async function backlog(count: number, settings: Parameters<World['subscription']>[2] = ordered) {
  await world.subscription('sub', 'top', settings);
  await publish('k', count);
}

async function publish(orderingKey: string, count: number): Promise<void> {
  await world.publishTogether(
    'top',
    numbers(count).map((text) => ({ data: Buffer.from(text), orderingKey })),
  );
}

async function pullThree(): Promise<[Pulled, Pulled, Pulled]> {
  const pulled = await world.pull('sub', 3);
  expect(texts(pulled)).toEqual(['1', '2', '3']);
  return pulled as [Pulled, Pulled, Pulled];
}

describe('Pull with an ordering key', () => {
  it('returns a batch, and the next one only when all of it is acknowledged', async () => {
    await backlog(5);
    const [one, two, three] = await pullThree();
    await world.ack('sub', one, two);
    expect(await world.pull('sub')).toEqual([]);
    await world.ack('sub', three);
    expect(texts(await world.pull('sub'))).toEqual(['4', '5']);
  });

  it('shares a response among the keys that are ready', async () => {
    await backlog(20);
    await publish('other', 20);
    const keys = (await world.pull('sub', 6)).map(({ key }) => key);
    expect(keys).toEqual(['k', 'k', 'k', 'other', 'other', 'other']);
  });

  it('redelivers from a nacked message on, and ignores the old ack ids of the later ones', async () => {
    await backlog(4);
    const [one, two, three] = await pullThree();
    await world.nack('sub', two);
    await world.ack('sub', one, three);
    expect(await world.drain('sub')).toEqual(['2', '3', '4']);
  });

  it('redelivers a later message that was acknowledged before the nack', async () => {
    await backlog(3);
    const [one, two, three] = await pullThree();
    await world.ack('sub', three, one);
    await world.nack('sub', two);
    expect(await world.drain('sub')).toEqual(['2', '3']);
  });

  it('redelivers from an expired message on, although later deadlines were extended', async () => {
    await backlog(3);
    const [one, , three] = await pullThree();
    await world.ack('sub', one);
    await world.modify('sub', 600, three);
    world.clock.advance(11 * SECOND);
    expect(await world.drain('sub')).toEqual(['2', '3']);
  });

  it('keeps an early acknowledgement for as long as an earlier message is processed', async () => {
    await backlog(3);
    const [one, two, three] = await pullThree();
    await world.ack('sub', three, two);
    await world.modify('sub', 600, one);
    for (let i = 0; i < 5; i++) world.clock.advance(11 * SECOND);
    await world.ack('sub', one);
    world.clock.advance(700 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
    expect(
      world.broker.queueStats(world.services.subscriptions.require('projects/p/subscriptions/sub').name),
    ).toMatchObject({ inFlight: 0, subChannels: 0 });
  });

  it('holds the next batch until the acknowledgements are on disk', async () => {
    await backlog(4);
    const batch = await pullThree();
    await ticks();
    world.faults.holdCommits = true;
    void world.ack('sub', ...batch).catch(() => undefined);
    await ticks();
    expect(await world.pull('sub')).toEqual([]);
  });

  it('keeps a batch together across a restart', async () => {
    await backlog(3);
    const [one, two, three] = await pullThree();
    await world.restart();
    await world.ack('sub', one, three);
    await world.nack('sub', two);
    expect(await world.drain('sub')).toEqual(['2', '3']);
  });

  it('dead-letters only the message that keeps expiring', async () => {
    await world.topic('dead');
    await world.subscription('letters', 'dead');
    const deadLetterPolicy = { deadLetterTopic: 'projects/p/topics/dead', maxDeliveryAttempts: 5 };
    await backlog(3, { ...ordered, deadLetterPolicy });
    for (let attempt = 1; attempt <= 5; attempt++) {
      expect((await pullThree()).map((pulled) => pulled.attempt)).toEqual([attempt, 1, 1]);
      world.clock.advance(11 * SECOND);
      await ticks();
    }
    expect(await world.drain('sub')).toEqual(['2', '3']);
    expect(await world.drain('letters')).toEqual(['1']);
  });

  it('starts again after a seek, whatever was acknowledged', async () => {
    await backlog(3, { ...ordered, retainAckedMessages: true });
    const [one, two, three] = await pullThree();
    await world.ack('sub', one, three);
    await world.seek('sub', 0);
    await world.ack('sub', two);
    expect(await world.drain('sub')).toEqual(['1', '2', '3']);
  });
});

describe('exactly-once delivery with an ordering key', () => {
  it('refuses an acknowledgement out of order, and accepts it after the earlier ones', async () => {
    await backlog(3, exactlyOnce);
    const [one, two, three] = await pullThree();
    await expect(world.ack('sub', one, three)).rejects.toThrow('out of order');
    await world.ack('sub', three, two, one);
    world.clock.advance(11 * SECOND);
    expect(await world.pull('sub')).toEqual([]);
  });

  it('asks for the whole call again when the error cannot name all ack ids', async () => {
    await backlog(100, exactlyOnce);
    const [first, ...later] = await world.pull('sub');
    await expect(world.ack('sub', ...later)).rejects.toMatchObject({ status: { code: status.UNAVAILABLE } });
    await world.ack('sub', first!);
    await world.ack('sub', ...later);
  });

  it('lists an acknowledgement out of order in the confirmation of a stream', async () => {
    await backlog(3, exactlyOnce);
    const stream = new Stream(world, 'sub');
    await ticks();
    const [one = '', , three = ''] = ackIdsOf(stream);
    stream.send({ ackIds: [one, three] });
    await ticks();
    expect(stream.responses.at(-1)?.acknowledgeConfirmation).toMatchObject({
      ackIds: [one],
      unorderedAckIds: [three],
      invalidAckIds: [],
    });
  });
});

describe('StreamingPull with an ordering key', () => {
  it('sends a batch to one of several streams, within its flow control', async () => {
    await world.subscription('sub', 'top', ordered);
    const streams = [1, 2].map(() => new Stream(world, 'sub', { maxOutstandingMessages: 4n }));
    await publish('k', 6);
    await ticks();
    expect(streams.map((stream) => stream.texts)).toEqual([['1', '2', '3', '4'], []]);
    await world.ack('sub', ...ackIdsOf(streams[0]!));
    await ticks();
    expect(streams.flatMap((stream) => stream.texts)).toEqual(numbers(6));
  });

  it('regains credit for all messages that a nack requeues', async () => {
    await backlog(4);
    const stream = new Stream(world, 'sub', { maxOutstandingMessages: 4n });
    await ticks();
    const [one = '', two = ''] = ackIdsOf(stream);
    await world.ack('sub', one);
    await world.modify('sub', 0, two);
    await ticks();
    expect(stream.texts).toEqual(['1', '2', '3', '4', '2', '3', '4']);
  });
});

describe("a message that another protocol sends to an ordering key's channel", () => {
  const send = (suffix: string, tags = new Map<string, string>()) =>
    world.broker.send([{ channel: channelName(`gcp.sub.sub${suffix}`), body: Buffer.from('x'), tags }], {
      form: 'send',
    });

  it.each([
    ['.k.plain', 'plain'],
    ['.k.a%2Fb%20%C3%A4', 'a/b ä'],
    ['.k.not.encoded', 'not.encoded'],
    ['', ''],
  ])("has the key of '%s'", async (suffix, key) => {
    await world.subscription('sub', 'top', ordered);
    await send(suffix);
    expect(await world.pull('sub')).toMatchObject([{ key, attributes: {} }]);
  });

  it('keeps the key that its tag names', async () => {
    await world.subscription('sub', 'top', ordered);
    await send('.k.channel', new Map([['_pubsub_ordering_key', 'tag']]));
    expect(await world.pull('sub')).toMatchObject([{ key: 'tag' }]);
  });

  it('keeps the key in the dead-letter topic', async () => {
    await world.topic('dead');
    await world.subscription('letters', 'dead');
    await world.subscription('sub', 'top', {
      ...ordered,
      deadLetterPolicy: { deadLetterTopic: 'projects/p/topics/dead' },
    });
    await send('.k.key');
    for (let attempt = 1; attempt <= 5; attempt++) await world.nack('sub', ...(await world.pull('sub')));
    await ticks();
    expect(await world.pull('letters')).toMatchObject([{ key: 'key' }]);
  });
});
