import { startBroker, useBroker } from './support/brokers.ts';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import type { OpenBroker } from '../../src/core/broker.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { isException } from './drivers/driver.ts';
import { DRIVERS } from './drivers/index.ts';
import { connect, depthOf, EACH_DRIVER, openQueue, take } from './support/clients.ts';
import { authentication, loginOf } from './support/logins.ts';

const CONNECTIONS_MAX = 3;
const DEPTH = 1_000;
/** Longer than any protocol keeps something of a deleted resource on purpose. */
const MONTH_MS = 30 * 24 * 3_600_000;

const broker = useBroker({
  TEST_API_ENABLE: 'true',
  ...Object.fromEntries(DRIVERS.flatMap(({ tooLarge }) => Object.entries(tooLarge.settings ?? {}))),
});
// Its clock stands still, so no timeout can pass for a refusal.
const guarded = useBroker(authentication([await loginOf('owner')]), { clock: new ManualClock() });

async function openSocket(port: number, greeting?: string): Promise<Socket> {
  const socket = connectTcp(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  if (greeting !== undefined) {
    socket.write(greeting);
    await once(socket, 'data');
  }
  return socket.resume();
}

describe.each(EACH_DRIVER)('Bounded: %s', (_, driver) => {
  const { nesting, connectionsVariable } = driver;

  it('refuses a message above its size limit', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'small', 'red');
    await expect(client.send(name, 'x'.repeat(driver.tooLarge.bytes), 'red')).rejects.toThrow(
      driver.errors.tooLarge,
    );
    expect(depthOf(broker(), channel)).toBe(1);
  });

  if (isException(nesting))
    it(`does not parse nested values. ${nesting.exception}`, async () => {
      const { client, name } = await openQueue(driver, broker());
      const nested = '['.repeat(DEPTH) + ']'.repeat(DEPTH);
      await client.send(name, nested, nested);
      expect(await take(client, name)).toMatchObject({ body: nested, attributes: { colour: nested } });
    });
  else
    it('refuses a value that is nested too deeply', async () => {
      await expect(nesting.send((listener) => broker().address(listener).port, DEPTH)).rejects.toThrow(
        nesting.refusal,
      );
    });

  if (isException(connectionsVariable))
    it(`has no setting for its connections. ${connectionsVariable.exception}`, async () => {
      const own = await startBroker({});
      for (let i = 0; i < 10 * CONNECTIONS_MAX; i++) await openSocket(own.address(driver.listener).port);
      const { channel } = await openQueue(driver, own);
      expect(depthOf(own, channel)).toBe(0);
    });
  else
    it('refuses connections above its limit, until others have closed', async () => {
      const own = await startBroker({ [connectionsVariable]: String(CONNECTIONS_MAX) });
      const sockets: Socket[] = [];
      while (sockets.length < CONNECTIONS_MAX)
        sockets.push(await openSocket(own.address(driver.listener).port, driver.greeting));
      await expect(openQueue(driver, own)).rejects.toThrow();
      for (const socket of sockets) socket.destroy();
      await expect.poll(async () => depthOf(own, (await openQueue(driver, own)).channel)).toBe(0);
    });

  it('refuses a large request without credentials before it has read it', async () => {
    const answer = await driver.largeRequest.begin(guarded().address(driver.listener).port);
    expect(answer).toMatch(driver.largeRequest.refusal);
  });

  it('leaves nothing of a deleted resource in the store, the lists or the metrics', async () => {
    const api = new AdminApi(broker());
    const { client, name } = await openQueue(driver, broker());
    for (const body of ['held', 'ready']) await client.send(name, body, 'red');
    await take(client, name);
    const mentions = async (): Promise<string[]> => {
      const store = broker().broker as OpenBroker;
      const metrics = await (await fetch(`http://127.0.0.1:${broker().address('api').port}/metrics`)).text();
      return [
        ...[...store.queues(''), ...store.logs(''), ...store.aliases(), ...store.records()],
        ...(await api.names('max=1000&sort=name')),
        ...metrics.split('\n'),
      ]
        .map((one) => JSON.stringify(one))
        .filter((text) => text.includes(name));
    };
    expect(await mentions()).not.toEqual([]);
    await (await connect(driver, broker())).remove(name);
    await api.call('POST', 'test/clock', { advanceMs: MONTH_MS });
    await expect.poll(mentions).toEqual([]);
  });
});
