// The subscribers of logs: AMQP's streams, and the Events Store.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { eventsStore } from '../../../support/uniform-clients/native.ts';
import { bodies, take, useScenes } from './scene.ts';

const newScene = useScenes();

async function openStream(count: number, limits: object = {}) {
  const scene = newScene();
  const sender = await scene.connect(amqp);
  await sender.channel.assertQueue(scene.name, { arguments: { 'x-queue-type': 'stream', ...limits } });
  const send = (more: number) => sender.send(scene.name, bodies(more));
  await send(count);
  const receiver = await scene.connect(amqp);
  const consumer = await receiver.consume(scene.name, { prefetch: 2, from: 0 });
  let held = await take(consumer, 2);
  const read = async (): Promise<void> => {
    await consumer.ack(held);
    held = await take(consumer, 2);
  };
  return { scene, send, read, receiver };
}

describe("a stream's consumer", () => {
  it('is named when it reads nothing, until it reads again', async () => {
    const { scene, send, read } = await openStream(5);
    expect(await scene.steps(3, () => send(1))).toEqual([]);
    const found = await scene.steps(1, () => send(1));
    expect(found).toMatchObject([{ code: 'consumer-stalled', waiting: 7 }]);
    expect(found[0]!.message).toMatch(/at 127.0.0.1:\d+.* has read nothing, with 7 messages waiting/);
    expect(await scene.api.call('GET', `connections?id=${found[0]!.connection!.id}`)).toMatchObject({
      connections: [{ consumes: [amqp.channelOf(scene.name)] }],
    });
    expect(await scene.steps(3)).toHaveLength(3);
    await read();
    expect(await scene.step()).toEqual([]);
  });

  it('is named when it falls behind, with the time until the retention drops messages', async () => {
    const { scene, send, read, receiver } = await openStream(5, { 'x-max-age': '1h' });
    const work = () => send(30).then(read);
    expect(await scene.steps(3, work)).toEqual([]);
    const found = await scene.steps(1, work);
    expect(found).toMatchObject([{ code: 'falling-behind', connection: { id: expect.any(String) } }]);
    expect(found[0]!.message).toMatch(
      /has been falling behind.* the retention will begin to drop messages in about/,
    );
    expect(found[0]!.advice).toMatch(/^Make that client faster/);
    await receiver.close();
    expect(await scene.step()).toEqual([]);
  });

  it('is named when the retention deletes what it has not read', async () => {
    const { scene, read, send } = await openStream(5, { 'x-max-age': '60s' });
    expect(await scene.step()).toEqual([]);
    await scene.jump(60_000);
    await send(2);
    await read();
    const found = await scene.step();
    expect(found).toMatchObject([{ code: 'messages-dropped' }]);
    expect(found[0]!.message).toMatch(/deleted 3 messages that consumer .* had not read/);
    expect(found[0]!.advice).toMatch(/^Make that client faster/);
    expect((await scene.steps(3)).length).toBeLessThan(3);
  });

  it('is no problem while it reads a history slowly', async () => {
    const { scene, send, read } = await openStream(100);
    expect(await scene.steps(8, () => send(1).then(read))).toEqual([]);
  });

  it('is no problem while nothing arrives, because it may be working through its buffers', async () => {
    const { scene } = await openStream(100);
    expect(await scene.steps(8)).toEqual([]);
  });
});

it('names a subscriber of the Events Store that has stopped reading', async () => {
  const scene = newScene();
  const sender = await scene.connect(eventsStore);
  const receiver = await scene.connect(eventsStore);
  const subscription = receiver.native.subscribe({ Channel: scene.name, ClientID: 'archiver' });
  subscription.pause();
  // How many events fill its buffers depends on the libraries.
  const step = () => scene.steps(1, () => sender.send(scene.name, bodies(8, { body: Buffer.alloc(65_536) })));
  await expect
    .poll(async () => (await step()).filter(({ code }) => code === 'consumer-stalled'), {
      interval: 1,
      timeout: 60_000,
    })
    .toMatchObject([{ consumer: 'archiver', connection: { id: expect.any(String) } }]);
  subscription.cancel();
  await expect.poll(() => scene.step()).toEqual([]);
});
