import { useBroker } from './support/brokers.ts';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { isException } from './drivers/driver.ts';
import {
  connect,
  depthOf,
  EACH_DRIVER,
  EACH_QUEUE_DRIVER,
  openQueue,
  take,
  takeAll,
} from './support/clients.ts';

const HOUR_MS = 3_600_000;

const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());
const post = (route: string, body: object) => api().call('POST', `test/${route}`, body);
const wait = (conditions: object) => post('wait', { ...conditions, timeoutMs: 60_000 });

afterEach(() => api().call('DELETE', 'test/faults'));

describe.each(EACH_DRIVER)('Testable: %s', (_, driver) => {
  it('keeps its connections when the clock is moved', async () => {
    const ids = async () => {
      const path = `connections?protocol=${driver.listener}`;
      return (await api().call<{ connections: { id: string }[] }>('GET', path)).connections.map(
        ({ id }) => id,
      );
    };
    await expect.poll(ids).toEqual([]);
    const { client, name } = await openQueue(driver, broker());
    await client.send(name, 'first', 'red');
    const before = await ids();
    expect(before).not.toEqual([]);
    for (let i = 0; i < 3; i++) await post('clock', { advanceMs: 24 * HOUR_MS });
    await client.send(name, 'hello', 'red');
    expect(await ids()).toEqual(expect.arrayContaining(before));
  });

  it.each([
    ['error', 0],
    ['disconnect', 0],
    ['lose-response', 1],
  ])('fails a send with the fault %s, and stores %i', async (kind, stored) => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await post('faults', { channel: entry, kind, operation: 'send', count: 1 });
    await expect(client.send(name, 'first', 'red')).rejects.toThrow(
      kind === 'error' ? driver.errors.unavailable : undefined,
    );
    await (await connect(driver, broker())).send(name, 'second', 'red');
    expect(depthOf(broker(), channel)).toBe(stored + 1);
  });

  it('loses its messages in a reset, and its resources unless they are to be kept', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'before', 'red');
    await post('reset', { keepResources: true });
    await client.send(name, 'after', 'red');
    const after = await connect(driver, broker());
    expect(await takeAll(after, name, 1)).toEqual(['after red']);

    // A full reset keeps a log that a connected client reads.
    if (driver.isLog) await after.close();
    await post('reset', {});
    expect(depthOf(broker(), channel)).toBeUndefined();
    expect(await api().names(`search=${name}`)).toEqual([]);
    const again = await connect(driver, broker());
    await again.create(name);
    await again.send(name, 'again', 'red');
    expect(await takeAll(again, name, 1)).toEqual(['again red']);
  });
});

describe.each(EACH_QUEUE_DRIVER)('Testable: a queue of %s', (_, driver) => {
  const { leaseMs } = driver;

  it('has waits that see its messages, their attributes and their acknowledgements', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await post('expect-no-message', { channel, timeoutMs: 1 });
    const arrived = wait({ channel: entry, body: { id: 7 }, attributes: { colour: 'red' } });
    await client.send(name, '{"id":7}', 'red');
    expect(await arrived).toMatchObject({ json: { id: 7 } });
    await expect(post('expect-no-message', { channel, timeoutMs: 1 })).rejects.toThrow(/^409/);
    await expect(post('idle', { channel: entry, timeoutMs: 1 })).rejects.toThrow(/^408/);
    await takeAll(client, name, 1);
    await wait({ channel, event: 'acked', attributes: { colour: 'red' } });
    await post('idle', { channel: entry, timeoutMs: 60_000 });
  });

  it('delivers a delayed message when the clock is moved', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await post('faults', { channel, kind: 'delay', delayMs: HOUR_MS, count: 1 });
    await client.send(name, 'late', 'red');
    expect(await client.receive(name)).toBeUndefined();
    await post('clock', { advanceMs: HOUR_MS });
    expect(await takeAll(client, name, 1)).toEqual(['late red']);
  });

  it(
    isException(leaseMs)
      ? `has no lease for the clock to end. ${leaseMs.exception}`
      : 'ends a lease when the clock is moved',
    async () => {
      const { client, name } = await openQueue(driver, broker());
      const other = await connect(driver, broker());
      await client.send(name, 'held', 'red');
      await take(client, name);
      if (isException(leaseMs)) await post('clock', { advanceMs: HOUR_MS });
      expect(await other.receive(name)).toBeUndefined();
      await (isException(leaseMs) ? client.close() : post('clock', { advanceMs: leaseMs + 1_000 }));
      expect(await takeAll(other, name, 1)).toEqual(['held red']);
    },
  );

  it.each(['receive', 'ack'])('keeps a message whose %s gets an error', async (operation) => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await post('faults', { channel, kind: 'error', operation, count: 1 });
    const attempt = async (): Promise<void> => {
      await (await client.receive(name))?.ack();
      // A protocol that does not answer acknowledgements closes the connection instead.
      await vi.waitUntil(
        async () => {
          await client.receive(name);
        },
        { timeout: 60_000 },
      );
    };
    await expect(attempt()).rejects.not.toThrow('Timed out');
    expect(await api().call('GET', 'test/faults')).toMatchObject({ faults: [{ applied: 1 }] });
    expect(depthOf(broker(), channel)).toBe(1);
  });

  it('delivers a message twice with the fault duplicate', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await post('faults', { channel, kind: 'duplicate', count: 1 });
    await client.send(name, 'twice', 'red');
    expect(await takeAll(client, name, 2)).toEqual(['twice red', 'twice red']);
  });
});
