import { once } from 'node:events';
import { createConnection } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PATIENT = { timeout: 60_000 };
const QUEUES = ['a', 'b', 'c', 'd', 'e', 'f'];
const RIGHTS = {
  Queues: true,
  EventsStore: true,
  Events: true,
  Commands: true,
  Queries: true,
  Read: true,
  Write: true,
};

describe.skipIf(natsMissing !== undefined)('the resource routes in a cluster', () => {
  it("work through any node, with the caller's rights and the whole cluster's stats", async () => {
    const [folder, nats] = [temporaryFolder(), await startNats()];
    const nodes: RunningBroker[] = [];
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.stop(0)));
      await nats.stop();
      folder.remove();
    });
    const filePath = join(folder.path, 'policy.json');
    const rules = [
      { ClientID: 'admin', Channel: '.*', ...RIGHTS },
      { ClientID: 'guest', Channel: 'sqs\\.a', ...RIGHTS },
    ];
    writeFileSync(filePath, JSON.stringify(rules));
    const start = async (): Promise<RunningBroker> => {
      const node = await startPolymq({
        config: {
          host: '127.0.0.1',
          api: { port: 0 },
          grpc: { enable: false },
          rest: { enable: false },
          log: { level: 'error' },
          authorization: { enable: true, filePath },
          store: { engine: 'nats' },
          nats: { url: nats.url, replicas: 1, partitions: 3 },
          connectors: { aws: { enable: true, port: 0 }, amqp: { enable: true, port: 0 } },
        },
      });
      nodes.push(node);
      return node;
    };
    const [controller, other] = [await start(), await start()];
    const [api, guest] = [new AdminApi(other), new AdminApi(other, 'guest')];
    const leaders = async (): Promise<number> => {
      const { partitions } = await api.call<{ partitions: { owner?: string }[] }>('GET', 'cluster');
      return new Set(partitions.flatMap(({ owner }) => owner ?? [])).size;
    };
    await expect.poll(leaders, PATIENT).toBe(2);

    await api.create('amqp-exchange', { name: 'transient', durable: false });
    expect(await api.names('kind=amqp-exchange&search=transient')).toEqual(['transient']);
    for (const [i, name] of QUEUES.entries()) {
      await api.create('sqs-queue', { name });
      await api.send(`sqs.${name}`, i + 1);
    }
    await api.call('PATCH', pathOf('sqs-queue', 'a'), { attributes: { VisibilityTimeout: 7 } });
    await expect(guest.create('sqs-queue', { name: 'z' })).rejects.toThrow('403');
    await expect(guest.call('DELETE', pathOf('sqs-queue', 'b'))).rejects.toThrow('404');
    expect(await guest.names('sort=ready')).toEqual(['a']);
    for (const through of [api, new AdminApi(controller)]) {
      expect(await through.names('kind=sqs-queue&sort=ready&order=desc')).toEqual(QUEUES.toReversed());
      expect(await through.get('sqs-queue', 'a')).toMatchObject({
        definition: { attributes: { VisibilityTimeout: '7' } },
      });
    }
    const readyNow = async (through: AdminApi): Promise<unknown> =>
      (await through.call<{ points: { ready: number }[] }>('GET', 'history')).points.at(-1)?.ready;
    await expect.poll(() => readyNow(api), PATIENT).toBe(21);
    await expect.poll(() => readyNow(guest), PATIENT).toBe(1);
    const { resources } = await api.call<{ resources: { stats: { oldestAgeMs: number } }[] }>(
      'GET',
      'resources?protocol=sqs',
    );
    expect(resources.filter(({ stats }) => stats.oldestAgeMs > 0)).toHaveLength(QUEUES.length);

    const socket = createConnection(controller.address('aws').port, '127.0.0.1')
      .on('error', () => undefined)
      .resume();
    const closed = new Promise((resolve) => socket.on('close', resolve));
    await once(socket, 'connect');
    const list = (): Promise<{ connections: { id: string }[] }> => api.call('GET', 'connections');
    await expect.poll(list, PATIENT).toMatchObject({ total: 1, unreachableNodes: 0 });
    await api.call('DELETE', `connections/${encodeURIComponent((await list()).connections[0]?.id ?? '')}`);
    await closed;
  });
});
