import { expect, it } from 'vitest';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { record, registryAt, WITH_REGISTRY } from './registry-client.ts';

const server = useServer({ connectors: ['kafka'], config: WITH_REGISTRY });
const at = (path: string) => registryAt(() => urlOf(server(), 'schema-registry') + path);
const root = at('');

it('keeps the subjects of each context apart', async () => {
  const team = at('/contexts/.team');
  await root.register('a-value', '"int"');
  const { id, guid } = await team.register('a-value', '"string"');
  expect(await root.ok('GET /subjects/:.team:a-value/versions/latest')).toMatchObject({
    subject: ':.team:a-value',
    id,
    version: 1,
  });
  await root.register('a-key', '"string"');
  expect(await team.ok('GET /subjects')).toEqual([':.team:a-value']);
  expect(await root.ok('GET /subjects')).toContain(':.team:a-value');
  expect(await root.ok('GET /subjects?subjectPrefix=:.:')).not.toContain(':.team:a-value');
  expect(await root.ok('GET /subjects?subjectPrefix=:*:a-v')).toEqual([':.team:a-value', 'a-value']);
  expect(await team.ok('GET /schemas')).toMatchObject([{ id }]);
  expect(await team.ok(`GET /schemas/ids/${id}/subjects`)).toEqual([':.team:a-value']);
  expect(await root.ok(`GET /schemas/ids/${id}/subjects`)).toEqual(['a-key']);
  expect(await root.ok(`GET /schemas/guids/${guid}/ids`)).toEqual([
    { context: '.', id },
    { context: '.team', id },
  ]);
  expect(await root.ok('GET /contexts')).toContain('.team');
  for (const query of ['', '?permanent=true']) await team.ok(`DELETE /subjects/a-value${query}`);
  expect(await root.ok('GET /contexts')).not.toContain('.team');
  expect(await root.ok('GET /subjects/a-value/versions')).toEqual([1]);
});

it('resolves a reference in the context of its subject', async () => {
  await root.register('to', record('To', { town: 'string' }));
  await root.register(':.shop:to', record('To', { street: 'string' }));
  for (const [subject, field] of [
    ['to', 'street'],
    [':.:to', 'town'],
  ] as const) {
    const { id } = await root.register(`:.shop:${field}`, '["To"]', {
      references: [{ name: 'To', subject, version: 1 }],
    });
    const shop = at('/contexts/shop');
    const { references } = await shop.ok<{ references: [{ subject: string }] }>(`GET /schemas/ids/${id}`);
    expect((await shop.ok(`GET /subjects/${references[0].subject}/versions/1`))['schema']).toContain(field);
  }
});

it('gives a context its own configuration and mode', async () => {
  const loose = at('/contexts/.loose');
  await root.register('b', '"int"');
  await loose.ok('PUT /mode', { mode: 'IMPORT' });
  await loose.register('b', '"long"', { id: 500 });
  await root.ok('DELETE /mode/:.loose:');
  expect(await loose.refusal('PUT /mode', { mode: 'IMPORT' })).toMatch(/^42205/);
  await loose.ok('PUT /config', { compatibility: 'NONE' });
  expect(await loose.register('b', '"string"')).toMatchObject({ version: 2 });
  expect(await root.refusal('POST /subjects/b/versions', { schema: '"string"' })).toMatch(/^409/);
});
