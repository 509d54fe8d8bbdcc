import { useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { scaled } from '../support/harness/switches.ts';
import { isException, type Driver, type Received } from './drivers/driver.ts';
import {
  connect,
  depthOf,
  EACH_QUEUE_DRIVER,
  newName,
  openQueue,
  partnersOf,
  take,
} from './support/clients.ts';

const BODY = '{"text":"grüße✓"}';

const broker = useBroker();

function expectFrom({ tagOf = (colour) => ['colour', colour] }: Driver, received: Received): void {
  expect(received.body).toBe(BODY);
  if (isException(tagOf)) {
    // A protocol without metadata shows the headers as attributes.
    expect(received.attributes['colour']).toBe(received.metadata === undefined ? 'red' : undefined);
    if (received.metadata !== undefined) expect(received.metadata).toContain('"colour":"red"');
  } else {
    const [name, value] = tagOf('red');
    expect(received.attributes).toMatchObject({ [name]: value });
  }
}

describe.each(EACH_QUEUE_DRIVER)('Shared: a queue of %s', (_, driver) => {
  const others = partnersOf(driver, EACH_QUEUE_DRIVER)
    .slice(0, scaled(EACH_QUEUE_DRIVER.length))
    .filter(([, other]) => other.connector !== driver.connector);

  it.each(others)('is read and written by %s through an alias', async (__, other) => {
    const { client, name, channel } = await openQueue(driver, broker());
    const [guest, alias] = [await connect(other, broker()), newName()];
    await new AdminApi(broker()).call('POST', 'aliases', { alias: other.channelOf(alias), channel });
    if (other.aliased !== undefined) {
      await expect(guest.create(alias)).rejects.toThrow(/must be the real queue/);
      return;
    }
    await guest.create(alias);

    await client.send(name, BODY, 'red');
    const read = await take(guest, alias);
    expectFrom(driver, read);
    await read.ack();

    await guest.send(alias, BODY, 'red');
    const written = await take(client, name);
    expectFrom(other, written);
    await written.ack();
    await expect.poll(() => depthOf(broker(), channel)).toBe(0);

    // A protocol may refuse this, but it must not delete a queue that it has not created.
    await guest.remove(alias).catch(() => undefined);
    expect(depthOf(broker(), channel)).toBe(0);
  });
});
