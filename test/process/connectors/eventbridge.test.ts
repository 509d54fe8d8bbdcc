import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { arnOf, clientsAt, startReceiver } from '../../clients/eventbridge/rig.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';

const PATIENT = { timeout: 90_000 };

it('EventBridge delivers what it had accepted before a SIGKILL, without a new request, and checks signatures', async () => {
  const receiver = await startReceiver();
  onTestFinished(receiver.close);
  const folder = folderWith({});
  const start = async () => {
    const environment = { CONNECTORS_AWS_ENABLE: 'true', CONNECTORS_AWS_CREDENTIALS: 'test=test' };
    const broker = await spawnBroker({ folder, args: [], environment, readyTimeoutMs: PATIENT.timeout });
    const clients = clientsAt(broker.port('aws'));
    onTestFinished(async () => {
      clients.close();
      await broker.kill();
    });
    return { broker, ...clients };
  };

  const before = await start();
  const forger = clientsAt(before.broker.port('aws'), { secretAccessKey: 'wrong' });
  onTestFinished(forger.close);
  await expect(forger.put('default')).rejects.toMatchObject({ name: 'InvalidSignatureException' });
  await before.sqs.createQueue({ QueueName: 'jobs' });
  const { EventBusArn } = await before.events.createEventBus({ Name: 'next' });
  await before.events.createArchive({ ArchiveName: 'all', EventSourceArn: EventBusArn });
  await before.rule('next', 'r', { source: ['shop'] }, { Arn: arnOf('sqs', 'jobs') });
  await before.rule(
    'default',
    'r',
    { source: ['shop'] },
    { Arn: await before.destination('d', receiver.url) },
    { Arn: EventBusArn },
  );
  receiver.status = 0;
  const ids = await Promise.all(Array.from({ length: 8 }, () => before.put('default')));
  await before.broker.kill('SIGKILL');

  Object.assign(receiver, { status: 200, requests: [] });
  const after = await start();
  const idsIn = (bodies: readonly string[]) => bodies.map((body) => JSON.parse(body).id as string).sort();
  await expect
    .poll(() => [...new Set(idsIn(receiver.requests.map(({ body }) => body)))], PATIENT)
    .toEqual(ids.toSorted());
  await expect
    .poll(() => after.events.describeArchive({ ArchiveName: 'all' }), PATIENT)
    .toMatchObject({ EventCount: 8 });
  expect(idsIn(await after.bodies('jobs'))).toEqual(ids.toSorted());
}, 240_000);

/** Starts a broker in this process, with its clients. */
async function startAt(variables: Record<string, string> = {}) {
  const dev = await startDev({ POLYMQ_HOST: '127.0.0.1', ...variables });
  const clients = clientsAt(dev.running.address('aws').port);
  onTestFinished(clients.close);
  const advance = (advanceMs: number) => dev.running.testApi!.advance({ advanceMs });
  return { ...dev, ...clients, advance };
}

/** Makes the bus `kept`, with an archived event that still waits for an API destination. */
async function fillBus({ events, rule, destination, put }: ReturnType<typeof clientsAt>, url: string) {
  const { EventBusArn } = await events.createEventBus({ Name: 'kept' });
  await events.createArchive({ ArchiveName: 'kept', EventSourceArn: EventBusArn });
  await rule('kept', 'kept', { source: ['shop'] }, { Arn: await destination('kept', url) });
  return put('kept');
}

it('EventBridge has its rules, archives and pending deliveries after a restore and after an import', async () => {
  const receiver = await startReceiver();
  onTestFinished(receiver.close);
  receiver.status = 503;
  const folder = folderWith({});
  const storeAt = (name: string) => ({ STORE_ENGINE: 'disk', STORE_PATH: join(folder, name) });
  const first = await startAt(storeAt('first'));
  const id = await fillBus(first, receiver.url);
  const done = { code: 0 };
  expect(await runCli(first.running, ['backup', join(folder, 'backup')])).toMatchObject(done);
  await first.running.stop(0);
  expect(await runStoreCommand(storeAt('first'), 'export', join(folder, 'export'))).toMatchObject(done);

  for (const file of ['backup', 'export']) {
    const store = storeAt(`from-${file}`);
    expect(await runStoreCommand(store, 'import', join(folder, file))).toMatchObject(done);
    Object.assign(receiver, { status: 200, requests: [] });
    const next = await startAt(store);
    const newId = await next.put('kept');
    await next.advance(3_600_000);
    const delivered = () => new Set(receiver.requests.map(({ body }) => JSON.parse(body).id as string));
    await expect.poll(delivered, PATIENT).toEqual(new Set([id, newId]));
    expect(await next.events.describeArchive({ ArchiveName: 'kept' })).toMatchObject({ EventCount: 2 });
    await next.running.stop(0);
  }
}, 240_000);

it('EventBridge leaves nothing of deleted resources in the store or the metrics', async () => {
  const receiver = await startReceiver();
  onTestFinished(receiver.close);
  receiver.status = 503;
  const dev = await startAt();
  const { events } = dev;
  await fillBus(dev, receiver.url);
  await dev.sqs.createQueue({ QueueName: 'jobs' });
  await events.putRule({ Name: 'kept', ScheduleExpression: 'rate(1 minute)' });
  await events.putTargets({ Rule: 'kept', Targets: [{ Id: 't', Arn: arnOf('sqs', 'jobs') }] });
  await events.startReplay({
    ReplayName: 'kept',
    EventSourceArn: arnOf('events', 'archive/kept'),
    Destination: { Arn: arnOf('events', 'event-bus/kept') },
    EventStartTime: new Date(0),
    EventEndTime: new Date(Date.now() + 60_000),
  });
  await dev.advance(120_000);
  const mentions = async (): Promise<string[]> => {
    const store = dev.running.broker as OpenBroker;
    const metrics = await (await fetch(dev.url('api', '/metrics'))).text();
    return [...store.queues(''), ...store.logs(''), ...store.records()]
      .map((one) => JSON.stringify(one))
      .concat(metrics.split('\n').filter((line) => !line.startsWith('#')))
      .filter((text) => text.includes('kept'));
  };
  expect(await mentions()).not.toEqual([]);

  await events.removeTargets({ Rule: 'kept', Ids: ['t'] });
  await events.deleteRule({ Name: 'kept' });
  await events.deleteEventBus({ Name: 'kept' });
  await events.deleteArchive({ ArchiveName: 'kept' });
  await events.deleteApiDestination({ Name: 'kept' });
  await events.deleteConnection({ Name: 'kept' });
  await dev.advance(31 * 24 * 3_600_000);
  await expect.poll(mentions, { timeout: 20_000 }).toEqual([]);
}, 240_000);
