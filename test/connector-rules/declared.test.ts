import { FREE_PORTS, MAIN, nodeFlags, startBroker } from './support/brokers.ts';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderWith, spawnDev } from '../support/broker/dev.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { isException } from './drivers/driver.ts';
import { DRIVERS } from './drivers/index.ts';
import { connect, depthOf, EACH_DRIVER, takeAll } from './support/clients.ts';

const NAME = 'declared';

describe('Declared', () => {
  it.each(EACH_DRIVER)(
    '%s has the resources of the file at every start and after a reset',
    async (_, driver) => {
      const folder = folderWith({ 'polymq.json': JSON.stringify(driver.declare(NAME)) });
      const variables = {
        POLYMQ_CONFIG: join(folder, 'polymq.json'),
        STORE_ENGINE: 'disk',
        STORE_PATH: join(folder, 'store'),
        TEST_API_ENABLE: 'true',
      };
      const first = await startBroker(variables);
      expect(depthOf(first, driver.channelOf(NAME))).toBe(0);
      await (await connect(driver, first)).send(NAME, 'kept', 'red');
      await first.stop(0);

      const second = await startBroker(variables);
      const reader = await connect(driver, second);
      expect(await takeAll(reader, NAME, 1)).toEqual(['kept red']);
      // A reset would keep even an undeclared log for a connected reader.
      await reader.close();
      await new AdminApi(second).call('POST', 'test/reset', {});
      expect(await new AdminApi(second).names(`kind=${driver.kind}`)).toEqual([
        driver.nameOf?.(NAME) ?? NAME,
      ]);
    },
  );

  it("polymq dev prints every connector's endpoint and variable", async () => {
    const dev = await spawnDev(FREE_PORTS, [process.execPath, ...nodeFlags(), MAIN, 'dev']);
    const [endpoints, variables = ''] = dev
      .output()
      .split(/^Polymq \d/m)[1]!
      .split('Point your clients at it:');
    for (const { name, listener, addressVariable } of DRIVERS) {
      const address = `127\\.0\\.0\\.1:${dev.port(listener)}\\b`;
      expect.soft(endpoints, name).toMatch(new RegExp(address));
      if (isException(addressVariable)) expect.soft(variables, name).not.toMatch(new RegExp(address));
      else expect.soft(variables, name).toMatch(new RegExp(`${addressVariable} ?=.*${address}`));
    }
  });
});
