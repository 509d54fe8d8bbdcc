import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Message } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { RABBITMQ_4, rabbitMq4Installed, startRabbitMq } from '../../../clients/amqp/rabbitmq.ts';
import { spawnBroker } from '../../../support/broker/process.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import {
  bodiesOf,
  EVERYTHING,
  fill,
  manage,
  numbers,
  openChannel,
  QUORUM,
  startCommand,
  takeAll,
  until,
} from './migration/parties.ts';

const PAGE = join(import.meta.dirname, '../../../../docs/migrate/rabbitmq-back.md');
const VHOST = 'eu/shop 1.ü';
const AWKWARD = 'Orders: a/b %2F*.';
const PROPERTIES = {
  deliveryMode: 2,
  userId: 'shop',
  correlationId: 'c',
  expiration: '3600000',
  headers: { at: { '!': 'timestamp', value: 5 }, raw: Buffer.of(255), CC: ['copies'] },
};

it.skipIf(!rabbitMq4Installed)(
  "the manual's commands go back to RabbitMQ from a secured broker",
  { timeout: 600_000 },
  async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const inFolder = (name: string) => join(folder.path, name);
    await startCommand(['secure', folder.path]).exitsWith(0);
    const polymq = await spawnBroker({
      folder: inFolder('store'),
      args: ['--config', inFolder('polymq.yaml')],
      environment: {
        CONNECTORS_AMQP_TLS_PORT: '0',
        CONNECTORS_AMQP_DEFAULT_QUEUE_TYPE: 'quorum',
        CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
        CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
      },
    });
    onTestFinished(async () => {
      await polymq.kill();
    });
    const rabbit = await startRabbitMq(RABBITMQ_4, undefined, ['rabbitmq_shovel']);
    onTestFinished(() => rabbit.stop(), 120_000);
    await manage(rabbit, 'PUT', 'users/ops', { password: 'secret', tags: 'administrator' });

    const password = /POLYMQ_TOKEN=admin~(\S+)/.exec(readFileSync(inFolder('admin.env'), 'utf8'))![1]!;
    const [settings = '', ...steps] = [...readFileSync(PAGE, 'utf8').matchAll(/```sh\n(.*?)```/gs)].map(
      ([, block]) => block!,
    );
    const local = settings
      .replaceAll('admin:secret', `admin:${password}`)
      .replace('mq.example.com:15672', `localhost:${polymq.port('amqp-management')}`)
      .replace('old.example.com:5672', `127.0.0.1:${rabbit.port}`)
      .replace('old.example.com:15672', `127.0.0.1:${rabbit.managementPort}`);
    expect(local).not.toContain('example.com');
    const run = (script: string) =>
      promisify(execFile)('sh', ['-ec', local + script], {
        cwd: folder.path,
        env: { PATH: process.env['PATH'] },
        timeout: 120_000,
      });

    const definitions = {
      vhosts: [{ name: VHOST, default_queue_type: 'classic' }, { name: 'safe' }],
      users: [{ name: 'shop', password: 'secret', tags: [] }],
      permissions: ['/', VHOST].map((vhost) => ({ user: 'shop', vhost, ...EVERYTHING })),
      policies: [{ vhost: VHOST, name: 'cap', pattern: '^quorum', definition: { 'max-length': 5000 } }],
      queues: [{ vhost: 'safe', name: 'by-default', durable: true }],
    };
    await run(`curl -fsS $POLYMQ_HTTP/api/definitions -d '${JSON.stringify(definitions)}'`);
    const ca = readFileSync(inFolder('ca.pem'));
    const here = await openChannel(`amqps://shop:secret@127.0.0.1:${polymq.port('amqps')}`, VHOST, { ca });
    await here.assertExchange('events', 'topic');
    await here.assertQueue(AWKWARD);
    await here.bindQueue(AWKWARD, 'events', 'order.*');
    await here.assertQueue('copies');
    await here.assertQueue('transient', { durable: false });
    await fill(here, 'transient', numbers(2));
    await here.assertQueue('quorum', { arguments: QUORUM });
    await here.assertQueue('last', { arguments: { ...QUORUM, 'x-delivery-limit': 0 } });
    await fill(here, 'last', numbers(20));
    await here.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
    here.publish('events', 'order.paid', Buffer.from('paid'), PROPERTIES);
    await fill(here, 'quorum', numbers(2000));
    await fill(here, 'stream', numbers(3));
    here.reject((await here.get('quorum')) as Message, true);
    await here.close();

    const shovel = (name: string, value: object) => ({
      component: 'shovel',
      vhost: 'safe',
      name,
      value: {
        'src-uri': 'amqp:///safe',
        'dest-uri': 'amqp:///safe',
        'dest-queue': `from-${name}`,
        ...value,
      },
    });
    const parameters = [
      shovel('exchange', { 'src-exchange': 'amq.fanout' }),
      shovel('queue', { 'src-queue': 'by-default' }),
    ];
    await run(`curl -fsS $POLYMQ_HTTP/api/definitions -d '${JSON.stringify({ parameters })}'`);
    const late = await openChannel(`amqps://admin:${password}@127.0.0.1:${polymq.port('amqps')}`, 'safe', {
      ca,
    });
    await until(
      async () =>
        (await run('curl -fsS $POLYMQ_HTTP/api/shovels')).stdout.match(/"state":"running"/g)?.length === 2,
    );

    const [copy = '', start = '', finish = ''] = steps;
    await run(copy);
    // Neither RabbitMQ's refusal nor the restart of a shovel may use up a last delivery.
    const inVhost = encodeURIComponent(VHOST);
    const full = { pattern: '^last$', definition: { 'max-length': 0, overflow: 'reject-publish' } };
    await manage(rabbit, 'PUT', `policies/${inVhost}/full`, full);
    const there = await openChannel(`amqp://shop:secret@127.0.0.1:${rabbit.port}`, VHOST);
    // A quorum queue would overshoot its limit.
    await there.deleteQueue('last');
    await there.assertQueue('last', { arguments: { 'x-queue-type': 'classic' } });
    await run(start);
    await until(async () => (await run('curl -fsS $POLYMQ_HTTP/api/shovels')).stdout.includes('is held'));
    await run(`curl -fsS -X DELETE $POLYMQ_HTTP/api/shovels/vhost/${inVhost}/polymq-back-last/restart`);
    await manage(rabbit, 'DELETE', `policies/${inVhost}/full`);
    // These publishers have not moved yet.
    for (const body of numbers(200)) late.publish('amq.fanout', '', Buffer.from(body));
    await fill(late, 'by-default', numbers(200));
    await run(finish);
    await manage(rabbit, 'PUT', 'permissions/safe/guest', EVERYTHING);
    const safe = await openChannel(`amqp://127.0.0.1:${rabbit.port}`, 'safe');
    for (const { name } of parameters)
      expect(bodiesOf(await takeAll(safe, `from-${name}`))).toEqual(numbers(200));

    expect(new Set(bodiesOf(await takeAll(there, 'last')))).toEqual(new Set(numbers(20)));
    expect(await takeAll(there, AWKWARD)).toMatchObject([
      { fields: { routingKey: 'order.paid' }, properties: PROPERTIES },
    ]);
    expect(bodiesOf(await takeAll(there, 'copies'))).toEqual([]);
    expect(bodiesOf(await takeAll(there, 'transient'))).toEqual(numbers(2));
    const backlog = await takeAll(there, 'quorum');
    expect(bodiesOf(backlog)).toEqual([...numbers(2000).slice(1), '0']);
    expect(backlog.at(-1)).toMatchObject({ fields: { redelivered: false } });
    expect(await there.checkQueue('stream')).toMatchObject({ messageCount: 0 });
    there.publish('events', 'order.new', Buffer.from('new'));
    await there.waitForConfirms();
    expect(bodiesOf(await takeAll(there, AWKWARD))).toEqual(['new']);
    expect(await manage(rabbit, 'GET', 'queues/safe/by-default')).toMatchObject({ type: 'quorum' });
    expect(await manage(rabbit, 'GET', 'policies')).toMatchObject(definitions.policies);
    expect(await manage(rabbit, 'GET', 'parameters/shovel')).toHaveLength(parameters.length);
    expect(JSON.stringify(await manage(rabbit, 'GET', 'bindings'))).not.toContain('polymq');
  },
);
