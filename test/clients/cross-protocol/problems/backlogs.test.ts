// When a growing backlog is a problem of its own, and when it stops being one.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { finish } from './incidents/incident.ts';
import { bodies, take, useScenes, type Problem } from './scene.ts';

const newScene = useScenes();
const SAMPLE_MS = 10_000;
const ORDERED = { 'x-group-mode': 'ordered', 'x-group-header': 'customer' };

const codesOf = (problems: readonly Problem[]): string[] => problems.map(({ code }) => code);

/** One consumer hangs on the first message of the customer `ann`, and the other one works. */
async function openWithHangingConsumer(settings: object) {
  const scene = newScene();
  const client = await scene.connect(amqp);
  await client.channel.assertQueue(scene.name, { arguments: settings });
  const send = (customer: string, count: number) =>
    client.send(scene.name, bodies(count, { attributes: { customer } }));
  await send('ann', 2);
  const hanging = await (await scene.connect(amqp)).consume(scene.name, { prefetch: 1 });
  const held = await take(hanging, 1);
  const healthy = await client.consume(scene.name, { prefetch: 1 });
  const work = async (growing: string): Promise<void> => {
    await send(growing, 20);
    await send('bob', 1);
    await finish(healthy, 1);
  };
  return { scene, work, repair: () => hanging.ack(held) };
}

describe.each([
  ['group-blocked', ORDERED],
  ['consumer-stalled', {}],
])('a backlog that grows because of %s', (code, settings) => {
  it('is no second problem, not even just after the repair', async () => {
    const { scene, work, repair } = await openWithHangingConsumer(settings);
    expect(codesOf(await scene.steps(4, () => work('ann')))).toEqual([code]);
    await work('ann');
    await repair();
    expect(await scene.step(SAMPLE_MS + 1)).toEqual([]);
  });

  it('announces a limit, with advice that fits', async () => {
    const { scene, work } = await openWithHangingConsumer({ ...settings, 'x-max-length': 1_000 });
    const seen = await scene.steps(4, () => work('ann'));
    expect(codesOf(seen)).toEqual([code]);
    expect(seen[0]!.message).toContain('length limit will begin to drop');
    expect(seen[0]!.advice).toMatch(/^Check .* raise the length limit/);
  });
});

describe('a queue with a blocked group', () => {
  it('announces its time to live by the age of the blocked messages', async () => {
    const { scene, work } = await openWithHangingConsumer({ ...ORDERED, 'x-message-ttl': 3_140_000 });
    const seen = await scene.steps(4, () => work('ann'));
    expect(seen[0]!.message).toContain('time to live will begin to drop messages in about 50 minutes');
  });

  it('still falls behind if the growth is in other groups', async () => {
    const { scene, work } = await openWithHangingConsumer(ORDERED);
    const seen = await scene.steps(4, () => work('bob'));
    expect(seen.filter(({ code }) => code === 'falling-behind')).toMatchObject([
      { advice: expect.stringContaining('Add consumers') },
    ]);
    expect(codesOf(seen)).toContain('group-blocked');
  });
});

it('does not report the growing lag of a blocked partition as a second problem', async () => {
  const scene = newScene();
  const client = await scene.connect(kafka);
  await client.create(scene.name);
  await client.send(scene.name, bodies(1));
  await finish(await client.consume(scene.name, { group: scene.name }), 1);
  const seen = await scene.steps(5, () => client.send(scene.name, bodies(20)));
  expect(codesOf(seen)).toEqual(['partition-blocked', 'partition-blocked']);
});

describe.each([amqp, kafka])('a backlog in $name', (protocol) => {
  /** `sample` sends and finishes messages, and returns the codes of the next sample. */
  async function open() {
    const scene = newScene();
    const client = await scene.connect(protocol);
    await client.create(scene.name);
    await client.send(scene.name, bodies(1));
    const consumer = await client.consume(scene.name, { prefetch: 0, group: scene.name });
    await finish(consumer, 1);
    return async (sent: number, finished: number): Promise<string[]> => {
      if (sent > 0) await client.send(scene.name, bodies(sent));
      await finish(consumer, finished);
      return codesOf(await scene.step(SAMPLE_MS + 1));
    };
  }

  it('is no problem from the first sample in which it shrinks', async () => {
    const sample = await open();
    for (let i = 0; i < 10; i++) await sample(10, 1);
    expect(await sample(10, 1)).toEqual(['falling-behind']);
    for (let i = 0; i < 5; i++) expect(await sample(0, 2)).toEqual([]);
  });

  it('stays a problem while it grows in bursts', async () => {
    const sample = await open();
    const burst = async () => [await sample(30, 1), await sample(0, 1), await sample(0, 1)].flat();
    for (let i = 0; i < 3; i++) await burst();
    expect([...(await burst()), ...(await burst())]).toEqual(Array(6).fill('falling-behind'));
  });
});
