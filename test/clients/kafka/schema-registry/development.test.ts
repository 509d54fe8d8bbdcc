import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../../src/app/read-config.ts';
import { plannedListeners } from '../../../../src/app/serving/listeners.ts';
import { silentLog, type Log } from '../../../../src/base/log.ts';
import { folderWith } from '../../../support/broker/dev.ts';
import { startServer, urlOf } from '../../../support/broker/server.ts';
import { startKafkaKit } from '../kit-rig.ts';
import { record, registryAt } from './registry-client.ts';

describe('the port', () => {
  const PORT = 'CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT';
  const ENABLE = 'CONNECTORS_KAFKA_SCHEMA_REGISTRY_ENABLE';

  it.each([
    [{}, undefined],
    [{ [PORT]: '8081' }, { port: 8081, yieldsPort: false }],
    [{ [ENABLE]: 'true' }, { port: 8081, yieldsPort: false }],
    [{ POLYMQ_PROFILE: 'dev' }, { port: 0, yieldsPort: false }],
    [
      { POLYMQ_PROFILE: 'dev', [PORT]: '8081' },
      { port: 8081, yieldsPort: false },
    ],
    [{ POLYMQ_PROFILE: 'dev', [ENABLE]: 'false' }, undefined],
  ])('with %o is %o', async (environment, expected) => {
    const { config } = await readConfig({ flags: new Map(), environment, all: true });
    const planned = plannedListeners(config, undefined).find(({ name }) => name === 'schema-registry');
    expect(planned && { port: planned.port, yieldsPort: planned.yieldsPort }).toEqual(expected);
  });

  it('is not the one in SCHEMA_REGISTRY_URL if the broker decodes with another registry', async () => {
    const { env } = await startKafkaKit({
      externalSchemaRegistry: { url: 'http://user:secret@127.0.0.1:1/' },
    });
    expect(env['SCHEMA_REGISTRY_URL']).toBe('http://127.0.0.1:1');
  });

  it('stops the start if it was set and is taken', async () => {
    const other = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const kafka = { schemaRegistryPort: (other.address() as AddressInfo).port };
    await expect(
      startServer({ connectors: ['kafka'], alone: true, config: { connectors: { kafka } } }),
    ).rejects.toThrow(PORT);
  });
});

describe('declared subjects', () => {
  it('are registered from their files at every start', async () => {
    const folder = folderWith({
      'order.avsc': record('Order', { id: 'string' }),
      'common.proto': 'syntax = "proto3"; message Money {}',
      'price.proto': 'syntax = "proto3"; import "common.proto"; message Price { Money net = 1; }',
      'note.json': '{ "type": "string" }',
    });
    const subjects = [
      { name: 'orders-value', file: join(folder, 'order.avsc'), compatibility: 'FULL' as const },
      { name: 'common', file: join(folder, 'common.proto') },
      {
        name: 'prices-value',
        file: join(folder, 'price.proto'),
        references: [{ name: 'common.proto', subject: 'common' }],
      },
      { name: 'notes-value', file: join(folder, 'note.json') },
    ];
    const listed = async (): Promise<string[]> => {
      const config = { connectors: { kafka: { schemaRegistryPort: 0, subjects } } };
      const running = await startServer({
        connectors: ['kafka'],
        alone: true,
        folder: join(folder, 'store'),
        config,
      });
      const registry = registryAt(() => urlOf(running, 'schema-registry'));
      try {
        await registry.ok('PUT /mode', { mode: 'READONLY' });
        return (await registry.ok<Record<string, string>[]>('GET /schemas')).map(
          ({ subject, version, schemaType }) => `${subject} ${version} ${schemaType}`,
        );
      } finally {
        await running.stop();
      }
    };
    const first = [
      'common 1 PROTOBUF',
      'notes-value 1 JSON',
      'orders-value 1 AVRO',
      'prices-value 1 PROTOBUF',
    ];
    expect(await listed()).toEqual(first);
    writeFileSync(
      join(folder, 'order.avsc'),
      record('Order', { id: 'string', n: { type: 'int', default: 0 } }),
    );
    expect(await listed()).toEqual([...first, 'orders-value 2 AVRO'].sort());
    writeFileSync(join(folder, 'order.avsc'), record('Order', {}));
    await expect(listed()).rejects.toThrow(
      /subjects\[0\] \(orders-value\).*at Order\.id.*`compatibility` to NONE/,
    );
  });

  it('start with a warning if clients have replaced or deleted the version of a file', async () => {
    const id = { id: 'string' };
    const n = { n: { type: 'int', default: 0 } };
    const folder = folderWith({});
    const file = join(folder, 'order.avsc');
    const warningsOf = async (schema: string, ...calls: [string, object?][]): Promise<string> => {
      writeFileSync(file, schema);
      const warnings: string[] = [];
      const note: Log['warn'] = (text, fields) => void warnings.push(text + JSON.stringify(fields));
      const log: Log = { ...silentLog, warn: note, error: note, child: () => log };
      const running = await startServer({
        connectors: ['kafka'],
        alone: true,
        folder: join(folder, 'store'),
        log,
        config: { connectors: { kafka: { schemaRegistryPort: 0, subjects: [{ name: 'o', file }] } } },
      });
      try {
        const registry = registryAt(() => urlOf(running, 'schema-registry'));
        for (const [call, body] of calls) await registry.ok(call, body);
      } finally {
        await running.stop();
      }
      return warnings.filter((text) => text.includes('kafka.subjects')).join();
    };
    const add = (fields: Parameters<typeof record>[1]): [string, object] => [
      'POST /subjects/o/versions',
      { schema: record('Order', fields) },
    ];
    const first = record('Order', id);
    const skipped = /Skipped a declaration.*incompatible/;
    const again = 'cannot be registered again';
    expect(await warningsOf(first, add({ ...id, ...n }), add(n))).toBe('');
    expect(
      await warningsOf(first, ['DELETE /subjects/o/versions/1'], ['DELETE /subjects/o/versions/2']),
    ).toBe('');
    expect(await warningsOf(first, ['DELETE /subjects/o/versions/1?permanent=true'])).toMatch(skipped);
    expect(await warningsOf(first)).toMatch(skipped);
    expect(await warningsOf(record('Order', { ...id, ...n }))).toContain(again);
    await expect(warningsOf(record('Order', { other: 'int' }))).rejects.toThrow('incompatible');
  });
});

describe("a test's reset", () => {
  it("gives a reference to version 1 this test's first version, and leaves earlier ids their meaning", async () => {
    const kit = await startKafkaKit({});
    const { ok, register } = registryAt(() => kit.env['SCHEMA_REGISTRY_URL']!);
    const references = [{ name: 'Address', subject: 'address', version: 1 }];
    const fields: [number, string][] = [];
    for (const field of ['town', 'street', 'zip', 'street', 'town']) {
      await register('address', record('Address', { [field]: 'string' }));
      fields.push([(await register('users-value', '["Address"]', { references })).id, field]);
      await kit.reset();
    }
    for (const [id, field] of fields)
      expect((await ok(`GET /schemas/ids/${id}?format=resolved`))['schema']).toContain(field);
  });

  it('removes the new subjects, and keeps every id with its references', async () => {
    const file = join(folderWith({ 'a.avsc': '"int"' }), 'a.avsc');
    const kit = await startKafkaKit({ subjects: [{ name: 'declared', file }] });
    const { ok, register } = registryAt(() => kit.env['SCHEMA_REGISTRY_URL']!);
    const [address, user] = [record('Address', {}), record('User', { home: 'Address' })];
    const references = [{ name: 'Address', subject: 'address', version: 1 }];
    const target = await register('address', address);
    const { id } = await register('users-value', user, { references });
    await ok('PUT /config', { compatibility: 'NONE' });
    for (const query of ['', '?permanent=true']) await ok(`DELETE /subjects/declared${query}`);

    await kit.reset();
    expect(await ok('GET /schemas')).toMatchObject([{ subject: 'declared', id: 1, schema: '"int"' }]);
    expect(await ok('GET /config')).toEqual({ compatibilityLevel: 'BACKWARD' });
    expect(await ok(`GET /schemas/ids/${id}`)).toMatchObject({ schema: user, references });
    expect(await ok('GET /subjects/address/versions/1')).toMatchObject({ schema: address });
    expect(await register('users-value', '"string"')).toMatchObject({ id: id + 1, version: 1 });

    await kit.reset();
    expect(await register('address', address)).toEqual(target);
    expect(await register('users-value', user, { references })).toMatchObject({ id, version: 1 });
  });
});
