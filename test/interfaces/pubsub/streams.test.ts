import { describe, expect, it, vi } from 'vitest';
import { subscriptionName, World } from './fixture.ts';
import { Stream, ticks } from './stream.ts';

async function worldWith(config: ConstructorParameters<typeof World>[0]): Promise<World> {
  const world = await new World(config).open();
  await world.topic('top');
  await world.subscription('sub', 'top');
  return world;
}

describe('idle streams', () => {
  /** Counts the timers and broker queries in ten idle minutes. */
  async function workWith(streams: number): Promise<readonly number[]> {
    const world = await worldWith({});
    // Each stream has received messages, and their leases were settled or have expired.
    const open = Array.from({ length: streams }, () => new Stream(world, 'sub'));
    await world.publish('top', 'a', 'b');
    await ticks();
    expect(open.flatMap(({ texts }) => texts).sort()).toEqual(['a', 'b']);
    const [ackId = ''] = open.flatMap(({ responses }) =>
      responses.flatMap(({ receivedMessages }) => receivedMessages.map((received) => received.ackId)),
    );
    await world.ack('sub', ackId);
    for (const stream of open) {
      const left = stream.responses.flatMap(({ receivedMessages }) => receivedMessages);
      for (const received of left) if (received.ackId !== ackId) await world.ack('sub', received.ackId);
    }
    world.clock.advance(60_000);
    await ticks();
    const timers = vi.spyOn(world.clock, 'after');
    const questions = vi.spyOn(world.broker, 'queueStats');
    const topUps = [...world.services.subscriptions.require(subscriptionName('sub')).streams].map((stream) =>
      vi.spyOn(stream, 'topUp'),
    );
    for (let second = 0; second < 600; second++) {
      world.clock.advance(1000);
      await Promise.resolve();
    }
    await ticks();
    expect(topUps).toHaveLength(streams);
    const asked = topUps.reduce((sum, { mock }) => sum + mock.calls.length, 0);
    return [timers.mock.calls.length, questions.mock.calls.length, asked];
  }

  it('cause no work, however many there are', async () => {
    const one = await workWith(1);
    expect(await workWith(500)).toEqual(one);
    expect(one.slice(1)).toEqual([0, 0]);
  });
});

it('applies the acknowledgements that a stopping node hands over after the end of their stream', async () => {
  const world = await worldWith({});
  const stream = new Stream(world, 'sub');
  await world.publish('top', 'a');
  await ticks();
  const ackIds = stream.responses.flatMap(({ receivedMessages }) => receivedMessages.map((one) => one.ackId));
  expect(ackIds).toHaveLength(1);
  stream.close();
  stream.send({ ackIds });
  await ticks();
  world.clock.advance(60_000);
  expect(await world.pull('sub')).toEqual([]);
});

describe('the in-flight limit of a subscription', () => {
  it('lets a stream continue when the leases of Pull calls have expired', async () => {
    const world = await worldWith({ maxInflightPerSubscription: 2 });
    await world.publish('top', 'a', 'b', 'c');
    expect(await world.pull('sub')).toHaveLength(2);
    const stream = new Stream(world, 'sub');
    await ticks();
    expect(stream.texts).toEqual([]);
    world.clock.advance(9000);
    await ticks();
    expect(stream.texts).toEqual([]);
    world.clock.advance(2000);
    await ticks();
    expect(stream.texts).toHaveLength(2);
  });

  it('lets a stream use the share that another one released', async () => {
    const world = await worldWith({ maxInflightPerSubscription: 4 });
    const [one, two] = [new Stream(world, 'sub'), new Stream(world, 'sub')];
    two.close();
    await world.publish('top', 'a', 'b', 'c', 'd', 'e');
    await ticks();
    world.clock.advance(300);
    await ticks();
    expect(one.texts).toEqual(['a', 'b', 'c', 'd']);
  });

  it('returns the credit of an ended lease to the stream that held it', async () => {
    const world = await worldWith({ maxOutstandingMessages: 1 });
    await world.publish('top', 'a', 'b');
    const stream = new Stream(world, 'sub');
    await ticks();
    expect(stream.texts).toEqual(['a']);
    world.clock.advance(10_000);
    await ticks();
    world.clock.advance(300);
    await ticks();
    expect(stream.texts).toHaveLength(2);
  });
});

describe('the flow control of a stream', () => {
  const bodies = async (world: World, count: number, bytes: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await world.publishMessage('top', { data: Buffer.alloc(bytes, 'x'), attributes: { n: String(i) } });
    }
  };

  it('holds at most the requested number of messages, and 1,000 by default', async () => {
    const world = await worldWith({});
    const all = Array.from({ length: 1200 }, (_, i) => ({ data: Buffer.from(String(i)) }));
    await world.publishTogether('top', all.slice(0, 1000));
    await world.publishTogether('top', all.slice(1000));
    const two = new Stream(world, 'sub', { maxOutstandingMessages: 2n });
    await ticks();
    expect(two.texts).toHaveLength(2);
    two.close();
    const many = new Stream(world, 'sub', { maxOutstandingMessages: 5000n });
    await ticks();
    expect(many.texts).toHaveLength(1000);
  });

  it('holds at most the requested bytes, but always at least one message', async () => {
    const world = await worldWith({});
    await bodies(world, 6, 1000);
    const some = new Stream(world, 'sub', { maxOutstandingBytes: 2500n });
    await ticks();
    expect(some.texts).toHaveLength(3);
    some.close();
    const one = new Stream(world, 'sub', { maxOutstandingBytes: 10n });
    await ticks();
    expect(one.texts).toHaveLength(1);
  });

  it('sends no more than the window to a client that does not read', async () => {
    const world = await worldWith({});
    await bodies(world, 24, 1024 * 1024);
    const slow = new Stream(world, 'sub', {}, false);
    await ticks();
    const taken = slow.texts.length;
    expect(taken).toBe(8);
    for (const read of slow.unread.splice(0)) read();
    await ticks();
    expect(slow.texts.length).toBeGreaterThan(taken);
  });
});

describe('a stream that ends', () => {
  const receivedBy = (stream: Stream) => stream.responses.flatMap(({ receivedMessages }) => receivedMessages);

  /**
   * Ends the stream of a client that confirms receipt, before it has confirmed the last message.
   */
  async function endWithUnseen(world: World): Promise<void> {
    const stream = new Stream(world, 'sub', { streamAckDeadlineSeconds: 60 });
    await world.publish('top', 'seen');
    await ticks();
    await world.modify('sub', 60, ...receivedBy(stream).map(({ ackId }) => ackId));
    world.clock.advance(5000);
    await world.publish('top', 'unseen');
    await ticks();
    expect(stream.texts).toEqual(['seen', 'unseen']);
    stream.close();
  }

  it('keeps the confirmed leases, and soon redelivers what its client has not seen', async () => {
    const world = await worldWith({});
    await endWithUnseen(world);
    expect(await world.pull('sub')).toEqual([]);
    world.clock.advance(1300);
    expect((await world.pull('sub')).map(({ data }) => data)).toEqual(['unseen']);
    world.clock.advance(40_000);
    expect((await world.pull('sub')).map(({ data }) => data)).toEqual(['unseen']);
  });

  it('keeps all leases with exactly-once delivery', async () => {
    const world = await worldWith({});
    await world.update('sub', { enableExactlyOnceDelivery: true }, ['enable_exactly_once_delivery']);
    await endWithUnseen(world);
    world.clock.advance(50_000);
    expect(await world.pull('sub')).toEqual([]);
  });

  it('accepts a confirmation that was already in transit', async () => {
    const world = await worldWith({});
    const stream = new Stream(world, 'sub', { streamAckDeadlineSeconds: 60 });
    await world.publish('top', 'a', 'b');
    await ticks();
    const [a, b] = receivedBy(stream).map(({ ackId }) => ackId);
    await world.modify('sub', 60, a!);
    stream.close();
    world.clock.advance(900);
    await world.modify('sub', 60, b!);
    world.clock.advance(50_000);
    expect(await world.pull('sub')).toEqual([]);
  });

  it('keeps all leases if its client does not confirm every message', async () => {
    const world = await worldWith({});
    const silent = new Stream(world, 'sub', { streamAckDeadlineSeconds: 60 });
    await world.publish('top', 'a');
    await ticks();
    silent.close();
    const choosy = new Stream(world, 'sub', { streamAckDeadlineSeconds: 60 });
    await world.publish('top', 'b', 'c');
    await ticks();
    await world.modify('sub', 60, receivedBy(choosy)[0]!.ackId);
    world.clock.advance(3000);
    await world.publish('top', 'd');
    await ticks();
    choosy.close();
    world.clock.advance(50_000);
    expect(await world.pull('sub')).toEqual([]);
  });

  it('redelivers an ordered message before the later ones', async () => {
    const world = await new World().open();
    await world.topic('top');
    await world.subscription('sub', 'top', { enableMessageOrdering: true });
    const stream = new Stream(world, 'sub', { streamAckDeadlineSeconds: 60 });
    await world.publish('top', 'other', '1@k', '2@k');
    await ticks();
    const [other] = receivedBy(stream);
    await world.modify('sub', 60, other!.ackId);
    stream.close();
    world.clock.advance(1300);
    expect(await world.drain('sub')).toEqual(['1', '2']);
  });
});

describe('thousands of streams', () => {
  it('each get their share, and the remaining streams get more when some end', async () => {
    const [streams, each] = [2000, 3];
    const world = await worldWith({});
    const open = Array.from({ length: streams }, () => new Stream(world, 'sub'));
    await ticks();
    for (let round = 1; round <= each; round++) {
      for (let sent = 0; sent < streams; sent += 1000) {
        await world.publishTogether(
          'top',
          Array.from({ length: 1000 }, (_, i) => ({ data: Buffer.from(`${round}-${sent + i}`) })),
        );
      }
      await ticks();
      expect(new Set(open.map(({ texts }) => texts.length))).toEqual(new Set([round]));
    }
    expect(new Set(open.flatMap(({ texts }) => texts)).size).toBe(streams * each);
    for (const stream of open.slice(1)) stream.close();
    await world.publish('top', 'last');
    await ticks();
    expect(open[0]?.texts.at(-1)).toBe('last');
  });
});

it('stores a batch for very many subscriptions in parts, whole and in order', async () => {
  const world = await worldWith({});
  for (let index = 0; index < 24; index++) await world.subscription(`other-${index}`, 'top');
  const [stream, send] = [new Stream(world, 'sub'), vi.spyOn(world.broker, 'send')];
  const texts = Array.from({ length: 900 }, (_, index) => String(index));
  await world.publishTogether(
    'top',
    texts.map((text) => ({ data: Buffer.from(text) })),
  );
  await ticks();
  expect(send.mock.calls.map(([, { append }]) => append?.length)).toEqual([800, 100]);
  expect(stream.texts).toEqual(texts);
});
