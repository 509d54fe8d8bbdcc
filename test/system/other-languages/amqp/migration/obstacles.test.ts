import { connectAsync } from 'mqtt';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  RABBITMQ_4,
  rabbitMq4Installed,
  startRabbitMq,
  type RabbitMq,
} from '../../../../clients/amqp/rabbitmq.ts';
import { runCli } from '../../../../support/broker/cli.ts';
import { urlOf } from '../../../../support/broker/server.ts';
import {
  bodiesOf,
  fill,
  killBeforeStore,
  manage,
  numbers,
  PASSWORD,
  QUORUM,
  setUpVhost,
  takeAll,
  until,
} from './parties.ts';

describe.skipIf(!rabbitMq4Installed)('polymq migrate rabbitmq, with obstacles', { timeout: 300_000 }, () => {
  let rabbit: RabbitMq;
  beforeAll(async () => {
    rabbit = await startRabbitMq(RABBITMQ_4, undefined, ['rabbitmq_shovel']);
  }, 300_000);
  afterAll(() => rabbit.stop(), 120_000);

  const setUp = (vhost: string, amqp?: object) => setUpVhost(rabbit, vhost, amqp);

  it('lists every conflict, and moves the rest', async () => {
    const { old, here, migrate, polymq } = await setUp('conflicts');
    for (const queue of ['fine', 'with space', 'other']) {
      await old.assertQueue(queue);
      await old.bindQueue(queue, 'amq.fanout', '');
      await fill(old, queue, ['x']);
    }
    await here.assertQueue('other', { maxLength: 1 });
    expect(await migrate().exitsWith(1)).toContain('Nothing was changed');
    const output = await migrate('--apply').exitsWith(1);
    for (const text of ['STRICT_NAMES=false', "inequivalent arg 'x-max-length'", '--except-queue'])
      expect(output).toContain(text);
    expect(output).toMatch(/fine +1 +0 +1\n.*other +0 +1 +0\n.*with space +0 +1 +0\n/);
    await migrate('--apply', '--except-queue', 'with *', '--accept', 'queue:conflicts/other').exitsWith(0);
    expect(await takeAll(here, 'other')).toHaveLength(1);
    expect(await migrate('--amqp', urlOf(polymq, 'amqp').replace('http', 'amqp')).exitsWith(1)).toContain(
      'Polymq itself',
    );
    await manage(rabbit, 'DELETE', 'permissions/conflicts/mover');
    expect(await migrate().exitsWith(1)).toContain("Give 'mover' all permissions");
  });

  it('leaves in RabbitMQ what it cannot store, says why, and continues later', async () => {
    const { old, here, migrate, polymq } = await setUp('refusals', { maxMessageSize: 10_000 });
    const lastDelivery = { ...QUORUM, 'x-delivery-limit': 0 };
    for (const side of [old, here]) {
      await side.assertQueue('full', { maxLength: 5, arguments: lastDelivery });
      await fill(side, 'full', numbers(4));
    }
    await old.assertQueue('large', { arguments: lastDelivery });
    await fill(old, 'large', ['x'.repeat(20_000)]);
    await old.assertQueue('held', { arguments: QUORUM });
    await old.assertQueue('single', { arguments: { 'x-single-active-consumer': true } });
    await old.assertQueue('own', { exclusive: true });
    await old.prefetch(2);
    for (const queue of ['held', 'single', 'own']) {
      await old.consume(queue, () => undefined);
      await fill(old, queue, numbers(5));
    }
    const output = await migrate('--apply').exitsWith(1);
    for (const line of [
      /'full'.* 3 left.*is full/,
      /'held'.* 5 left.*has consumers in RabbitMQ/,
      /'single'.* 5 left.*has consumers in RabbitMQ/,
      /'own'.* 5 left.*exclusive/,
    ])
      expect(output).toMatch(line);
    expect(output).toContain("'refused.amqp.refusals.large'");
    expect(
      await runCli(polymq, ['move', 'refused.amqp.refusals.large', 'amqp.refusals.large']),
    ).toMatchObject({ code: 0 });
    expect(bodiesOf(await takeAll(here, 'full'))).toEqual([...numbers(4), '0']);
    await old.deleteQueue('own');
    await old.close();
    await migrate('--apply').exitsWith(0);
    for (const [queue, count] of Object.entries({ full: 3, held: 5, single: 5, large: 1 }))
      expect(await takeAll(here, queue)).toHaveLength(count);
  });

  it('keeps the messages of quorum queues and their order when the command is killed', async () => {
    const { old, here, migrate, polymq } = await setUp('last');
    const own = { pattern: '^jobs', priority: 7, definition: { 'max-length': 1000 } };
    // Quorum queues ignore the second one, but it would empty a catch queue.
    const policies = {
      own,
      lazy: { pattern: '.*', priority: 9, definition: { 'queue-mode': 'lazy', 'message-ttl': 0 } },
      once: { pattern: '^unrouted', definition: { 'delivery-limit': 0 } },
    };
    for (const [name, policy] of Object.entries(policies))
      await manage(rabbit, 'PUT', `policies/last/${name}`, policy);
    const queue = 'jobs(1)+';
    await old.assertQueue(queue, { arguments: { ...QUORUM, 'x-delivery-limit': 1 } });
    await old.bindQueue(queue, 'amq.topic', '#');
    const properties = { expiration: '3600000', headers: { a: 1 } };
    for (const body of numbers(4)) old.publish('amq.topic', `job.${body}`, Buffer.from(body), properties);
    old.reject(await until(() => old.get(queue)));
    await old.assertQueue('unrouted', { deadLetterExchange: 'amq.fanout', arguments: QUORUM });
    await fill(old, 'unrouted', numbers(400));
    const kill = (name: string, batch: number) =>
      killBeforeStore(batch, urlOf(polymq, 'api'), (...flags) => migrate('--queue', name, ...flags));
    await kill(queue, 1);
    old.reject(await until(() => old.get(queue)), false);
    expect(
      await manage(rabbit, 'GET', `queues/last/${encodeURIComponent(queue)}?disable_stats=true`),
    ).toMatchObject({ effective_policy_definition: own.definition });
    for (const batch of [8, 1]) await kill('unrouted', batch);
    await migrate('--apply').exitsWith(0);

    const messages = await takeAll(here, queue);
    expect(bodiesOf(messages)).toEqual(['0', '2', '3']);
    expect(messages[0]).toMatchObject({ fields: { exchange: 'amq.topic', routingKey: 'job.0' }, properties });
    expect(messages[0]?.properties.headers).toEqual({ a: 1, 'x-delivery-count': 1 });
    expect([...new Set(bodiesOf(await takeAll(here, 'unrouted')))]).toEqual(numbers(400));
    expect(JSON.stringify(await manage(rabbit, 'GET', 'definitions'))).not.toContain('polymq-migrate');
    const resources = await fetch(`${urlOf(polymq, 'api')}/api/v1/resources`);
    expect(await resources.text()).toMatch(/^(?!.*polymq-migrate).*jobs/);
  });

  it('forwards once to durable queues and routes that only Polymq has, or warns by name', async () => {
    const { old, here, migrate, polymq } = await setUp('new');
    await old.assertExchange('guarded', 'topic', { alternateExchange: 'amq.fanout' });
    await old.assertQueue('moved');
    await old.bindQueue('moved', 'amq.topic', 'a');
    const command = migrate('--apply', '--follow');
    await command.prints('Following');
    await here.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } });
    await here.assertQueue('full', { maxLength: 1 });
    for (const queue of ['fresh', 'copy']) await here.assertQueue(queue);
    for (const side of [old, here]) {
      await side.assertQueue('both');
      await side.bindQueue('both', 'amq.topic', 'a');
    }
    for (const queue of ['fresh', 'moved', 'log', 'full']) await here.bindQueue(queue, 'amq.topic', '#');
    await here.bindQueue('fresh', 'guarded', '#');
    for (const name of ['topic', 'direct']) {
      const answer = await fetch(`${urlOf(polymq, 'api')}/api/v1/resources/route`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ name, from: `amqp.new.amq.${name}`, to: 'amqp.new.copy' }),
      });
      expect(answer.ok, await answer.text()).toBe(true);
    }
    await command.prints("Forwarding to route 'topic'");
    for (const body of numbers(30)) old.publish('amq.topic', 'a', Buffer.from(body));
    await until(async () => (await here.checkQueue('copy')).messageCount >= 30);
    command.child.kill('SIGINT');
    const output = await command.exitsWith(1);
    expect(output).toContain("29 copies for queue 'full' in vhost 'new' wait in RabbitMQ");
    expect(new Set(output.match(/(?<=Not forwarded to \w+ ')\w+/g))).toEqual(
      new Set(['moved', 'log', 'fresh', 'direct']),
    );
    for (const queue of ['fresh', 'moved', 'both', 'copy'])
      expect(bodiesOf(await takeAll(here, queue))).toEqual(numbers(30));
  });

  it('forwards to new subscribers from their binding or SUBACK on, and dead letters into a drained queue', async () => {
    const { old, here, migrate, polymq } = await setUp('follow');
    const device = await connectAsync(`mqtt://127.0.0.1:${polymq.address('mqtt').port}`);
    onTestFinished(() => device.endAsync(true));
    const topics: string[] = [];
    device.on('message', (topic) => topics.push(topic));
    await device.subscribeAsync('early/#', { qos: 1 });
    await old.assertQueue('work');
    await old.assertQueue('retry', { messageTtl: 0, deadLetterExchange: 'amq.direct' });
    await old.bindQueue('work', 'amq.direct', 'retry');
    await old.assertQueue('large');
    await fill(old, 'large', ['x'.repeat(16_000_000)]);
    const uri = `amqp://mover:${encodeURIComponent(PASSWORD)}@127.0.0.1:${rabbit.port}/follow`;
    const value = { 'src-uri': uri, 'src-queue': 'a', 'dest-uri': uri, 'dest-queue': 'b' };
    await manage(rabbit, 'PUT', 'parameters/shovel/follow/far', { value });
    const command = migrate('--apply', '--follow');
    await command.prints('Following');
    await here.assertQueue('subscriber', { exclusive: true });
    await here.assertExchange('only-here', 'fanout');
    await here.bindQueue('subscriber', 'only-here', '');
    await here.bindExchange('only-here', 'amq.direct', 'retry');
    await fill(old, 'retry', numbers(50));
    await until(async () => (await here.checkQueue('subscriber')).messageCount === 50);
    await old.assertExchange('late', 'topic');
    await device.subscribeAsync('$share/group/late/+', { qos: 1 });
    for (const key of ['late.a', 'other', 'early.a.b'])
      old.publish('amq.topic', key, Buffer.from('x'), { persistent: true });
    await old.waitForConfirms();
    command.child.kill('SIGINT');
    expect(await command.exitsWith(0)).toContain("shovel 'far'");
    await here.checkExchange('late');
    for (const queue of ['work', 'subscriber'])
      expect(bodiesOf(await takeAll(here, queue))).toEqual(numbers(50));
    expect((await takeAll(here, 'large'))[0]?.content.length).toBe(16_000_000);
    await expect.poll(() => topics.toSorted(), { timeout: 20_000 }).toEqual(['early/a/b', 'late/a']);
  });
});
