import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { registryAt } from '../../../../clients/kafka/schema-registry/registry-client.ts';
import { startServer, urlOf } from '../../../../support/broker/server.ts';
import { BUILD_ENVIRONMENT } from '../../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf, nodeWith, pythonWithSdk } from '../../../../support/harness/foreign.ts';
import { GO_PROGRAMS, PYTHON_SDKS, REGISTRY_NODE_CLIENTS } from '../../../../support/harness/sdks.ts';

/*
 * Each client has a program that prints one order in each of its formats, as a JSON object of hex strings. It then reads a list of
 * formats and records from its input, and prints their values. Python goes first, so the others read Protobuf that it has registered as
 * a descriptor.
 */
const node = nodeWith(REGISTRY_NODE_CLIENTS);
const CLIENTS = [
  { name: 'python', found: pythonWithSdk(PYTHON_SDKS.schemaRegistry), folder: 'python', args: ['orders.py'] },
  { name: 'confluent', found: node, folder: 'node', args: ['confluent.cjs'] },
  { name: 'kafkajs', found: node, folder: 'node', args: ['kafkajs.cjs'] },
  { name: 'go', found: goWithModulesOf(GO_PROGRAMS.schemaRegistry), folder: 'go', args: ['run', '.'] },
] as const;

async function start({ name, found = '', folder, args }: (typeof CLIENTS)[number], url: string) {
  const env = {
    ...process.env,
    ...BUILD_ENVIRONMENT,
    GOPROXY: 'off',
    NODE_PATH: REGISTRY_NODE_CLIENTS.modules,
  };
  const child = spawn(found, [...args, url], { cwd: join(import.meta.dirname, folder), env });
  onTestFinished(() => void child.kill());
  const errors = text(child.stderr);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async (): Promise<unknown> => {
    const line = await lines.next();
    if (line.done === true) throw new Error(`${name} failed: ${await errors}`);
    return JSON.parse(line.value);
  };
  return {
    name,
    written: (await next()) as Record<string, string>,
    read(records: readonly (readonly string[])[]): Promise<unknown> {
      child.stdin.end(`${JSON.stringify(records)}\n`);
      return next();
    },
  };
}

it.skipIf(CLIENTS.some(({ found }) => found === undefined))(
  'four clients read what the others wrote',
  { timeout: 300_000 },
  async () => {
    const file = (name: string): string => join(import.meta.dirname, 'schemas', name);
    const subjects = [{ name: 'address', file: file('address.avsc') }];
    const running = await startServer({
      connectors: ['kafka'],
      config: { connectors: { kafka: { schemaRegistryPort: 0, subjects } } },
    });
    onTestFinished(() => running.stop());
    const url = urlOf(running, 'schema-registry');
    const [first, ...others] = CLIENTS;
    const clients = [
      await start(first, url),
      ...(await Promise.all(others.map((client) => start(client, url)))),
    ];

    for (const reader of clients) {
      const shared = clients.flatMap(({ name, written }) =>
        Object.entries(written).flatMap((record) => (record[0] in reader.written ? [{ name, record }] : [])),
      );
      expect(shared).toHaveLength(reader.name === 'kafkajs' ? 9 : 11);
      expect(await reader.read(shared.map(({ record }) => record))).toEqual(
        shared.map(({ name }) => ({ id: name, to: { city: 'Oslo' } })),
      );
    }
    // Every client's spelling of a schema has led to the same version.
    const stored = await registryAt(() => url).ok<{ subject: string }[]>('GET /schemas');
    expect(stored.map(({ subject }) => subject)).toEqual([
      'address',
      'address.proto',
      'avro-value',
      'json-value',
      'protobuf-value',
    ]);
  },
);
