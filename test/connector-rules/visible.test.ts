import { polymq, useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { urlOf } from '../support/broker/server.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import type { Driver } from './drivers/driver.ts';
import { EACH_DRIVER, EACH_QUEUE_DRIVER, openQueue } from './support/clients.ts';

/* The console needs a browser, and is in test/system/browser/conformance.test.ts. */

const broker = useBroker();
const api = (): AdminApi => new AdminApi(broker());
const cli = (...args: readonly string[]) => polymq({ POLYMQ_API: urlOf(broker(), 'api') }, ...args);
const metrics = async (): Promise<string> => (await fetch(`${urlOf(broker(), 'api')}/metrics`)).text();

async function queueWithMessage(driver: Driver) {
  const queue = await openQueue(driver, broker());
  await queue.client.send(queue.name, 'hello', 'crimson');
  return queue;
}

describe.each(EACH_DRIVER)('Visible: %s', (_, driver) => {
  const { kind, type, listener, connector } = driver;

  it('describes its kind of resource, from which the console builds its pages', async () => {
    const { kinds } = await api().call<{ kinds: unknown[] }>('GET', 'resource-kinds');
    const nameField = expect.objectContaining({ path: ['name'] });
    expect(kinds).toContainEqual(
      expect.objectContaining({
        kind,
        type,
        role: driver.isLog ? 'topic' : 'queue',
        fields: expect.arrayContaining([nameField]),
      }),
    );
    expect(await cli('resources', 'kinds')).toContain(kind);
  });

  it('counts its messages and connections in the metrics', async () => {
    const { client, channel } = await queueWithMessage(driver);
    if (!driver.isLog)
      await expect.poll(metrics).toContain(`polymq_queue_messages{queue="${channel}",state="ready"} 1\n`);
    expect(await metrics()).toMatch(
      new RegExp(`^polymq_connector_connections{connector="${connector}"} [1-9]`, 'm'),
    );
    // AMQP adds a connection's counts to its totals when the connection ends.
    await client.close();
    await expect
      .poll(metrics)
      .toMatch(new RegExp(`^polymq_connector_events_total{connector="${connector}",.*} [1-9]`, 'm'));
  });

  it('lists a connection in the admin API and the command line while it is open', async () => {
    const listed = async () =>
      (await api().call<{ connections: { id: string }[] }>('GET', `connections?protocol=${listener}`))
        .connections;
    await expect.poll(listed).toEqual([]);
    const { client } = await queueWithMessage(driver);
    const [first] = await listed();
    expect(first).toMatchObject({ protocol: listener, peer: expect.stringContaining('127.0.0.1:') });
    expect(await cli('connections')).toContain(first?.id);
    await client.close();
    await expect.poll(listed).toEqual([]);
  });
});

describe.each(EACH_QUEUE_DRIVER)('Visible: a queue of %s', (_, driver) => {
  const { kind, type } = driver;

  it('shows a resource in its own words in the admin API, the topology and the command line', async () => {
    const { name: created, channel } = await queueWithMessage(driver);
    const name = driver.nameOf?.(created) ?? created;
    expect(await api().call('GET', `resources?kind=${kind}&search=${name}`)).toMatchObject({
      resources: [{ kind, type, name, channel, stats: { ready: 1 } }],
    });
    expect((await api().topology(`search=${name}`)).nodes).toContainEqual(
      expect.objectContaining({ kind, type, name }),
    );
    expect(await cli('resources', 'list', name)).toMatch(new RegExp(`(${kind}|${type}) +${name}\\b`));
    expect(await cli('topology', name)).toContain(`${type} ${name} (1 ready`);
  });

  it('shows a message with its attribute in the admin API and the command line', async () => {
    const { channel } = await queueWithMessage(driver);
    expect(await api().call('GET', `queues/${encodeURIComponent(channel)}/browse`)).toMatchObject({
      messages: [{ body: 'hello', attributes: { colour: 'crimson' } }],
    });
    expect(await cli('peek', channel)).toContain('hello');
  });
});
