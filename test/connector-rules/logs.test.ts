import { polymq, useBroker } from './support/brokers.ts';
import { afterEach, describe, expect, it } from 'vitest';
import { urlOf } from '../support/broker/server.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { connect, depthOf, EACH_LOG_DRIVER, openQueue, take, takeAll } from './support/clients.ts';

/* For a log, these tests replace those of the other files that need a queue. */

const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());
const cli = (...args: readonly string[]) => polymq({ POLYMQ_API: urlOf(broker(), 'api') }, ...args);
const post = (route: string, body: object) => api().call('POST', `test/${route}`, body);

afterEach(() => api().call('DELETE', 'test/faults'));

describe.each(EACH_LOG_DRIVER)('A log of %s', (_, driver) => {
  const { kind, type } = driver;

  async function logWithMessage() {
    const log = await openQueue(driver, broker());
    await log.client.send(log.name, 'hello', 'crimson');
    return log;
  }

  it('keeps a message for every reader', async () => {
    const { client, name, channel } = await logWithMessage();
    for (const reader of [client, await connect(driver, broker())])
      expect(await takeAll(reader, name, 1)).toEqual(['hello crimson']);
    expect(depthOf(broker(), channel)).toBe(1);
  });

  it('Visible: is in the admin API, the topology and the command line, with its messages', async () => {
    const { name, channel } = await logWithMessage();
    expect(await api().call('GET', `resources?kind=${kind}&search=${name}`)).toMatchObject({
      resources: [{ kind, type, name, channel }],
    });
    expect((await api().topology(`search=${name}`)).nodes).toContainEqual(
      expect.objectContaining({ kind, type, name }),
    );
    expect(await api().call('GET', `logs/${channel}/events`)).toMatchObject({
      events: [{ body: 'hello', tags: { colour: 'crimson' } }],
    });
    expect(await cli('tail', channel)).toContain('hello');
  });

  it('Explained: traces a message from its publisher to its reader', async () => {
    const { client, name, channel } = await logWithMessage();
    await take(client, name);
    const steps = async () =>
      (await api().call<{ events: { event: string }[] }>('GET', `trace?channel=${channel}`)).events.map(
        ({ event }) => event,
      );
    await expect.poll(steps).toEqual(['published', 'enqueued', 'delivered']);
  });

  it('Testable: has waits that see a message arrive and being read', async () => {
    const { client, name, channel } = await logWithMessage();
    const conditions = { channel, attributes: { colour: 'crimson' }, timeoutMs: 60_000 };
    expect(await post('wait', conditions)).toMatchObject({ body: 'hello' });
    await take(client, name);
    expect(await post('wait', { ...conditions, event: 'delivered' })).toMatchObject({ body: 'hello' });
  });

  it.each(['error', 'disconnect', 'lose-response'])(
    'Testable: fails a read with the fault %s',
    async (fault) => {
      const { client, name, channel } = await logWithMessage();
      await post('faults', { channel, kind: fault, operation: 'receive', count: 1 });
      await expect(client.receive(name)).rejects.toThrow(
        fault === 'error' ? driver.errors.unavailable : undefined,
      );
      expect(await takeAll(await connect(driver, broker()), name, 1)).toEqual(['hello crimson']);
    },
  );

  it('Shared: gives its readers what the command line publishes and what is appended directly', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await cli('send', channel, 'published', '--tag', 'colour=red');
    await api().call('POST', `logs/${channel}/events`, {
      messages: [{ body: 'appended', tags: { colour: 'blue' } }],
    });
    expect(await takeAll(client, name, 2)).toEqual(['appended blue', 'published red']);
  });
});
