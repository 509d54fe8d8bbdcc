import { spawnWithExample, startBroker } from '../../connector-rules/support/brokers.ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DRIVERS } from '../../connector-rules/drivers/index.ts';
import { connect, openQueue, takeAll } from '../../connector-rules/support/clients.ts';
import { LARGE, QUOTA_BYTES, quotasFor, usedBytes } from '../../connector-rules/support/storage-quotas.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { openWatch } from '../../support/protocol-helpers/watch.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { askLines } from '../../support/lines-connector/client.ts';
import { linesDescriptor } from '../../support/lines-connector/descriptor.ts';

const PATIENT = { timeout: 90_000, interval: 200 };

/** The settings of the nodes of a new cluster. */
async function newCluster() {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  return { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1', NATS_PARTITIONS: '3' };
}

describe.skipIf(natsMissing !== undefined)('every connector in a cluster', () => {
  it('Durable: keeps what it confirmed through either node when the controller is killed', async () => {
    // The controller runs from the sources. Compiling a connector blocks it, on a busy machine for longer than the default lease.
    const environment = { ...(await newCluster()), NATS_LEASE_MS: '10000' };
    const controller = await spawnWithExample({ folder: folderWith({}), environment });
    onTestFinished(async () => {
      await controller.kill();
    });
    const survivor = await startBroker(environment);
    const queues = [];
    for (const driver of DRIVERS) {
      const { client, name } = await openQueue(driver, controller);
      await client.send(name, 'first', 'red');
      queues.push({ driver, name, other: await connect(driver, survivor) });
    }
    await Promise.all(queues.map(({ other, name }) => other.send(name, 'last', 'blue')));
    await controller.kill('SIGKILL');

    for (const { driver, name } of queues) {
      // Calls fail until the survivor has taken over. These two leave the messages alone, so they can be repeated.
      const channel = encodeURIComponent(driver.channelOf(name));
      const [channels, list] = driver.isLog ? ['logs', 'events'] : ['queues', 'messages'];
      const peek = () => new AdminApi(survivor).call('GET', `${channels}/${channel}/${list}?max=10`);
      await expect.poll(peek, PATIENT).toHaveProperty(`${list}.length`, 2);
      const { client } = await vi.waitFor(() => openQueue(driver, survivor), PATIENT);
      expect(await takeAll(client, name, 2), driver.name).toEqual(['first red', 'last blue']);
    }
  }, 300_000);

  it('Free when unused: loads a hosted protocol on the controller when a client comes through another node', async () => {
    const load = vi.spyOn(linesDescriptor.code, 'load');
    const environment = await newCluster();
    const controller = await startBroker(environment);
    const other = await startBroker(environment);
    expect(load).not.toHaveBeenCalled();
    expect(await askLines(other, 'MAKE a', 'PUT a word red')).toBe('OK');
    expect(load).toHaveBeenCalledOnce();

    // The next controller finds the protocol in the store, and needs no connection to load it.
    await controller.stop(0);
    await expect.poll(() => load.mock.calls.length, PATIENT).toBe(2);
    await expect.poll(() => askLines(other, 'TAKE a').catch(String), PATIENT).toMatch(/^OK word red/);
  });

  it('Watched: either node shows the messages of all nodes once, and says when a node is gone', async () => {
    const environment = await newCluster();
    const controller = await startBroker(environment);
    const other = await startBroker(environment);
    const watches = [await openWatch(controller, '*'), await openWatch(other, '*')] as const;
    const expected = new Set<string>();
    for (const driver of DRIVERS) {
      const { client, name, channel, entry } = await openQueue(driver, other);
      await client.send(name, 'hello', 'red');
      await client.close();
      expected.add(`${entry} hello`).add(`${channel} hello`);
    }
    for (const { lines } of watches) await expect.poll(() => lines().sort()).toEqual([...expected].sort());
    await other.stop(0);
    await expect.poll(() => watches[0].warnings[0], PATIENT).toMatch(/node \S+ (has left|are not shown)/i);
  });

  it('Storage quotas: all nodes refuse for the bytes of any partition, also after a failover', async () => {
    const environment = { ...(await newCluster()), QUOTAS_STORAGE: JSON.stringify(quotasFor(['team'])) };
    const nodes = [await startBroker(environment), await startBroker(environment)] as const;
    const [controller, other] = nodes;
    for (const [i, driver] of DRIVERS.entries()) await (await connect(driver, other)).create(`team-${i}`);
    await (await connect(DRIVERS[0]!, other)).send('team-0', LARGE + LARGE, 'red');
    for (const node of nodes)
      await expect.poll(() => usedBytes(node, 'team'), PATIENT).toBeGreaterThan(QUOTA_BYTES);
    const used = await usedBytes(controller, 'team');
    for (const node of nodes)
      for (const [i, driver] of DRIVERS.entries()) {
        const { client, name } = await openQueue(driver, node);
        await client.send(name, 'free', 'red');
        await expect(client.send(`team-${i}`, 'refused', 'red'), driver.name).rejects.toThrow(
          /quota|nack|policy|151/i,
        );
        await client.close();
      }
    await controller.stop(0);
    const api = new AdminApi(other);
    await expect.poll(() => api.send('team-0').catch(String), PATIENT).toMatch(/507 The storage quota/);
    expect(await usedBytes(other, 'team')).toBe(used);
    await vi.waitFor(() => api.call('POST', 'queues/team-0/purge', {}), PATIENT);
    await vi.waitFor(() => api.send('sqs.team-1'), PATIENT);
  }, 300_000);

  it('Declared: the controller creates the native channels of the configuration', async () => {
    const environment = { ...(await newCluster()), CONNECTORS_NATIVE_QUEUES: 'a,b,c' };
    await startBroker(environment);
    const api = new AdminApi(await startBroker(environment));
    await expect.poll(() => api.names('kind=native-queue'), PATIENT).toEqual(['a', 'b', 'c']);
  });
});
