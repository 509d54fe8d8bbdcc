// Malformed and half-finished openings against every listener of a real broker process.
import { describe, expect, it, onTestFinished } from 'vitest';
import { DRIVERS } from '../connector-rules/drivers/index.ts';
import { openQueue, takeAll } from '../connector-rules/support/clients.ts';
import { authentication, loginOf } from '../connector-rules/support/logins.ts';
import { folderWith } from '../support/broker/dev.ts';
import { AUTHORITY, everyListener, listenerNames } from '../support/broker/every-listener.ts';
import { spawnBroker, UNOPTIMIZED } from '../support/broker/process.ts';
import { scaledTimeout } from '../support/harness/switches.ts';
import { sendOpenings, socketCount } from './openings.ts';

const owner = await loginOf('owner');
const drivers = DRIVERS.filter(({ connector }) => connector !== 'lines');

describe.skipIf(process.platform !== 'linux')('a broker that gets bad openings on every listener', () => {
  it.each([
    { isTls: false, hasLogins: false },
    { isTls: false, hasLogins: true },
    { isTls: true, hasLogins: false },
    { isTls: true, hasLogins: true },
  ])(
    'frees their connections and goes on serving (TLS: $isTls, logins: $hasLogins)',
    { timeout: scaledTimeout(240_000) },
    async ({ isTls, hasLogins }) => {
      const broker = await spawnBroker({
        folder: folderWith({}),
        nodeFlags: UNOPTIMIZED,
        environment: {
          STORE_ENGINE: 'memory',
          ...Object.fromEntries(drivers.flatMap(({ settings = {} }) => Object.entries(settings))),
          ...(await everyListener(isTls)),
          ...(hasLogins ? authentication([owner]) : {}),
        },
      });
      onTestFinished(() => broker.kill());
      expect([...broker.addresses.keys()].sort()).toEqual(listenerNames(isTls).toSorted());
      const idleSockets = socketCount(broker.pid);
      const errors = () => broker.lines.filter(({ level }) => level === 'error');

      for (const [row, [name, { port }]] of [...broker.addresses].entries()) {
        const held = await sendOpenings(port, isTls, row + Number(hasLogins)).finally(() =>
          expect(errors(), name).toEqual([]),
        );
        for (const connection of held) connection.reset();
        await expect.poll(() => socketCount(broker.pid), { message: name }).toBe(idleSockets);
      }

      const reachable = { address: (listener: string) => ({ port: broker.port(listener) }) };
      const target = { authority: isTls ? AUTHORITY : undefined, login: hasLogins ? owner : undefined };
      for (const driver of drivers) {
        const { client, name } = await openQueue(driver, reachable, target);
        await client.send(name, 'hello', 'red');
        expect(await takeAll(client, name, 1), driver.name).toEqual(['hello red']);
      }
      expect(errors()).toEqual([]);
    },
  );
});
