import { useBroker } from './support/brokers.ts';
import { connect as connectAmqp } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SystemClock } from '../../src/base/clock.ts';
import { connect, depthOf, EACH_DRIVER, newName, openQueue, takeAll } from './support/clients.ts';
import { authentication, loginOf } from './support/logins.ts';

/** Its timers run, but its time stands still on request. No quota recovers then, however slow the machine is. */
class StoppableClock extends SystemClock {
  stoppedAt: number | undefined;

  override now() {
    return this.stoppedAt ?? super.now();
  }
}

const loginsOf = (prefix: string) => Promise.all(EACH_DRIVER.map((_, index) => loginOf(`${prefix}${index}`)));
const [free, burst, slow, single] = [
  await loginOf('free'),
  await loginOf('burst'),
  await loginsOf('slow'),
  await loginsOf('single'),
];
const returning = await loginOf('returning');
const clock = new StoppableClock();
const broker = useBroker(
  {
    ...authentication([free, burst, returning, ...slow, ...single]),
    AUTHENTICATION_METRICS: 'false',
    QUOTAS_USERS: JSON.stringify([
      { name: 'burst', messagesPerSecond: 500 },
      ...[returning, ...slow].map(({ user }) => ({ name: user, bytesPerSecond: 10_000 })),
      ...single.map(({ user }) => ({ name: user, connections: 1 })),
    ]),
  },
  { clock },
);

async function countOf(action: string) {
  const metrics = await (await fetch(`http://127.0.0.1:${broker().address('api').port}/metrics`)).text();
  return Number(new RegExp(`polymq_quota_actions_total{action="${action}"} (\\d+)`).exec(metrics)?.[1]);
}

function stopClock() {
  clock.stoppedAt = Date.now();
  const restart = () => (clock.stoppedAt = undefined);
  onTestFinished(restart);
  return restart;
}

const amqpOf = ({ user, token }: typeof free) =>
  connectAmqp({
    hostname: '127.0.0.1',
    port: broker().address('amqp').port,
    username: user,
    password: token,
  });

describe.each(EACH_DRIVER.map((one, index) => [...one, index] as const))('Quotas: %s', (_, driver, index) => {
  it('slows a user who sends too much, and loses nothing', async () => {
    const { client, name } = await openQueue(driver, broker(), { login: free });
    const sender = await connect(driver, broker(), { login: slow[index] });
    const [large, before] = ['x'.repeat(10_500), await countOf('slowed')];
    await client.send(name, large, 'blue');
    expect(await countOf('slowed')).toBe(before);
    const restart = stopClock();
    const sent = sender.send(name, large, 'red').then(() => sender.send(name, 'next', 'red'));
    await expect.poll(() => countOf('slowed')).toBeGreaterThan(before);
    restart();
    await sent;
    expect(await takeAll(client, name, 3)).toEqual(['next red', `${large} blue`, `${large} red`]);
  });

  it('refuses a user whose one connection is taken by another protocol', async () => {
    const { client, name } = await openQueue(driver, broker(), { login: free });
    const [login, before] = [single[index]!, await countOf('refused_connection')];
    const other = await amqpOf(login);
    onTestFinished(() => other.close());
    await expect(
      connect(driver, broker(), { login }).then((one) => one.send(name, 'refused', 'red')),
    ).rejects.toThrow();
    expect(await countOf('refused_connection')).toBeGreaterThan(before);
    expect(await takeAll(client, name, 0)).toEqual([]);
  });
});

it('paces each publish of one AMQP read, and stores all that came before the close', async () => {
  const [connection, name, before] = [await amqpOf(burst), newName(), await countOf('slowed')];
  const channel = await connection.createChannel();
  await channel.assertQueue(name);
  stopClock();
  for (let sent = 0; sent < 511; sent++) channel.sendToQueue(name, Buffer.from('x'));
  await channel.close();
  await connection.close();
  expect(await countOf('slowed')).toBe(before + 10);
  expect(depthOf(broker(), `amqp.default.${name}`)).toBe(511);
});

it('does not let a Kafka producer escape its quota by connecting again', async () => {
  const [, driver] = EACH_DRIVER.find(([name]) => name === 'Kafka')!;
  const { name } = await openQueue(driver, broker(), { login: free });
  const login = returning;
  const before = await countOf('slowed');
  const [first, second] = [
    await connect(driver, broker(), { login }),
    await connect(driver, broker(), { login }),
  ];
  const restart = stopClock();
  await first.send(name, 'x'.repeat(10_500), 'red');
  await second.send(name, 'next', 'red');
  restart();
  // Each connection is muted after its batch, and the second also waits before it.
  expect(await countOf('slowed')).toBe(before + 3);
});
