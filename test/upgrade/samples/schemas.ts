import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, bodiesIn, createResource } from '../http.ts';

const record = (name: string, field: string, type: string): string =>
  JSON.stringify({ type: 'record', name, fields: [{ name: field, type }] });

/** By subject. They get the ids from 1 on. */
const SCHEMAS = {
  price: { schema: record('Price', 'cents', 'int') },
  'orders-value': {
    schema: record('Order', 'price', 'Price'),
    references: [{ name: 'Price', subject: 'price', version: 1 }],
  },
  clicks: { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message Click { string page = 1; }' },
  notes: { schemaType: 'JSON', schema: '{"type":"object"}' },
  deleted: { schema: '"string"' },
};
const READS = ['/schemas', '/subjects', '/subjects?deleted=true', '/config/orders-value'];
/** The magic byte, the schema id 2, and 21 in Avro's encoding. */
const ORDER = Buffer.from([0, 0, 0, 0, 2, 42]);

const readRegistry = (portOf: PortOf): Promise<unknown[]> =>
  Promise.all(READS.map((path) => ask(portOf, ['schema-registry', `GET ${path}`])));

/** Schemas of each type, a reference, a deleted subject, and a route that decodes with them. */
export class SchemasSample implements Carried {
  readonly name = 'the schema registry';
  answers: unknown[] = [];

  async fill(portOf: PortOf): Promise<void> {
    for (const [subject, schema] of Object.entries(SCHEMAS))
      await ask(portOf, ['schema-registry', `POST /subjects/${subject}/versions`, schema]);
    await ask(portOf, ['schema-registry', 'DELETE /subjects/deleted']);
    await ask(portOf, ['schema-registry', 'PUT /config/orders-value', { compatibility: 'FULL' }]);
    await createResource(portOf, 'kafka-topic', { name: 'orders' });
    await createResource(portOf, 'sqs-queue', { name: 'decoded' });
    await createResource(portOf, 'route', { from: 'kafka.orders', to: 'sqs.decoded', decode: true });
    this.answers = await readRegistry(portOf);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    expect(await readRegistry(portOf)).toMatchObject(this.answers);
    const message = { body: ORDER.toString('base64'), bodyEncoding: 'base64' };
    await ask(portOf, ['api', 'POST /api/v1/resources/kafka-topic/orders/publish', message]);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await expect.poll(() => bodiesIn(portOf, 'sqs.decoded')).toEqual(['{"price":{"cents":21}}']);
    const added = await ask(portOf, ['schema-registry', 'POST /subjects/new/versions', { schema: '"long"' }]);
    expect(added).toMatchObject({ id: Object.keys(SCHEMAS).length + 1 });
  }
}
