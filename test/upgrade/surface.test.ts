import { expect, it, onTestFinished } from 'vitest';
import { startServer } from '../support/server.js';
import { readGolden } from './archive.js';
import { missingFrom, surface, type Load } from './surface.js';

/** The default is now `auto`: like `*`, except that a public page cannot call a loopback address. */
const CHANGED_ON_PURPOSE = ['setting rest.corsAllowOrigins = "*"'];

it('keeps every export, setting, default, command, flag, route, JSON field and metric of version 0.1.0', async () => {
  const amqp = { managementEnable: true, managementPort: 0 };
  const broker = await startServer({ alone: true, config: { connectors: { amqp } } });
  onTestFinished(() => broker.stop());
  const load: Load = (path) =>
    import(/* @vite-ignore */ new URL(`../../src/${path}.ts`, import.meta.url).href);
  const now = await surface(load, (listener) => broker.address(listener).port);
  expect(missingFrom(now, readGolden('surface'))).toEqual(CHANGED_ON_PURPOSE);
});
