import avro from 'avsc';
import { onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { KafkaAdminApi } from './admin-support.ts';
import { batchOf, produce, wireOf } from './kafka-server.ts';

export const ORDER = {
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'order', type: 'string' },
    { name: 'total', type: 'int' },
    { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] }, default: 'NEW' },
  ],
};
export const ORDER_KEY = { type: 'record', name: 'Key', fields: [{ name: 'shop', type: 'long' }] };

export function avroOf(schema: unknown, value: unknown): Buffer {
  return avro.Type.forSchema(schema as avro.Schema).toBuffer(value);
}

export function prefixed(id: number, data: Uint8Array | string): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeInt32BE(id, 1);
  return Buffer.concat([prefix, Buffer.from(data)]);
}

/** Returns the schema's id, and the header that names it by its GUID. */
export async function register(url: string, subject: string, schema: unknown, more: object = {}) {
  const answer = await fetch(`${url}/subjects/${subject}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema: typeof schema === 'string' ? schema : JSON.stringify(schema), ...more }),
  });
  if (!answer.ok) throw new Error(await answer.text());
  const { id, guid } = (await answer.json()) as { id: number; guid: string };
  return { id, header: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') };
}

/** A broker with its registry and the topic `orders`. */
export async function startWithSchemas(kafka: object = {}, config: ServerOptions['config'] = {}) {
  const running = await startServer({
    connectors: ['kafka', 'aws', 'native'],
    config: {
      trace: { enable: true, content: true },
      ...config,
      connectors: { kafka: { schemaRegistryPort: 0, topics: [{ name: 'orders' }], ...kafka } },
    },
  });
  onTestFinished(() => running.stop());
  return { running, api: new KafkaAdminApi(running), registryUrl: urlOf(running, 'schema-registry') };
}

export async function produceTo(
  running: RunningBroker,
  ...records: Parameters<typeof batchOf>[0]
): Promise<void> {
  await produce(await wireOf(running), 'orders', batchOf(records));
}
