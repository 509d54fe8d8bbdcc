import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const PATIENT = { timeout: 60_000 };
const QUEUES = ['a', 'b', 'c', 'd', 'e', 'f'];

describe.skipIf(natsMissing !== undefined)('a pause in a cluster', () => {
  it("holds after the controller's leader has left with its partitions", async () => {
    const [folder, nats] = [temporaryFolder(), await startNats()];
    const connectors = { aws: { enable: true, port: 0 }, amqp: { enable: true, port: 0 } };
    const config = { host: '127.0.0.1', api: { port: 0 }, connectors, nats: { replicas: 1, partitions: 3 } };
    const nodes = await startForwarded({ config }, folder.path, nats.url);
    onTestFinished(async () => {
      await nodes.stop(0);
      await nats.stop();
      folder.remove();
    });
    const api = new AdminApi(nodes);
    for (const name of QUEUES) await api.create('sqs-queue', { name });
    await api.create('amqp-queue', { name: 'events', arguments: { 'x-queue-type': 'stream' } });
    for (const path of [...QUEUES.map((name) => `sqs-queue/${name}`), 'amqp-queue/%252F%2Fevents'])
      await api.call('POST', `resources/${path}/pause`);
    for (const name of QUEUES) await api.send(`sqs.${name}`);

    await nodes.leader.stop(0);
    const paused = async () =>
      (await api.call<Json<'ProblemList'>>('GET', 'problems')).problems
        .map(({ code, resource }) => `${code} ${resource.name}`)
        .sort();
    await expect.poll(paused, PATIENT).toEqual([...QUEUES, 'events'].sort().map((name) => `paused ${name}`));
    for (const name of QUEUES) {
      const receive = () => api.call('POST', `queues/sqs.${name}/receive`, {});
      expect(await receive()).toEqual({ messages: [] });
      await api.call('POST', `resources/sqs-queue/${name}/resume`);
      expect(await receive()).toMatchObject({ messages: [{ body: 'hello' }] });
    }
  });
});
