import { afterAll, beforeAll, expect, it } from 'vitest';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';
import { call, get } from './management-call.ts';

let server: AmqpServer;
let raw: RawAmqp;
beforeAll(async () => {
  server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  raw = await RawAmqp.open(server.port);
});
afterAll(async () => {
  await raw.close();
  await server.stop();
});

it('a virtual host reports the message counts of its queues', async () => {
  for (const queue of ['f.a', 'f.b']) {
    await raw.declare(queue);
    raw.publish(queue, 'x');
    raw.publish(queue, 'y');
  }
  expect(await raw.get('f.a', false)).toContain('"x"');
  const counts = { messages: 4, messages_ready: 3, messages_unacknowledged: 1 };
  const about = {
    ...counts,
    message_stats: { publish: 4 },
    cluster_state: { 'polymq@localhost': 'running' },
  };
  expect(await get(server, 'vhosts/%2F')).toMatchObject(about);
  expect(await get(server, 'vhosts')).toMatchObject([about]);
  await call(server, 'PUT', 'vhosts/empty', {});
  expect(await get(server, 'vhosts/empty')).toMatchObject({ messages: 0, message_stats: { publish: 0 } });
});

it('exported definitions include transient resources, but no exclusive queues', async () => {
  await call(server, 'PUT', 'vhosts/carried', {});
  const one = await RawAmqp.open(server.port, { vhost: 'carried' });
  await one.exchange('f.x', 'fanout');
  await one.declare('f.transient');
  await one.declare('f.mine', { exclusive: true });
  for (const queue of ['f.transient', 'f.mine']) await one.bind(queue, 'f.x', '');
  expect(await get(server, 'definitions/carried')).toMatchObject({
    queues: [{ name: 'f.transient', durable: false }],
    exchanges: [{ name: 'f.x', durable: false }],
    bindings: [{ source: 'f.x', destination: 'f.transient' }],
  });
  await one.close();
});

it('a queue reports its single active or exclusive consumer', async () => {
  await raw.declare('f.single', { arguments: table({ 'x-single-active-consumer': true }) });
  await raw.declare('f.alone');
  await raw.consume('f.single', 'one');
  await raw.consume('f.single', 'two');
  await raw.consume('f.alone', 'alone', { exclusive: true });
  const consumers = async (): Promise<unknown> =>
    ((await get(server, 'consumers')) as Record<string, unknown>[])
      .map((one) => [one['consumer_tag'], one['active'], one['activity_status']].join(' '))
      .sort();
  expect(await consumers()).toEqual(['alone true up', 'one true single_active', 'two false waiting']);
  const tags = async (name: string): Promise<unknown> => {
    const one = (await get(server, `queues/%2F/${name}`)) as Record<string, unknown>;
    const listed = ((await get(server, 'queues')) as Record<string, unknown>[]).find(
      (queue) => queue['name'] === name,
    );
    const of = (queue: typeof listed): unknown[] => [
      queue?.['single_active_consumer_tag'],
      queue?.['exclusive_consumer_tag'],
    ];
    expect(of(listed)).toEqual(of(one));
    return of(one);
  };
  expect(await tags('f.single')).toEqual(['one', null]);
  expect(await tags('f.alone')).toEqual([null, 'alone']);
  await raw.call(1, 'basic.cancel', { consumerTag: 'one', nowait: false });
  // A consumer on another node than its queue hears a moment later that it is active.
  await expect.poll(consumers).toEqual(['alone true up', 'two true single_active']);
  expect(await tags('f.single')).toEqual(['two', null]);
});
