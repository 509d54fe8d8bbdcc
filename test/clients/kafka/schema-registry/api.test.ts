import { describe, expect, it, onTestFinished } from 'vitest';
import { metricsOf, startServer, urlOf, useServer } from '../../../support/broker/server.ts';
import { record, registryAt, WITH_REGISTRY } from './registry-client.ts';

const server = useServer({ connectors: ['kafka'], config: WITH_REGISTRY });
const { ok, refusal, register, call } = registryAt(() => urlOf(server(), 'schema-registry'));
const optional = { type: 'int', default: 0 };

describe('subjects and versions', () => {
  it('gives one schema one id, in every subject and spelling', async () => {
    const schema = record('Order', { id: 'string' });
    const first = await register('a/b-value', schema);
    const spaced = JSON.stringify(JSON.parse(schema), null, 2);
    expect(await register('a/b-value', spaced, { schemaType: null, references: null, unknown: 1 })).toEqual(
      first,
    );
    expect(await register('a2', spaced)).toMatchObject({ id: first.id, version: 1 });
    expect(await ok(`GET /schemas/ids/${first.id}`)).toEqual({
      guid: first.guid,
      schemaType: 'AVRO',
      schema,
    });
    expect(await ok(`GET /schemas/guids/${first.guid}`)).toMatchObject({ schema });
    expect(await ok(`GET /schemas/ids/${first.id}/subjects`)).toEqual(['a/b-value', 'a2']);
    expect(await ok(`GET /schemas/ids/${first.id}/versions?offset=1`)).toEqual([
      { subject: 'a2', version: 1 },
    ]);
    expect(await ok('POST /subjects/a2', { schema })).toMatchObject({ id: first.id, subject: 'a2' });
    expect(await ok('GET /contexts/:.:/subjects/:.:a2/versions/-1/schema')).toEqual(JSON.parse(schema));
    await register('a2', record('Order', { id: 'string', n: optional }));
    expect(await ok('GET /schemas?subjectPrefix=a&latestOnly=True')).toMatchObject([
      { version: 1 },
      { subject: 'a2', version: 2 },
    ]);
  });

  it('gives simultaneous registrations different ids and versions', async () => {
    const all = await Promise.all(
      Array.from({ length: 30 }, (_, n) => register('race', record('Race', { [`f${n % 15}`]: optional }))),
    );
    expect(new Set(all.map(({ id, version }) => `${id} ${version}`)).size).toBe(15);
    expect(new Set(all.map(({ id }) => id)).size).toBe(15);
    expect(await ok('GET /subjects/race/versions')).toEqual(Array.from({ length: 15 }, (_, n) => n + 1));
  });

  it('normalizes when the request or the configuration says so', async () => {
    const [one, other] = ['{"type":"string","maxLength":3}', '{"maxLength":3,"type":"string"}'].map(
      (schema) => ({ schema, schemaType: 'JSON' }),
    );
    const { id } = await ok('POST /subjects/normal/versions?normalize=true', one);
    expect(await refusal('POST /subjects/normal', one)).toBe('40403 Schema not found');
    await ok('PUT /config/normal', { normalize: true });
    for (const body of [one, other]) expect(await ok('POST /subjects/normal', body)).toMatchObject({ id });
  });

  it('keeps metadata, and finds a version by it', async () => {
    const schema = record('Meta', {});
    const first = await register('meta', schema, { metadata: { properties: { major: '1' }, tags: null } });
    const second = await register('meta', schema, { metadata: { properties: { major: '2' } } });
    expect(second.id).not.toBe(first.id);
    expect(await ok('GET /subjects/meta/metadata?key=major&value=1')).toEqual(first);
    expect(await register('meta', schema)).toEqual(second);
  });

  it('finds a Protobuf schema by its text and by its descriptor', async () => {
    const text = 'syntax = "proto3";\npackage p;\n// Kept.\nmessage M { N n = 1; }\nmessage N {}';
    const { id } = await register('proto', text, { schemaType: 'PROTOBUF' });
    const { schema } = await ok<{ schema: string }>(`GET /schemas/ids/${id}?format=serialized`);
    expect(await register('proto', schema, { schemaType: 'PROTOBUF' })).toMatchObject({
      id,
      version: 1,
      schema: text,
    });
    expect(await ok(`GET /schemas/ids/${id}/schema`)).toBe(text);
  });
});

describe('deletion', () => {
  it('hides a version first, and removes it only then', async () => {
    const schema = record('Gone', { a: 'int' });
    const { id } = await register('gone', schema);
    await ok('PUT /config/gone', { compatibility: 'full' });
    expect(await refusal('DELETE /subjects/gone?permanent=true')).toMatch(/^40405/);
    expect(await refusal('DELETE /subjects/gone/versions/1?permanent=true')).toMatch(/^40407/);
    expect(await ok('DELETE /subjects/gone/versions/latest')).toBe(1);
    expect(await refusal('DELETE /subjects/gone/versions/1')).toMatch(/^40406/);
    expect(await refusal('DELETE /subjects/gone')).toMatch(/^40404/);
    expect(await refusal('GET /subjects/gone/versions/1')).toMatch(/^40401/);
    expect(await ok('GET /subjects?subjectPrefix=gone')).toEqual([]);
    expect(await ok('GET /subjects?subjectPrefix=gone&deletedOnly=true')).toEqual(['gone']);
    expect(await ok(`GET /schemas/ids/${id}`)).toMatchObject({ schema });

    expect(await register('gone', schema)).toMatchObject({ id, version: 2 });
    expect(await ok('GET /subjects/gone/versions?deleted=true')).toEqual([2]);
    expect(await ok('DELETE /subjects/gone')).toEqual([2]);
    expect(await ok('DELETE /subjects/gone?permanent=true')).toEqual([2]);
    expect(await refusal(`GET /schemas/ids/${id}`)).toBe(`40403 Schema ${id} not found`);
    expect(await refusal('GET /config/gone')).toMatch(/^40408/);
    expect(await register('gone', '"bytes"')).toMatchObject({ id: id + 1, version: 1 });
  });

  it('keeps a version that a schema refers to', async () => {
    await register('address', record('Address', { city: 'string' }));
    const references = [{ name: 'Address', subject: 'address', version: 1 }];
    const { id } = await register('user', record('User', { home: 'Address' }), {
      references: [{ ...references[0], version: -1 }],
    });
    expect(await ok(`GET /schemas/ids/${id}`)).toMatchObject({ references });
    expect(await ok(`GET /schemas/ids/${id}/schema?format=resolved`)).toMatchObject({
      fields: [{ type: { name: 'Address' } }],
    });
    expect(await ok('GET /subjects/address/versions/1/referencedby')).toEqual([id]);
    expect(await refusal('DELETE /subjects/address')).toMatch(/^42206/);
    await ok('DELETE /subjects/user');
    await ok('DELETE /subjects/address');
    expect(await refusal('DELETE /subjects/address?permanent=true')).toMatch(/^42206/);
    expect(await refusal('POST /subjects/user2/versions', { schema: '"Address"', references })).toMatch(
      /^42201.*is deleted/,
    );
    for (const subject of ['user', 'address']) await ok(`DELETE /subjects/${subject}?permanent=true`);
  });
});

describe('compatibility levels', () => {
  // Each version can read its neighbours, but the first and the last have different types for `a`.
  const [first, second, third] = [
    record('R', { a: optional }),
    record('R', {}),
    record('R', { a: { type: 'string', default: '' } }),
  ];
  const withRequired = record('R', { b: 'int' });

  it.each([
    ['NONE', true, true],
    ['BACKWARD', true, false],
    ['FORWARD', true, true],
    ['FULL', true, false],
    ['BACKWARD_TRANSITIVE', false, false],
    ['FORWARD_TRANSITIVE', false, true],
    ['FULL_TRANSITIVE', false, false],
  ])('%s', async (level, acceptsThird, acceptsRequired) => {
    expect(await ok(`PUT /config/${level}`, { compatibility: level })).toEqual({ compatibility: level });
    for (const schema of [first, second]) await register(level, schema);
    const check = (schema: string) => ok(`POST /compatibility/subjects/${level}/versions`, { schema });
    expect([await check(third), await check(withRequired)]).toEqual([
      { is_compatible: acceptsThird },
      { is_compatible: acceptsRequired },
    ]);
    expect((await call(`POST /subjects/${level}/versions`, { schema: third })).status).toBe(
      acceptsThird ? 200 : 409,
    );
  });

  it('says which field breaks which rule', async () => {
    await register('why', second);
    const reason =
      "READER_FIELD_MISSING_DEFAULT_VALUE at R.b: the field 'b' is missing in version 1 and has no default value in the new schema";
    expect(await refusal('POST /subjects/why/versions', { schema: withRequired })).toContain(reason);
    expect(
      await ok('POST /compatibility/subjects/why/versions/1?verbose=true', { schema: withRequired }),
    ).toEqual({
      is_compatible: false,
      messages: [expect.stringContaining(reason)],
    });
    expect(await refusal('POST /subjects/why/versions', { schema: '{}', schemaType: 'JSON' })).toMatch(
      /^409.*type is JSON/,
    );
    expect(await ok('POST /compatibility/subjects/unknown/versions/latest', { schema: first })).toEqual({
      is_compatible: true,
    });
    expect(await metricsOf(server())).toMatch(/^polymq_kafka_schema_registry_versions [1-9]/m);
  });
});

describe('modes', () => {
  it('imports ids and versions, but never gives an id another meaning', async () => {
    await register('import', '"int"');
    expect(await refusal('POST /subjects/import/versions', { schema: '"long"', id: 500 })).toMatch(/^42205/);
    expect(await refusal('PUT /mode/import', { mode: 'IMPORT' })).toMatch(/^42205/);
    await ok('PUT /mode/import?force=true', { mode: 'IMPORT' });
    expect(await register('import', '"boolean"', { id: 500, version: 7 })).toMatchObject({
      id: 500,
      version: 7,
    });
    expect(await refusal('POST /subjects/import/versions', { schema: '"float"', id: 500 })).toMatch(/^42205/);
    expect(
      await refusal('POST /subjects/import/versions', { schema: '"float"', id: 499, version: 7 }),
    ).toMatch(/^42207/);
    expect(await register('after-import', '"double"')).toMatchObject({ id: 501 });
    for (const query of ['', '?permanent=true']) await ok(`DELETE /subjects/import/versions/7${query}`);
    expect(await refusal('POST /subjects/import/versions', { schema: '"float"', id: 500 })).toMatch(/^42205/);
    expect(await register('import', '"boolean"', { id: 500, version: 7 })).toMatchObject({ id: 500 });
  });

  it('refuses changes in read-only mode, and still answers a serializer', async () => {
    const registered = await register('frozen', '"int"');
    await ok('PUT /mode/frozen', { mode: 'READWRITE' });
    await ok('PUT /mode', { mode: 'READONLY_OVERRIDE' });
    onTestFinished(async () => {
      await ok('DELETE /mode');
    });
    expect(await register('frozen', '"int"')).toEqual(registered);
    for (const route of ['POST /subjects/frozen/versions', 'DELETE /subjects/frozen', 'PUT /config/frozen'])
      expect(await refusal(route, { schema: '"long"', compatibility: 'NONE' })).toMatch(/^42205.*read-only/);
    await ok('PUT /mode', { mode: 'READONLY' });
    await register('frozen', '"long"');
  });
});

describe('refusals', () => {
  it.each<[string, RegExp, object?]>([
    ['GET /subjects/none/versions', /^40401 Subject 'none' not found/],
    ['GET /subjects/none/versions/0', /^42202/],
    ['GET /subjects/a%00/versions', /^42208/],
    ['GET /subjects/%E0/versions', /^400 /],
    ['GET /subjects/:.team:/versions', /^42208/],
    ['GET /contexts/a:b/subjects', /^42208/],
    ['GET /mode/none', /^40409/],
    ['GET /nothing', /^404 /],
    ['PUT /subjects', /^405 /],
    ['POST /exporters', /^42205.*does not support/],
    ['PUT /config', /^42203/, { compatibility: 'SOME' }],
    ['PUT /config', /^42205.*compatibilityGroup/, { compatibilityGroup: 'major' }],
    ['PUT /mode', /^42204/, {}],
    ['POST /subjects/x/versions', /^42201.*"schema"/, {}],
    ['POST /subjects/x/versions', /^42201.*"schemaType"/, { schema: '', schemaType: 'XML' }],
    [
      'POST /subjects/x/versions',
      /^42201.*does not exist/,
      { schema: '"A"', references: [{ name: 'A', subject: 'none', version: 1 }] },
    ],
    [
      'POST /subjects/x/versions',
      /^42205.*rules/,
      { schema: '"int"', ruleSet: { domainRules: [{ name: 'r' }] } },
    ],
    ['POST /subjects/x/versions', /^42209/, { schema: ' '.repeat(2 ** 20 + 1) }],
    ['POST /subjects/y/versions', /^42209/, { schema: ' '.repeat(2 ** 21) }],
    [
      'POST /subjects/z/versions',
      /^42209/,
      { schema: '"int"', metadata: { properties: { a: 'x'.repeat(2 ** 20) } } },
    ],
  ])('%s answers %s', async (route, expected, ...[body]) => {
    expect(await refusal(route, body)).toMatch(expected);
  });

  it('limits the number of schemas, and has room again after a deletion', async () => {
    const small = await startServer({
      connectors: ['kafka'],
      config: { connectors: { kafka: { schemaRegistryPort: 0, maxSchemas: 1 } } },
    });
    onTestFinished(() => small.stop());
    const registry = registryAt(() => urlOf(small, 'schema-registry'));
    await registry.register('one', '"int"');
    for (const schema of ['"int"', '"long"'])
      expect(await registry.refusal('POST /subjects/two/versions', { schema })).toContain(
        'CONNECTORS_KAFKA_MAX_SCHEMAS',
      );
    for (const query of ['', '?permanent=true']) await registry.ok(`DELETE /subjects/one${query}`);
    expect(await registry.register('two', '"long"')).toMatchObject({ id: 2 });
  });
});
