import { polymq, spawnWithExample, useBroker } from './support/brokers.ts';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { DRIVERS } from './drivers/index.ts';
import { connect, takeAll } from './support/clients.ts';

/* The loss of a node needs NATS, and is in test/system/cluster/conformance.test.ts. */

const folder = temporaryFolder();
const pathOf = (name: string): string => join(folder.path, name);
const nameOf = (index: number): string => `kept-${index}`;

beforeAll(async () => {
  const broker = await spawnWithExample({ folder: pathOf('killed') });
  const clients = await Promise.all(DRIVERS.map(async (one) => one.connect(broker.address(one.listener))));
  try {
    for (const [i, client] of clients.entries()) {
      await client.create(nameOf(i));
      await client.send(nameOf(i), 'held', 'red');
      expect(await client.receive(nameOf(i))).toMatchObject({ body: 'held' });
      await client.send(nameOf(i), 'ready', 'green');
    }
    await polymq({ POLYMQ_API: `http://127.0.0.1:${broker.port('api')}` }, 'backup', pathOf('backup'));
    await Promise.all(clients.map((client, i) => client.send(nameOf(i), 'last', 'blue')));
  } finally {
    await broker.kill('SIGKILL');
    await Promise.all(clients.map(async (client) => client.close()));
  }
  cpSync(pathOf('killed'), pathOf('copy'), { recursive: true, filter: (path) => !path.endsWith('.socket') });
  await polymq({ STORE_PATH: pathOf('copy') }, 'store', 'export', pathOf('export'));
  await polymq({ STORE_PATH: pathOf('imported') }, 'store', 'import', pathOf('export'));
  // A restore opens no port, so half of a broker's login settings do not stop it.
  await polymq(
    { STORE_PATH: pathOf('restored'), AUTHENTICATION_OIDC_ISSUER: 'https://idp.test' },
    'store',
    'import',
    pathOf('backup'),
  );
});
afterAll(() => folder.remove());

describe.each([
  ['SIGKILL', 'killed', ['held red', 'last blue', 'ready green']],
  ['a backup and a restore', 'restored', ['held red', 'ready green']],
  ['an export and an import', 'imported', ['held red', 'last blue', 'ready green']],
])('Durable: after %s', (_, store, expected) => {
  const broker = useBroker({ STORE_ENGINE: 'disk', STORE_PATH: pathOf(store), TEST_API_ENABLE: 'true' });
  // A lease may outlive the broker.
  beforeAll(() => new AdminApi(broker()).call('POST', 'test/clock', { advanceMs: 3_600_000 }));

  it.each(DRIVERS.map((driver, i) => [driver.name, driver, nameOf(i)] as const))(
    '%s has its resources and every confirmed message',
    async (__, driver, name) => {
      const client = await connect(driver, broker());
      expect(await takeAll(client, name, expected.length)).toEqual(expected);
      await client.send(name, 'new', 'red');
      expect(await takeAll(client, name, 1)).toEqual(['new red']);
    },
  );
});
