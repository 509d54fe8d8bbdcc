// A queue whose messages are meant to expire into another queue needs no consumer, and the queue behind it holds no failures.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { finish } from './incidents/incident.ts';
import { bodies, take, useScenes, type Problem } from './scene.ts';

const newScene = useScenes();
const TTL = { 'x-message-ttl': 150_000 };
const into = (queue: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': queue });
const listOf = (problems: readonly Problem[]): string[] =>
  problems.map(({ resource, code }) => `${resource.name.replace(/.*-/, '')} ${code}`).sort();

async function open() {
  const scene = newScene();
  const client = await scene.connect(amqp);
  const worker = await scene.connect(amqp);
  const declare = (name: string, args: object = {}) => client.channel.assertQueue(name, { arguments: args });
  const onPage = async (name: string) => (await scene.api.get('amqp-queue', `%2F/${name}`)).problems;
  return { scene, client, worker, declare, onPage, delay: `${scene.name}-delay`, work: `${scene.name}-work` };
}

describe('a delay queue', () => {
  it.each(['directly', 'through an exchange', 'through another delay queue'])(
    'that expires into a consumed queue %s is no problem',
    async (way) => {
      const { scene, client, worker, declare, onPage, delay, work } = await open();
      await declare(work);
      if (way === 'through an exchange') {
        await client.channel.assertExchange(scene.name, 'fanout');
        await client.channel.bindQueue(work, scene.name, '');
        await declare(delay, { ...TTL, 'x-dead-letter-exchange': scene.name });
      } else if (way === 'directly') await declare(delay, { ...TTL, ...into(work) });
      else {
        await declare(`${delay}2`, { ...TTL, ...into(work) });
        await declare(delay, { ...TTL, ...into(`${delay}2`) });
      }
      await worker.channel.consume(work, (message) => worker.channel.ack(message!));
      expect(await scene.steps(7, () => client.send(delay, bodies(1)))).toEqual([]);
      expect(await onPage(delay)).toEqual([]);
    },
  );

  it('is no problem if its messages have their own expiration, or after a look at one', async () => {
    const { scene, client, worker, declare, delay, work } = await open();
    await declare(work);
    await declare(delay, into(work));
    await worker.consume(work);
    await client.send(delay, bodies(1, { ttlMs: 600_000 }));
    const looking = await client.consume(delay, { prefetch: 0 });
    await looking.release(await take(looking, 1));
    expect(await scene.steps(4)).toEqual([]);
  });

  it('for retries is no dead-letter queue, and neither is its work queue', async () => {
    const { scene, client, worker, declare, onPage, delay, work } = await open();
    await declare(work, into(delay));
    await declare(delay, { ...TTL, ...into(work) });
    await client.send(work, bodies(1));
    let deliveries = 0;
    await worker.channel.consume(work, (message) => {
      if (++deliveries === 1) worker.channel.reject(message!, false);
    });
    await expect.poll(async () => (await client.channel.checkQueue(delay)).messageCount).toBe(1);
    expect(await scene.steps(5)).toEqual([]);
    await expect.poll(() => deliveries).toBe(2);
    expect([...(await scene.problems()), ...(await onPage(work))]).toEqual([]);
  });

  it('leaves a missing consumer to the queue behind it', async () => {
    const { scene, client, worker, declare, onPage, delay, work } = await open();
    await declare(work);
    await declare(delay, { ...TTL, ...into(work) });
    await client.send(work, bodies(1));
    await finish(await worker.consume(work), 1);
    await worker.close();
    await scene.steps(9, () => client.send(delay, bodies(1)));
    expect(listOf(await scene.problems())).toEqual(['work no-consumer']);
    expect(await onPage(work)).toMatchObject([{ code: 'no-consumer' }]);
  });
});

describe('a work queue with a dead-letter queue still needs a consumer', () => {
  it.each(['nobody reads the dead letters', 'its messages do not expire', 'it has had a consumer'])(
    'if %s',
    async (reason) => {
      const { scene, client, worker, declare, work } = await open();
      const dead = `${scene.name}-dead`;
      await declare(dead);
      await declare(work, { ...(reason !== 'its messages do not expire' && TTL), ...into(dead) });
      if (reason !== 'nobody reads the dead letters') await worker.consume(dead);
      await client.send(work, bodies(2));
      if (reason === 'it has had a consumer') await finish(await client.consume(work, { prefetch: 0 }), 1);
      expect(listOf((await scene.steps(3)).slice(-1))).toEqual(['work no-consumer']);
    },
  );

  it('in Service Bus, although its own dead-letter queue is read', async () => {
    const scene = newScene();
    const client = await scene.connect(serviceBus);
    const settings = { defaultMessageTimeToLive: 'PT10M', deadLetteringOnMessageExpiration: true };
    await client.create(scene.name, { settings });
    await client.send(scene.name, bodies(1));
    await client.consume(`${scene.name}/$DeadLetterQueue`);
    expect((await scene.steps(3)).at(-1)).toMatchObject({ code: 'no-consumer' });
  });
});

it('a queue that forwards its messages needs no consumer', async () => {
  const scene = newScene();
  const client = await scene.connect(serviceBus);
  const work = `${scene.name}-work`;
  await client.create(work);
  await client.create(scene.name, { settings: { forwardTo: work } });
  const consumer = await client.consume(work);
  const seen = await scene.steps(4, async () => {
    await client.send(scene.name, bodies(1));
    await finish(consumer, 1);
  });
  expect(seen).toEqual([]);
});
