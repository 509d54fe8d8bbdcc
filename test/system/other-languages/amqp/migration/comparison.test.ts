import { once } from 'node:events';
import { connectAsync } from 'mqtt';
import rhea from 'rhea';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  RABBITMQ_4,
  rabbitMq4Installed,
  startRabbitMq,
  type RabbitMq,
} from '../../../../clients/amqp/rabbitmq.ts';
import { freePort } from '../../../../support/harness/free-port.ts';
import { fill, manage, numbers, PASSWORD, setUpVhost, takeAll, until } from './parties.ts';

const PLUGINS = ['mqtt', 'federation', 'random_exchange', 'event_exchange'].map((name) => `rabbitmq_${name}`);

const acceptable = (output: string) => [...new Set(output.match(/(?<=\(--accept )\S+(?=\))/g))].sort();

describe.skipIf(!rabbitMq4Installed)('the plan of polymq migrate rabbitmq', { timeout: 300_000 }, () => {
  let rabbit: RabbitMq;
  let mqttPort: number;
  beforeAll(async () => {
    mqttPort = await freePort();
    rabbit = await startRabbitMq(RABBITMQ_4, undefined, PLUGINS, [
      `mqtt.listeners.tcp.1 = 127.0.0.1:${mqttPort}`,
      'mqtt.vhost = devices',
    ]);
  }, 300_000);
  afterAll(() => rabbit.stop(), 120_000);

  it('holds back what would lose or misroute messages until it is accepted, and moves the rest', async () => {
    const { old, here, migrate } = await setUpVhost(rabbit, 'risks');
    const policy = (name: string, pattern: string, priority: number, definition: object) =>
      manage(rabbit, 'PUT', `policies/risks/${name}`, {
        pattern,
        priority,
        definition,
        'apply-to': 'queues',
      });
    await policy('tidy', '^invoices$', 0, { 'max-length': 1 });
    await policy('federate', '^invoices$', 9, { 'federation-upstream-set': 'all' });
    await old.assertExchange('dice', 'x-random');
    await old.assertExchange('typed', 'headers');
    await old.assertQueue('rejecting', { deadLetterExchange: 'dice' });
    for (const queue of ['invoices', 'drawn', 'present', 'plain']) await old.assertQueue(queue);
    await old.bindQueue('drawn', 'dice', '');
    await old.bindQueue('present', 'typed', '', { tenant: null });
    await old.bindQueue('plain', 'typed', '', { tenant: 'a', size: 1, at: { '!': 'timestamp', value: 5 } });
    const risky = ['rejecting', 'drawn', 'present'];
    for (const queue of [...risky, 'invoices', 'plain']) await fill(old, queue, numbers(3));
    await old.assertQueue('log', { arguments: { 'x-queue-type': 'stream', 'x-max-length-bytes': 1000 } });
    await fill(
      old,
      'log',
      numbers(20).map((one) => one.repeat(200)),
    );
    await until(async () => (await old.checkQueue('log')).messageCount === 20);

    const output = await migrate('--apply').exitsWith(1);
    expect(output).toContain('CONNECTORS_AMQP_RABBITMQ_VERSION=4.2');
    expect(output).toMatch(/stream 'log'.* 20 entries in RabbitMQ, and \d in Polymq/);
    const names = acceptable(output);
    expect(names).toEqual(['exchange:risks/dice', 'exchange:risks/typed', 'mqtt', 'queue:risks/log']);
    for (const queue of risky) expect(await old.checkQueue(queue)).toMatchObject({ messageCount: 3 });
    for (const queue of ['invoices', 'plain']) expect(await takeAll(here, queue)).toHaveLength(3);
    await migrate('--apply', ...names.flatMap((name) => ['--accept', name])).exitsWith(0);
    for (const queue of risky) expect(await takeAll(here, queue)).toHaveLength(3);

    await manage(rabbit, 'PUT', 'parameters/federation-upstream/risks/far', {
      value: { uri: 'amqp:///none' },
    });
    expect(await migrate().exitsWith(0)).toMatch(/'invoices'.* is federated.*--accept queue:risks\/invoices/);
  });

  it('takes no message of an MQTT session, and names the retained ones', async () => {
    const { old, here, migrate } = await setUpVhost(rabbit, 'devices');
    const login = { username: 'mover', password: PASSWORD, clientId: 'pump', clean: false };
    const device = await connectAsync(`mqtt://127.0.0.1:${mqttPort}`, login);
    await device.subscribeAsync('orders', { qos: 1 });
    await device.endAsync();
    old.publish('amq.topic', 'orders', Buffer.from('stop'), { persistent: true });
    await old.waitForConfirms();
    const output = await migrate('--apply').exitsWith(1);
    expect(output).toMatch(/retained messages cannot be read[^]*'mqtt-subscription-pumpqos1'.* 1 left/);
    await migrate('--apply', '--accept', 'mqtt', '--except-queue', 'mqtt-*').exitsWith(0);
    expect(await old.checkQueue('mqtt-subscription-pumpqos1')).toMatchObject({ messageCount: 1 });
    await expect(here.checkQueue('mqtt-subscription-pumpqos1')).rejects.toThrow('404');
  });

  it('holds back the queues of AMQP 1.0 clients, and every queue if those are gone', async () => {
    const { old, migrateStrictly } = await setUpVhost(rabbit, 'subjects');
    for (const queue of ['orders', 'other']) await old.assertQueue(queue);
    await old.bindQueue('orders', 'amq.topic', '#');
    const login = { username: 'mover', password: PASSWORD, hostname: 'vhost:subjects', reconnect: false };
    const connection = rhea.create_container().connect({ host: '127.0.0.1', port: rabbit.port, ...login });
    onTestFinished(() => connection.close());
    const sender = connection.open_sender('/exchanges/amq.topic/order');
    await once(sender, 'sendable');
    sender.send({ durable: true, body: 'text', subject: 'OrderPlaced' });
    await once(sender, 'accepted');
    await fill(old, 'other', ['x']);
    const move = (...flags: string[]) => migrateStrictly('--apply', '--accept', 'mqtt', ...flags);
    expect(await move().exitsWith(1)).toMatch(/orders +0 +1 +0\n.*other +1 +0 +1\n[^]*--accept amqp-1\.0/);
    connection.close();
    await once(connection, 'connection_close');
    await until(async () => !JSON.stringify(await manage(rabbit, 'GET', 'connections')).includes('AMQP 1'));
    expect(await move().exitsWith(1)).toMatch(/are gone[^]*orders +0 +1 +0\n/);
    expect(await move('--accept', 'amqp-1.0').exitsWith(0)).toMatch(/orders +1 +0 +1\n/);
  });
});
