import { deflateSync, inflateSync } from 'node:zlib';
import { create, toBinary } from '@bufbuild/protobuf';
import {
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';

/** Fields that Google's Node client does not have yet, and rules of the service that its emulator lacks. Through REST. */

const server = useServer({ connectors: ['gcp'], config: { store: { engine: 'memory' } } });

async function call(method: string, path: string, body?: object): Promise<unknown> {
  const url = `http://127.0.0.1:${server().address('gcp').port}/v1/projects/p/${path}`;
  const response = await fetch(url, { method, body: body === undefined ? null : JSON.stringify(body) });
  const json = (await response.json()) as { error?: { status: string; message: string } };
  if (json.error !== undefined) throw new Error(`${json.error.status}: ${json.error.message}`);
  return json;
}

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString('base64');
const publish = (topic: string, data: string | Uint8Array) =>
  call('POST', `topics/${topic}:publish`, { messages: [{ data: base64(data) }] });

async function pull(subscription: string): Promise<{ data: string }[]> {
  const body = { returnImmediately: 'false', maxMessages: '5' };
  const { receivedMessages } = (await call('POST', `subscriptions/${subscription}:pull`, body)) as {
    receivedMessages: { message: { data: string } }[];
  };
  return receivedMessages.map(({ message }) => message);
}

describe('compression transforms', () => {
  const transforms = (compressionMode: string, compressionAlgorithm = 'ZLIB') => ({
    messageTransforms: [{ compression: { compressionAlgorithm, compressionMode } }],
  });

  it('compress on a topic and decompress on a subscription', async () => {
    const topic = 'projects/p/topics/packed';
    await call('PUT', 'topics/packed', transforms('COMPRESS'));
    expect(await call('GET', 'topics/packed')).toMatchObject(transforms('COMPRESS'));
    await call('PUT', 'subscriptions/raw', { topic });
    await call('PUT', 'subscriptions/unpacked', { topic, ...transforms('DECOMPRESS') });
    const data = Buffer.from([0xff, 0, 1, 1, 1]);
    await publish('packed', data);
    expect((await pull('raw')).map((message) => inflateSync(Buffer.from(message.data, 'base64')))).toEqual([
      data,
    ]);
    expect(await pull('unpacked')).toMatchObject([{ data: base64(data) }]);
  });

  it('refuse data that is not compressed or expands beyond the limit', async () => {
    await call('PUT', 'topics/unpacking', transforms('DECOMPRESS'));
    await expect(publish('unpacking', 'plain')).rejects.toThrow(/^INVALID_ARGUMENT.*compression/);
    await expect(publish('unpacking', deflateSync(Buffer.alloc(11 * 1024 * 1024)))).rejects.toThrow(
      /^INVALID_ARGUMENT.*compression/,
    );
  });

  it.each([
    [transforms('COMPRESS', 'ZSTD'), 'ZSTD is not supported'],
    [transforms('COMPRESS', 'COMPRESSION_ALGORITHM_UNSPECIFIED'), 'compression_algorithm'],
    [transforms('COMPRESSION_MODE_UNSPECIFIED'), 'compression_mode'],
  ])('are refused as %j', async (topic, reason) => {
    await expect(call('PUT', 'topics/refused', topic)).rejects.toThrow(reason);
  });
});

describe('a compiled Protocol Buffers schema', () => {
  const label = Label.OPTIONAL;
  const set = create(FileDescriptorSetSchema, {
    file: [
      {
        name: 'order.proto',
        package: 'shop',
        syntax: 'proto3',
        dependency: ['item.proto'],
        messageType: [
          {
            name: 'Order',
            field: [{ name: 'first_item', number: 1, label, type: Type.MESSAGE, typeName: '.shop.Item' }],
          },
        ],
      },
      {
        name: 'item.proto',
        package: 'shop',
        syntax: 'proto3',
        messageType: [{ name: 'Item', field: [{ name: 'count', number: 1, label, type: Type.INT32 }] }],
      },
    ],
  });
  const compiledProtoSchema = {
    rootMessage: 'shop.Order',
    compiledBytes: base64(toBinary(FileDescriptorSetSchema, set)),
  };
  const schema = { type: 'PROTOCOL_BUFFER', compiledProtoSchema };

  it('is stored, returned and enforced', async () => {
    await call('POST', 'schemas?schemaId=order', schema);
    await call('POST', 'schemas/order:commit', { schema });
    expect(await call('GET', 'schemas/order')).toMatchObject(schema);
    expect(await call('GET', 'schemas/order?view=BASIC')).not.toHaveProperty('compiledProtoSchema');
    await call('PUT', 'topics/orders', {
      schemaSettings: { schema: 'projects/p/schemas/order', encoding: 'JSON' },
    });
    await publish('orders', '{"firstItem": {"count": 2}}');
    await expect(publish('orders', '{"firstItem": {"count": "many"}}')).rejects.toThrow(
      'failed schema validation',
    );
  });

  it.each([
    [{ type: 'AVRO' }, 'needs the type PROTOCOL_BUFFER'],
    [{ definition: 'message A {}' }, 'not both'],
    [{ compiledProtoSchema: { ...compiledProtoSchema, rootMessage: 'Order' } }, 'root_message'],
    [
      { compiledProtoSchema: { ...compiledProtoSchema, compiledBytes: base64('\xff') } },
      'Invalid schema definition',
    ],
  ])('is refused (%#)', async (change, reason) => {
    await expect(call('POST', 'schemas:validate', { schema: { ...schema, ...change } })).rejects.toThrow(
      reason,
    );
  });
});

describe('a message storage policy', () => {
  it('cannot be emptied by an update, and can be removed', async () => {
    const refusal = /^INVALID_ARGUMENT.*allowed_persistence_regions/;
    const empty = { messageStoragePolicy: { allowedPersistenceRegions: [] } };
    const stored = { messageStoragePolicy: { allowedPersistenceRegions: ['europe-west3'] } };
    await call('PUT', 'topics/anywhere', empty);
    await call('PUT', 'topics/regional', stored);
    for (const updateMask of ['messageStoragePolicy', 'messageStoragePolicy.allowedPersistenceRegions'])
      await expect(call('PATCH', 'topics/regional', { topic: empty, updateMask })).rejects.toThrow(refusal);
    expect(await call('GET', 'topics/regional')).toMatchObject(stored);
    const removed = await call('PATCH', 'topics/regional', { topic: {}, updateMask: 'messageStoragePolicy' });
    expect(removed).not.toHaveProperty('messageStoragePolicy');
  });
});
