import { describe, expect, it } from 'vitest';
import { amqp, aws, useSite } from './rig.ts';

const topics = (...names: readonly string[]) => aws({ topics: names });

describe("a broker's own files", () => {
  it('are applied at each start, and a refused one changes nothing', async () => {
    const site = useSite();
    const file = site.write('shop.yaml', topics('a', 'b'));
    await site.start([file]);
    site.write('shop.yaml', aws({ topics: ['c', { name: 'd', subscriptions: [{ queue: 'typo' }] }] }));
    await expect(site.start([file])).rejects.toThrow(/shop\.yaml: connectors\.aws\.topics\[1\].*'typo'/);
    await site.start();
    expect(await site.ids('sns-topic')).toEqual(['a', 'b']);
    await site.start([site.write('shop.yaml', topics('b', 'c'))]);
    expect(await site.ids('sns-topic')).toEqual(['b', 'c']);
  });

  it('are applied when they change, also for a protocol that was not in use', async () => {
    const site = useSite();
    const running = await site.start([site.write('shop.yaml', topics('a'))]);
    site.write('shop.yaml', amqp({ queues: ['jobs'] }));
    running.reload();
    await expect.poll(() => site.ids('sns-topic')).toEqual([]);
    expect(await site.ids('amqp-queue')).toEqual(['//jobs']);
    expect(await site.get('overview')).not.toMatchObject({ restartNeeded: [expect.anything()] });

    site.write(
      'shop.yaml',
      amqp({ queues: ['jobs', 'more'], bindings: [{ source: 'later', destination: 'more' }] }),
    );
    running.reload();
    await expect.poll(() => site.problems()).toEqual(['declarations-not-applied node']);
    expect(await site.ids('amqp-queue')).toEqual(['//jobs']);
    await (await site.channel()).assertExchange('later', 'fanout');
    await expect.poll(() => site.problems(), { timeout: 20_000 }).toEqual([]);
    await expect.poll(() => site.ids('amqp-queue')).toEqual(['//jobs', '//more']);
  });

  it('lose their resources when they leave the configuration, and so do variables', async () => {
    const site = useSite();
    const [a, b] = [site.write('a.yaml', topics('a', 'moved')), site.write('b.yaml', topics('b'))];
    await site.start([a, b], { ALIASES: 'x=y' });
    await site.start([
      site.write('b.yaml', aws({ topics: ['b', { name: 'moved', tags: { now: 'here' } }] })),
    ]);
    expect([await site.ids('sns-topic'), await site.ids('alias')]).toEqual([['b', 'moved'], []]);
  });

  it("report a client's changes, and a start undoes those that it can", async () => {
    const site = useSite();
    const lists = {
      aws: { queues: ['jobs'], topics: ['news'] },
      amqp: { queues: [{ name: 'orders', arguments: { 'x-max-length': 100 } }] },
    };
    const file = site.write('shop.yaml', { connectors: lists });
    await site.start([file]);
    const channel = await site.channel();
    await channel.deleteQueue('orders');
    await channel.assertQueue('orders', { arguments: { 'x-max-length': 200 } });
    await site.cli('resources', 'update', 'sqs-queue', 'jobs', '--set', 'attributes.VisibilityTimeout=5');
    await site.cli('resources', 'delete', 'sns-topic', 'news', '--yes');
    const { out } = await site.cli('problems');
    expect(out).toContain(
      'It is not as declared in shop.yaml: attributes.VisibilityTimeout is "5" instead of "30".',
    );
    expect(out).toContain('arguments.x-max-length is 200 instead of 100');
    expect(out).toContain('It is declared in shop.yaml, but was deleted.');
    await site.start([file]);
    expect(await site.problems()).toEqual(['needs-replacement orders']);
  });

  it('do not undo what apply has brought, until they are written again', async () => {
    const site = useSite();
    const file = site.write('etc/shop.yaml', topics('a'));
    await site.start([file]);
    await site.apply('checkout/shop.yaml', topics('a', 'b'));
    await site.start([file]);
    expect([await site.ids('sns-topic'), await site.problems()]).toEqual([
      ['a', 'b'],
      ['declarations-not-applied node'],
    ]);
    await site.start([site.write('etc/shop.yaml', topics('a'))]);
    expect([await site.ids('sns-topic'), await site.problems()]).toEqual([['a'], []]);
  });

  it('go back when the older one is written again and reloaded', async () => {
    const site = useSite();
    const running = await site.start([site.write('etc/shop.yaml', topics('a'))]);
    await site.apply('checkout/shop.yaml', topics('a', 'b'));
    await expect
      .poll(() => {
        site.write('etc/shop.yaml', topics('a'));
        running.reload();
        return site.ids('sns-topic');
      })
      .toEqual(['a']);
  });

  it("are what the test API's reset returns to, also after a reload", async () => {
    const site = useSite();
    const running = await site.start([site.write('shop.yaml', topics('a'))], {
      TEST_API_ENABLE: 'true',
      STORE_ENGINE: 'memory',
    });
    site.write('shop.yaml', topics('b'));
    running.reload();
    await expect.poll(() => site.ids('sns-topic')).toEqual(['b']);
    for (const name of ['first', 'second']) {
      await site.cli('resources', 'create', 'sns-topic', name);
      await running.testApi!.reset({});
      expect(await site.ids('sns-topic')).toEqual(['b']);
    }
  });

  it('are told apart by their folders if they have one name', async () => {
    const site = useSite();
    await site.start([site.write('a/mq.yaml', topics('a')), site.write('b/mq.yaml', topics('b'))]);
    expect((await site.plan('a/mq.yaml', {}, '--name', 'a/mq.yaml')).out).toBe(
      "- remove SNS topic 'a'\nPlan: 1 to remove.\n",
    );
  });

  it('adopt the resources that they name, and leave the others', async () => {
    const site = useSite();
    await site.start();
    for (const name of ['named', 'other']) await site.cli('resources', 'create', 'sns-topic', name);
    await site.start([site.write('shop.yaml', topics('named'))]);
    expect(await site.ids('sns-topic')).toEqual(['named', 'other']);
    await site.start([site.write('shop.yaml', {})]);
    expect(await site.ids('sns-topic')).toEqual(['other']);
  });

  it('are compared with a running broker by polymq config', async () => {
    const site = useSite();
    const queue = (length: number) => ({
      amqp: { queues: [{ name: 'orders', arguments: { 'x-max-length': length } }] },
    });
    await site.start([site.write('shop.yaml', { connectors: { ...queue(1), aws: { topics: ['a'] } } })]);
    const check = (connectors: object) =>
      site.cli(
        'config',
        '--all',
        '--config',
        site.write('next/shop.yaml', { connectors }),
        '--against-broker',
      );
    expect(await check(queue(1))).toMatchObject({
      code: 0,
      error: expect.stringContaining("- remove SNS topic 'a'"),
    });
    expect(await check(queue(2))).toMatchObject({
      code: 2,
      error: expect.stringContaining('only by creating it again'),
    });
    expect(await site.ids('sns-topic')).toEqual(['a']);
  });
});
