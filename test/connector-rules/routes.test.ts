import { useBroker } from './support/brokers.ts';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { USED_KIND } from '../../src/connectors/kit/hosting/protocol-use.ts';
import { AdminApi, pathOf } from '../support/protocol-helpers/admin-api.ts';
import { scaled } from '../support/harness/switches.ts';
import type { Client, Driver } from './drivers/driver.ts';
import { DRIVERS } from './drivers/index.ts';
import { EACH_DRIVER, partnersOf, take } from './support/clients.ts';

const BODY = '{"text":"grüße✓"}';

const broker = useBroker({ TRACE_ENABLE: 'true' });
const clients = new Map<Driver, Client>();

const clientOf = (driver: Driver): Client => clients.get(driver)!;
const nameOf = (side: 'from' | 'to', driver: Driver): string => `${side}-${DRIVERS.indexOf(driver)}-x`;
const entryOf = (driver: Driver, name: string): string => (driver.entryOf ?? driver.channelOf)(name);

beforeAll(async () => {
  for (const driver of DRIVERS) {
    const client = await driver.connect(broker().address(driver.listener));
    clients.set(driver, client);
    for (const side of ['from', 'to'] as const) await client.create(nameOf(side, driver));
  }
});
afterAll(() => Promise.all(Array.from(clients.values(), async (client) => client.close())));

/** Everything in the store that has a route's name. */
async function leftovers(api: AdminApi): Promise<readonly string[]> {
  const { broker: core } = broker();
  const entries = [...core.records()]
    .filter(({ kind }) => kind !== USED_KIND)
    .map((one) => JSON.stringify(one));
  const names = [...entries, ...core.queues(''), ...core.logs(''), ...(await api.names('max=1000'))];
  return names.filter((name) => /polymq.route|routes\./.test(name));
}

describe.each(EACH_DRIVER)('Routes: from %s', (_, source) => {
  const targets = partnersOf(source, EACH_DRIVER).slice(0, scaled(EACH_DRIVER.length));

  it.each(targets)('to %s, with the body, the attributes and one trace', async (__, target) => {
    const api = new AdminApi(broker());
    const [from, to] = [entryOf(source, nameOf('from', source)), entryOf(target, nameOf('to', target))];
    const { id } = await api.create('route', { from, to });
    try {
      const colour = `red-${DRIVERS.indexOf(source)}`;
      await clientOf(source).send(nameOf('from', source), BODY, colour);
      const received = await take(clientOf(target), nameOf('to', target));
      await received.ack();
      // An event bus passes on the whole event, with the body as its detail.
      expect(received.body).toContain(BODY);
      expect(received.attributes['colour']).toBe(colour);

      const moved = async () => {
        const { events } = await api.call<{ events: Event[] }>(
          'GET',
          `trace?channel=${encodeURIComponent(to)}&max=60`,
        );
        return events.findLast(({ event, reason }) => event === 'moved' && reason === `by route ${id}`);
      };
      await expect.poll(moved, { interval: 5 }).toBeDefined();
      const path = `trace?messageId=${encodeURIComponent((await moved())!.messageId)}`;
      const { events } = await api.call<{ events: Event[] }>('GET', path);
      const seen = events.map(({ event, resource }) => `${event} ${resource}`);
      expect(seen).toContain(`published ${from}`);
      expect(seen).toContain(`published ${to}`);
      expect(seen).toContain(`delivered ${target.channelOf(nameOf('to', target))}`);
    } finally {
      await api.call('DELETE', pathOf('route', id));
    }
    expect(await leftovers(api)).toEqual([]);
  });
});

interface Event {
  readonly event: string;
  readonly resource: string;
  readonly messageId: string;
  readonly reason?: string;
}
