import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { at, schedule, SchedulerClients } from '../../clients/scheduler/rig.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const EVENTUALLY = { timeout: 90_000, interval: 20 };
const COUNT = 30;
const NAMES = Array.from({ length: COUNT }, (_, i) => `s${i}`);

function clientsOf(port: number): SchedulerClients {
  const clients = new SchedulerClients(port);
  onTestFinished(() => clients.close());
  return clients;
}

/** Creates schedules that are due now and over the next seconds, so that a failure meets some before, during and after their firing. */
async function createSchedules({ scheduler, sqs }: SchedulerClients): Promise<void> {
  await sqs.createQueue({ QueueName: 'jobs' });
  const create = (name: string, i: number) =>
    scheduler.createSchedule(
      schedule(name, at(Date.now() + (i % 3) * 1_500), { Input: name }, { ActionAfterCompletion: 'DELETE' }),
    );
  await Promise.all(NAMES.map(create));
}

/** A schedule is deleted after it has fired, and a later one to the same queue is delivered after all of them. */
async function expectEachOnce(clients: SchedulerClients): Promise<void> {
  const { scheduler } = clients;
  await vi.waitFor(async () => expect((await scheduler.listSchedules({})).Schedules).toEqual([]), EVENTUALLY);
  const last = schedule('last', at(0), { Input: 'last' }, { ClientToken: 'last' });
  await vi.waitFor(() => scheduler.createSchedule(last), EVENTUALLY);
  const bodies: string[] = [];
  await vi.waitFor(async () => {
    bodies.push(...(await clients.bodies()));
    expect(new Set(bodies).size).toBe(COUNT + 1);
  }, EVENTUALLY);
  expect(bodies.sort()).toEqual([...NAMES, 'last'].sort());
}

describe('each schedule fires once', () => {
  it('across a SIGKILL', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const first = await spawnBroker({ folder: folder.path });
    onTestFinished(async () => {
      await first.kill();
    });
    await createSchedules(clientsOf(first.port('aws')));
    await first.kill();
    const second = await spawnBroker({ folder: folder.path });
    onTestFinished(async () => {
      await second.kill();
    });
    await expectEachOnce(clientsOf(second.port('aws')));
  });

  it.skipIf(natsMissing !== undefined)('in a cluster whose leader stops', async () => {
    const nats = await startNats();
    const folder = temporaryFolder();
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      nats: { replicas: 1 },
      connectors: { aws: { enable: true, port: 0 } },
    };
    const nodes = await startForwarded({ config }, folder.path, nats.url);
    onTestFinished(async () => {
      await nodes.stop(0);
      await nats.stop();
      folder.remove();
    });
    const clients = clientsOf(nodes.address('aws').port);
    await createSchedules(clients);
    await nodes.leader.stop(0);
    await expectEachOnce(clients);
  });
});
