import { expect, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Client, Driver, Received, Target } from '../drivers/driver.ts';
import { DRIVERS } from '../drivers/index.ts';

export interface Reachable {
  address(listener: string): { readonly port: number };
}

/** For `describe.each` and `it.each`, whose titles show the first item. */
export const EACH_DRIVER = DRIVERS.map((driver) => [driver.name, driver] as const);
export const EACH_QUEUE_DRIVER = EACH_DRIVER.filter(([, { isLog }]) => isLog !== true);
export const EACH_LOG_DRIVER = EACH_DRIVER.filter(([, { isLog }]) => isLog === true);

/**
 * A driver's partners in a test of pairs, beginning at the opposite side of the list. A sample of the first few therefore
 * has every driver on both sides of a pair with another connector.
 */
export function partnersOf(driver: Driver, among: typeof EACH_DRIVER): typeof EACH_DRIVER {
  const first = (among.findIndex(([, one]) => one === driver) + Math.floor(among.length / 2)) % among.length;
  return [...among.slice(first), ...among.slice(0, first)];
}

/** A client for the length of the test. */
export async function connect(
  driver: Driver,
  broker: Reachable,
  options: Omit<Target, 'port'> = {},
): Promise<Client> {
  const listener =
    options.authority === undefined ? driver.listener : (driver.tlsListener ?? driver.listener);
  const client = await driver.connect({ port: broker.address(listener).port, ...options });
  onTestFinished(async () => {
    await client.close();
  });
  return client;
}

let names = 0;

/** A name that every protocol accepts, and that is no part of another one. */
export function newName(): string {
  return `case-${++names}-x`;
}

/** Connects and creates a queue or log. */
export async function openQueue(driver: Driver, broker: Reachable, options?: Omit<Target, 'port'>) {
  const [client, name] = [await connect(driver, broker, options), newName()];
  await client.create(name);
  const channel = driver.channelOf(name);
  return { client, name, channel, entry: driver.entryOf?.(name) ?? channel };
}

/** Waits for the next message. */
export async function take(client: Client, name: string): Promise<Received> {
  let received: Received | undefined;
  await expect
    .poll(async () => (received = await client.receive(name))?.body, { interval: 10 })
    .toBeDefined();
  return received!;
}

/** Receives and acknowledges `count` messages, checks that no more are ready, and returns them as sorted `body colour`. */
export async function takeAll(client: Client, name: string, count: number): Promise<string[]> {
  const taken: string[] = [];
  while (taken.length < count) {
    const received = await take(client, name);
    await received.ack();
    taken.push(`${received.body} ${received.attributes['colour']}`);
  }
  expect(await client.receive(name)).toBeUndefined();
  return taken.sort();
}

/** The messages of a queue in any state, or those of a log. Undefined if there is no such channel. */
export function depthOf({ broker }: RunningBroker, channel: string): number | undefined {
  const stats = broker.queueStats(channelName(channel));
  if (stats === undefined) return broker.logStats(channelName(channel))?.events;
  return stats.ready + stats.delayed + stats.inFlight;
}
