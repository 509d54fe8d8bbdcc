import { polymq, useBroker } from './support/brokers.js';
import { describe, expect, it } from 'vitest';
import { urlOf } from '../support/broker/server.js';
import { AdminApi } from '../support/clients/admin-api.js';
import { isException } from './drivers/driver.js';
import { connect, depthOf, EACH_DRIVER, newName, openQueue, take, takeAll } from './support/clients.js';

interface TraceEvent {
  readonly event: string;
  readonly resource: string;
  readonly messageId: string;
  readonly reason?: string;
}

const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());
const trace = async (query: string): Promise<readonly TraceEvent[]> =>
  (await api().call<{ events: TraceEvent[] }>('GET', `trace?${query}`)).events;

/** The events of the one message that was published to `entry`, with those of its copies. */
async function traceOfMessage(entry: string): Promise<readonly TraceEvent[]> {
  const published = (await trace(`channel=${entry}`)).filter(({ event }) => event === 'published');
  expect(published).toHaveLength(1);
  return trace(`messageId=${encodeURIComponent(published[0]!.messageId)}`);
}

const expectEvent = (entry: string, event: string, reason: RegExp) =>
  expect
    .poll(() => traceOfMessage(entry))
    .toContainEqual(expect.objectContaining({ event, reason: expect.stringMatching(reason) }));

describe.each(EACH_DRIVER)('Explained: %s', (_, driver) => {
  const { leaseMs, unmatchedEvent } = driver;

  it('traces a message from its publisher to its acknowledgement', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await (await take(client, name)).release();
    await takeAll(client, name, 1);
    const steps = async () =>
      (await traceOfMessage(entry)).flatMap(({ event, resource }) =>
        event === 'enqueued' ? [] : `${event} ${resource}`,
      );
    await expect
      .poll(steps)
      .toEqual([
        `published ${entry}`,
        ...['delivered', 'nacked', 'delivered', 'acked'].map((event) => `${event} ${channel}`),
      ]);
    const [{ messageId }] = (await traceOfMessage(entry)) as [TraceEvent];
    expect(await polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', messageId)).toContain('acked');
  });

  it('says why a message was removed', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await api().call('POST', `queues/${channel}/purge`, {});
    await expectEvent(entry, 'purged', /purge/);
  });

  it('says why a message waits', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await api().call('POST', 'test/faults', { channel, kind: 'delay', delayMs: 600_000, count: 1 });
    await client.send(name, 'late', 'red');
    await expectEvent(entry, 'fault', /delay/);
  });

  it('shows that an unsettled message came back', async () => {
    const { client, name, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await take(client, name);
    if (isException(leaseMs)) {
      await client.close();
      await expect
        .poll(() => traceOfMessage(entry))
        .toContainEqual(expect.objectContaining({ event: 'nacked' }));
    } else {
      await api().call('POST', 'test/clock', { advanceMs: leaseMs + 1_000 });
      await expectEvent(entry, 'lease-expired', /without an acknowledgement/);
    }
  });

  if (unmatchedEvent === undefined)
    it('has no topic or exchange that could keep a message from its queue', () => {
      expect(driver.entryOf).toBeUndefined();
    });
  else
    it('says why a message did not reach a queue', async () => {
      const [client, name] = [await connect(driver, broker()), newName()];
      await client.createForRed!(name);
      await client.send(name, 'hello', 'blue');
      await expectEvent(driver.entryOf!(name), unmatchedEvent, /colour|binding/);
      await client.send(name, 'hello', 'red');
      expect(await takeAll(client, name, 1)).toEqual(['hello red']);
      await expect.poll(() => depthOf(broker(), driver.channelOf(name))).toBe(0);
    });
});
