import { beforeAll, expect, it } from 'vitest';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { record, registryAt, WITH_REGISTRY } from './registry-client.ts';

const RIGHTS = {
  root: { admin: true },
  reader: { read: ['kafka.orders'] },
  writer: { write: ['kafka.orders'] },
  owner: { manage: ['kafka.orders'], write: ['kafka.orders'] },
  other: { read: ['kafka.mine'], write: ['kafka.mine'] },
};
const users = Object.entries(RIGHTS).map(([name, rights]) => ({
  name,
  password: 'a-long-secret',
  ...rights,
}));
const server = useServer({
  connectors: ['kafka'],
  config: { ...WITH_REGISTRY, authentication: { enable: true, users } },
});
const as = (name: string) => registryAt(() => urlOf(server(), 'schema-registry'), `${name}:a-long-secret`);
const order = {
  schema: record('Order', { to: 'Address' }),
  references: [{ name: 'Address', subject: 'address', version: 1 }],
};

beforeAll(async () => {
  await as('root').register('address', record('Address', {}));
  await as('root').register('address', record('Address', { zip: { type: 'int', default: 0 } }));
  await as('root').register('orders-value', order.schema, order);
});

const ALL = 'root reader writer owner';
it.each<[string, string, object?]>([
  ['GET /subjects/orders-value/versions', ALL],
  ['GET /subjects/orders-value/versions/latest', ALL],
  ['GET /subjects/orders-value/versions/1/schema', ALL],
  ['GET /subjects/orders-value/versions/1/referencedby', ALL],
  ['GET /subjects/orders-value/metadata', ALL],
  ['POST /subjects/orders-value', ALL, order],
  ['POST /compatibility/subjects/orders-value/versions/1', ALL, order],
  ['GET /config/orders-value', ALL],
  ['GET /mode/orders-value', ALL],
  ['GET /schemas/ids/3', ALL],
  ['GET /schemas/ids/3/versions', ALL],
  ['GET /schemas/ids/1', ALL],
  ['GET /subjects/address/versions/1', ALL],
  ['GET /subjects/address/versions/2', 'root'],
  ['GET /schemas/ids/2/schema', 'root'],
  [
    'POST /subjects/mine-value/versions',
    'root',
    { schema: '"Address"', references: [{ ...order.references[0], version: 2 }] },
  ],
  ['POST /subjects/orders-value/versions', 'root writer owner', order],
  ['POST /subjects/orders-key/versions', 'root', { schema: '"int"', id: 99 }],
  ['PUT /config/orders-key', 'root owner', { compatibility: 'FULL' }],
  ['DELETE /config/orders-key', 'root owner'],
  ['PUT /mode/orders-key', 'root owner', { mode: 'READWRITE' }],
  ['DELETE /mode/orders-key', 'root owner'],
  ['DELETE /subjects/orders-key', 'root owner'],
  ['DELETE /subjects/orders-key/versions/1', 'root owner'],
  ['GET /contexts/.team/subjects/orders-value/versions', ALL],
  ['PUT /config/:.team:orders-key', 'root owner', { compatibility: 'FULL' }],
  ['PUT /config/:.team:', 'root', { compatibility: 'FULL' }],
  ['PUT /contexts/.team/mode', 'root', { mode: 'READWRITE' }],
  ['PUT /config', 'root', { compatibility: 'BACKWARD' }],
  ['PUT /mode', 'root', { mode: 'READWRITE' }],
  ['GET /config', `${ALL} other`],
])('allows %s only to %s', async (route, expected, ...[body]) => {
  const allowed: string[] = [];
  for (const name of Object.keys(RIGHTS).reverse())
    if ((await as(name).call(route, body)).status !== 403) allowed.unshift(name);
  expect(allowed.join(' ')).toBe(expected);
});

it('lists only the subjects that a user sees', async () => {
  expect(await as('reader').ok('GET /subjects')).toEqual(['orders-value']);
  expect(await as('reader').ok('GET /schemas')).toMatchObject([{ subject: 'orders-value' }]);
  expect(await as('reader').ok('GET /schemas/ids/1/subjects')).toEqual([]);
  expect(await as('nobody').refusal('GET /subjects')).toMatch(/^401 /);
});
