// A message that an operator moves or discards in flight counts against its consumer's prefetch until the consumer settles it.
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../support/broker/cli.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Protocol } from '../../../support/uniform-clients/client.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { finish } from './incidents/incident.ts';
import { bodies, take, useScenes } from './scene.ts';

const newScene = useScenes();
const saying = (text: RegExp) => ({ message: expect.stringMatching(text) });

describe('a consumer whose message an operator has taken', () => {
  async function open(protocol: Protocol, action: string) {
    const scene = newScene();
    const client = await scene.connect(protocol);
    const aside = scene.name.replace('scene', 'aside');
    for (const name of [scene.name, aside]) await client.create(name);
    await client.send(scene.name, bodies(3));
    const consumer = await client.consume(scene.name, { prefetch: 1 });
    const held = await take(consumer, 1);
    const how = action === 'discard' ? ['--yes'] : ['--to', protocol.channelOf(aside)];
    const args = [action, protocol.channelOf(scene.name), '--state', 'in-flight', '--all', ...how];
    expect(await runCli(scene.server, args)).toMatchObject({ code: 0 });
    return { scene, consumer, held };
  }

  it.each([
    [amqp, 'discard'],
    [amqp, 'redrive'],
    [stomp, 'discard'],
  ])('is stalled while that message uses up its prefetch (%#)', async (protocol, action) => {
    const { scene, consumer, held } = await open(protocol, action);
    expect(await scene.steps(4)).toMatchObject([
      {
        code: 'consumer-stalled',
        waiting: 2,
        connection: {},
        ...saying(/still counts against its prefetch/),
      },
    ]);
    await consumer.ack(held);
    await finish(consumer, 2);
    expect(await scene.step()).toEqual([]);
  });

  it.each([amqp, stomp])('has that message unacknowledged until it settles it ($name)', async (protocol) => {
    const { scene, consumer, held } = await open(protocol, 'discard');
    const get = async () => (await runCli(scene.server, ['resources', 'get', 'amqp-queue', scene.name])).out;
    expect(await get()).toContain('prefetch 1, 1 unacknowledged');
    await runCli(scene.server, ['discard', protocol.channelOf(scene.name), '--all', '--yes']);
    await consumer.ack(held);
    await expect.poll(get, { timeout: 30_000 }).toContain('prefetch 1, 0 unacknowledged');
  });

  it('is not blamed for that message once it has settled it', async () => {
    const { scene, consumer, held } = await open(amqp, 'discard');
    await consumer.ack(held);
    await take(consumer, 1);
    expect(await scene.steps(4)).toMatchObject([saying(/has held 1 message .* 1 more waiting\.$/)]);
  });
});
