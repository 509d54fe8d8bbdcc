import { startBroker, useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { folderWith } from '../support/broker/dev.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { DRIVERS } from './drivers/index.ts';
import { connect, depthOf, openQueue, take, takeAll } from './support/clients.ts';
import { LARGE, QUOTA_BYTES, quotasFor, usedBytes } from './support/storage-quotas.ts';

const CASES = DRIVERS.map((driver, i) => ({ driver, name: `team-${i}-x`, routed: `routed-${i}-x` }));
const QUOTAS_STORAGE = JSON.stringify(quotasFor(CASES.flatMap(({ name, routed }) => [name, routed])));

/** The name, code and text of each client's error. */
const REFUSALS: Record<string, RegExp> = {
  SQS: /OverLimit: The storage quota/,
  'SNS to SQS': /Throttling: The storage quota/,
  'Pub/Sub': /RESOURCE_EXHAUSTED: The storage quota/,
  AMQP: /nack/,
  Kafka: /^44 /,
  'Service Bus': /^QuotaExceeded .*storage quota/,
  MQTT: /^151 /,
};

const broker = useBroker({ QUOTAS_STORAGE, TEST_API_ENABLE: 'true' });

/** Pub/Sub removes acknowledged messages from a topic's log within this time. */
const passTime = () => new AdminApi(broker()).call('POST', 'test/clock', { advanceMs: 130_000 });

describe.each(CASES)('Storage quotas: $driver.name', ({ driver, name, routed }) => {
  it('refuses only sends to the full channels, until they have room', async () => {
    const { client: sender, name: other } = await openQueue(driver, broker());
    await sender.create(name);
    await sender.send(name, 'small', 'blue');
    await sender.send(name, LARGE + LARGE, 'red');
    expect(await usedBytes(broker(), name)).toBeGreaterThanOrEqual(QUOTA_BYTES);
    const refusal = await sender.send(name, 'refused', 'red').then(
      () => 'stored',
      (error: unknown) => `${String((error as { code?: unknown }).code)} ${String(error)}`,
    );
    expect(refusal).toMatch(REFUSALS[driver.name] ?? /storage quota 'team-/);

    // STOMP's only refusal ends the connection.
    const client = driver.name === 'STOMP' ? await connect(driver, broker()) : sender;
    await client.send(other, 'free', 'red');
    expect(await takeAll(client, other, 1)).toEqual(['free red']);
    expect(await takeAll(client, name, 2)).toEqual(['small blue', `${LARGE + LARGE} red`]);
    if (driver.isLog) await client.remove(name).then(() => client.create(name));
    if (driver.name === 'Pub/Sub') await passTime();
    await expect.poll(() => usedBytes(broker(), name)).toBe(0);
    await client.send(name, 'again', 'red');
  });

  it('makes a route wait with its message', async () => {
    const api = new AdminApi(broker());
    const client = await connect(driver, broker());
    await client.create(routed);
    await client.send(routed, LARGE + LARGE, 'red');
    const source = await openQueue(DRIVERS[0]!, broker());
    await source.client.send(source.name, 'kept', 'red');
    const to = (driver.entryOf ?? driver.channelOf)(routed);
    const { id } = await api.create('route', { from: source.channel, to });
    await expect.poll(async () => JSON.stringify(await api.get('route', id))).toContain('storage quota');
    expect([source.channel, driver.channelOf(routed)].map((one) => depthOf(broker(), one))).toEqual([1, 1]);
    if (driver.isLog) return;
    await (await take(client, routed)).ack();
    if (driver.name === 'Pub/Sub') await passTime();
    await expect.poll(() => depthOf(broker(), source.channel)).toBe(0);
    expect(await takeAll(client, routed, 1)).toEqual(['kept red']);
  });
});

it('counts the same bytes after a restart', async () => {
  const variables = { QUOTAS_STORAGE, STORE_ENGINE: 'disk', STORE_PATH: folderWith({}) };
  const first = await startBroker(variables);
  const before = new Map<string, number>();
  for (const { driver, name } of CASES) {
    const client = await connect(driver, first);
    await client.create(name);
    await client.send(name, LARGE + LARGE, 'red');
    await client.close();
    before.set(name, await usedBytes(first, name));
  }
  await first.stop(0);
  const second = await startBroker(variables);
  for (const { driver, name } of CASES) {
    expect(await usedBytes(second, name), driver.name).toBe(before.get(name));
    const client = await connect(driver, second);
    await expect(client.send(name, 'refused', 'red'), driver.name).rejects.toThrow();
  }
});
