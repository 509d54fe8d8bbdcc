import { expect, it } from 'vitest';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { record, registryAt, WITH_REGISTRY } from './registry-client.ts';

const server = useServer({ connectors: ['kafka'], config: WITH_REGISTRY });
const choosy = useServer({
  connectors: ['kafka'],
  config: { ...WITH_REGISTRY, strict: { enable: true } },
});
const { ok, refusal, register } = registryAt(() => urlOf(server(), 'schema-registry'));
const strict = registryAt(() => urlOf(choosy(), 'schema-registry'));

it('finds an Avro version whose references are written out, or whose properties are in another order', async () => {
  const address = JSON.parse(record('shop.Address', { town: 'string' }));
  await register('address', JSON.stringify({ ...address, a: 1, b: 2, aliases: ['shop.X', 'Y'] }));
  const references = [{ name: 'shop.Address', subject: 'address', version: 1 }];
  const first = await register('whole', record('shop.Order', { to: 'Address' }), { references });
  const schema = record('shop.Order', { to: { type: { ...address, aliases: ['Y', 'X'], b: 2, a: 1 } } });
  expect(await ok('POST /subjects/whole', { schema })).toEqual(first);
  expect(await register('whole', schema)).toEqual(first);
  expect(await refusal('POST /subjects/whole', { schema: schema.replace('"b":2', '"b":3') })).toMatch(
    /^40403/,
  );
  expect(await register('whole', schema, { metadata: { sensitive: ['to'] } })).toMatchObject({ version: 2 });
});

it('compares an imported message that moves to another package by its fields', async () => {
  const using = async (name: string, type: string) => {
    const schemaType = 'PROTOBUF';
    await register(name, `package ${name}; message Price { optional ${type} cents = 1; }`, { schemaType });
    return {
      schemaType,
      schema: `import "${name}"; message M { optional ${name}.Price p = 1; }`,
      references: [{ name, subject: name, version: 1 }],
    };
  };
  await ok('POST /subjects/moved/versions', await using('one', 'int32'));
  await ok('POST /subjects/moved/versions', await using('two', 'int64'));
  expect(await refusal('POST /subjects/moved/versions', await using('three', 'string'))).toContain(
    'three.Price.cents',
  );
});

it.each([
  ['kafka-avro-default', record('A', { note: { type: 'string', default: null } }), "'A.note'"],
  ['kafka-avro-namespace', record('shop-db.A', {}), "'shop-db'"],
])('enforces %s only in strict mode, and only for a new schema', async (point, schema, named) => {
  await register(point, schema);
  for (const path of ['', '/compatibility'])
    expect(await strict.refusal(`POST ${path}/subjects/${point}/versions`, { schema })).toMatch(
      new RegExp(`^42201.*${named}.*${point}`),
    );
  await strict.ok(`PUT /config/${point}`, { validateNewSchemas: false });
  const first = await strict.register(point, schema);
  expect(await strict.ok(`DELETE /config/${point}`)).toMatchObject({ validateNewSchemas: false });
  expect(await strict.register(point, schema)).toEqual(first);
});

it("accepts the defaults that Avro's Java library accepts", async () => {
  const fields = { a: { type: ['string', 'null'], default: null }, b: { type: 'double', default: 'NaN' } };
  expect(await strict.register('defaults', record('A', fields))).toMatchObject({ version: 1 });
});

it('accepts other invalid Avro names only in an import', async () => {
  const schema = record('A', { 'first-name': 'string' });
  expect(await refusal('POST /subjects/names/versions', { schema })).toMatch(/^42201.*first-name/);
  await ok('PUT /mode/names', { mode: 'IMPORT' });
  await register('names', schema, { id: 900 });
  expect(await ok('POST /subjects/names', { schema })).toMatchObject({ id: 900 });
});
