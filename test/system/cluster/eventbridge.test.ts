import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { startBroker } from '../../connector-rules/support/brokers.ts';
import { arnOf, clientsAt, startReceiver } from '../../clients/eventbridge/rig.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const PATIENT = { timeout: 90_000, interval: 100 };
const SHOP = { source: ['shop'] };

describe.skipIf(natsMissing !== undefined)('EventBridge in a cluster', () => {
  it('serves every node, and the next controller takes over the pending deliveries', async () => {
    const nats = await startNats();
    const receiver = await startReceiver();
    onTestFinished(async () => {
      receiver.close();
      await nats.stop();
    });
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '3',
    };
    const controller = await startBroker(environment);
    const [one, other] = [controller, await startBroker(environment)].map((node) =>
      clientsAt(node.address('aws').port),
    );
    if (one === undefined || other === undefined) throw new Error('a node is missing');
    onTestFinished(() => [one, other].forEach(({ close }) => close()));

    // Three queues are spread over the partitions.
    const queues = ['q0', 'q1', 'q2'];
    for (const QueueName of queues) await other.sqs.createQueue({ QueueName });
    const { EventBusArn } = await other.events.createEventBus({ Name: 'next' });
    await other.events.createArchive({ ArchiveName: 'all', EventSourceArn: EventBusArn });
    await one.rule('next', 'r', SHOP, { Arn: arnOf('sqs', 'q2') });
    const direct = [{ Arn: arnOf('sqs', 'q0') }, { Arn: arnOf('sqs', 'q1') }];
    await other.rule(
      'default',
      'r',
      SHOP,
      ...direct,
      { Arn: EventBusArn },
      { Arn: await other.destination('d', receiver.url) },
    );
    receiver.status = 503;
    const ids = [await one.put('default'), await other.put('default')].sort();
    const idsIn = (bodies: readonly string[]) => bodies.map((body) => JSON.parse(body).id as string).sort();
    for (const queue of queues) {
      const bodies: string[] = [];
      await expect.poll(async () => bodies.push(...(await other.bodies(queue))), PATIENT).toBe(2);
      expect(idsIn(bodies), queue).toEqual(ids);
    }

    await controller.stop(0);
    Object.assign(receiver, { status: 200, requests: [] });
    await expect
      .poll(() => [...new Set(idsIn(receiver.requests.map(({ body }) => body)))], PATIENT)
      .toEqual(ids);
    await vi.waitFor(
      async () =>
        expect(await other.events.describeArchive({ ArchiveName: 'all' })).toMatchObject({ EventCount: 2 }),
      PATIENT,
    );
    const range = { EventStartTime: new Date(0), EventEndTime: new Date(Date.now() + 60_000) };
    await other.events.startReplay({
      ReplayName: 'p',
      EventSourceArn: arnOf('events', 'archive/all'),
      Destination: { Arn: EventBusArn },
      ...range,
    });
    const replayed: string[] = [];
    await vi.waitFor(async () => expect(replayed.push(...(await other.bodies('q2')))).toBe(2), PATIENT);
    expect(replayed.map((body) => JSON.parse(body)['replay-name'])).toEqual(['p', 'p']);
  }, 300_000);
});
