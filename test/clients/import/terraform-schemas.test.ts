import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { record, registryAt } from '../kafka/schema-registry/registry-client.ts';
import { polymq, startedFrom, written } from './rig.ts';

const referring = (
  name: string,
  target: string,
  version: string,
): string => `resource "confluent_schema" "${name}" {
  subject_name = "${name}-value"
  format = "AVRO"
  schema = jsonencode(["null", "Address"])
  schema_reference {
    name = "Address"
    subject_name = ${target}
    version = ${version}
  }
}`;

it('imports schemas after those that they refer to, and lists what it leaves out', async () => {
  const file = written({
    'main.tf': `${referring('orders', 'confluent_schema.address.subject_name', 'confluent_schema.address.version')}
${referring('pinned', '"address"', '7')}
${referring('lost', '"elsewhere"', '1')}
resource "confluent_schema" "address" {
  subject_name = "address"
  format = "AVRO"
  schema = file("address.avsc")
  credentials { secret = "hidden" }
}
resource "confluent_subject_config" "address" {
  subject_name = "address"
  compatibility_level = "FULL"
}
resource "confluent_subject_mode" "address" { mode = "READONLY" }`,
    'address.avsc': record('Address', { town: { type: 'string', doc: '${TOWN}' } }),
  });
  const { out, error } = await polymq(['import', dirname(file)]);
  expect(out).not.toContain('hidden');
  expect(error).toMatch(/confluent_schema.lost: skipped: .*'elsewhere'/);
  expect(error).toMatch(/confluent_schema.pinned.*version 7/);
  expect(error).toContain('confluent_subject_mode.address: skipped');
  expect(error).not.toContain('confluent_schema.orders');

  const running = await startedFrom(out.replace('schemaRegistryEnable: true', 'schemaRegistryPort: 0'));
  const { ok } = registryAt(() => urlOf(running, 'schema-registry'));
  expect(await ok('GET /subjects')).toEqual(['address', 'orders-value', 'pinned-value']);
  expect(await ok('GET /config/address')).toEqual({ compatibilityLevel: 'FULL' });
  expect((await ok('GET /subjects/orders-value/versions/1?format=resolved'))['schema']).toContain('${TOWN}');
});

it.each(['', ', file: a.avsc, schema: x', ', file: a.avsc, type: JSON'])(
  'refuses the subject { name: a%s }',
  async (fields) => {
    await expect(startedFrom(`connectors: { kafka: { subjects: [{ name: a${fields} }] } }`)).rejects.toThrow(
      'either',
    );
  },
);
