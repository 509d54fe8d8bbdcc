import { DESCRIPTORS, useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { DRIVERS } from './drivers/index.ts';
import { depthOf, EACH_DRIVER, openQueue, take, takeAll } from './support/clients.ts';

describe('the drivers', () => {
  const broker = useBroker();

  it('cover every connector in the list', () => {
    const covered = new Set(DRIVERS.map(({ connector }) => connector));
    expect([...covered].sort(), 'Add a driver to test/connector-rules/drivers/index.ts').toEqual(
      DESCRIPTORS.map(({ name }) => name).sort(),
    );
  });

  it.each(EACH_DRIVER)('%s creates, sends, receives, releases and acknowledges', async (_, driver) => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await (await take(client, name)).release();
    expect(await takeAll(client, name, 1)).toEqual(['hello red']);
    await expect.poll(() => depthOf(broker(), channel)).toBe(driver.isLog ? 1 : 0);
  });
});
