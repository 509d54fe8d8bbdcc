import { useBroker } from './support/brokers.ts';
import { afterEach, describe, expect, it } from 'vitest';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import type { Driver } from './drivers/driver.ts';
import { connect, depthOf, EACH_DRIVER, openQueue, takeAll } from './support/clients.ts';

const HOUR_MS = 3_600_000;

const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' });
const healthy = useBroker();
const api = (): AdminApi => new AdminApi(broker());
const post = (route: string, body: object) => api().call('POST', `test/${route}`, body);

/** Expects that a call has no answer when a broker without faults has answered the same kinds of calls, which began later. */
async function expectPending(call: Promise<unknown>, driver: Driver): Promise<void> {
  const marker = openQueue(driver, healthy()).then(async ({ client, name }) => {
    await client.send(name, 'marker', 'red');
    return 'pending';
  });
  expect(await Promise.race([call, marker])).toBe('pending');
}

afterEach(() => post('reset', { keepResources: true }));

describe.each(EACH_DRIVER)('Testable beside an application: %s', (_, driver) => {
  it('has a wait for a consumer, also for one that only polls', async () => {
    const { client, name, entry } = await openQueue(driver, broker());
    await expect(post('consumer', { channel: entry, timeoutMs: 0 })).rejects.toThrow(/^408/);
    let isSeen = false;
    const waiting = post('consumer', { channel: entry, timeoutMs: 60_000 }).then(() => (isSeen = true));
    await expect.poll(() => client.receive(name).then(() => isSeen)).toBe(true);
    await waiting;
  });

  it('refuses clients in an outage, and has its messages afterwards', async () => {
    const { client, name } = await openQueue(driver, broker());
    await client.send(name, 'before', 'red');
    await post('outage', {});
    await expect(client.send(name, 'during', 'red')).rejects.toThrow();
    await expect(openQueue(driver, broker())).rejects.toThrow();
    await api().call('DELETE', 'test/outage');
    expect(await takeAll(await connect(driver, broker()), name, 1)).toEqual(['before red']);
  });

  it('leaves old and new connections unanswered while it hangs, and then goes on', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'before', 'red');
    await post('outage', { mode: 'hang' });
    const calls = [client.send(name, 'during', 'red'), openQueue(driver, broker())];
    await expectPending(Promise.race(calls), driver);
    expect(depthOf(broker(), channel)).toBe(1);
    await api().call('DELETE', 'test/outage');
    await Promise.all(calls);
    expect(depthOf(broker(), channel)).toBe(2);
  });

  it('stores a slow send at once, and answers it when the clock is moved', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await post('faults', { channel: entry, kind: 'slow', operation: 'send', delayMs: HOUR_MS, count: 1 });
    const sending = client.send(name, 'slow', 'red');
    await expect.poll(() => depthOf(broker(), channel)).toBe(1);
    await expectPending(sending, driver);
    await post('clock', { advanceMs: HOUR_MS });
    await sending;
    await client.send(name, 'fast', 'red');
  });
});
