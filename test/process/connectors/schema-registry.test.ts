import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { record, registryAt, WITH_REGISTRY } from '../../clients/kafka/schema-registry/registry-client.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

async function polymq(environment: Record<string, string>, ...args: string[]): Promise<void> {
  let said = '';
  const write = (text: string): void => void (said += text);
  const code = await runProgram(args, {
    environment,
    out: write,
    error: write,
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  expect(code, said).toBe(0);
}

it(
  'keeps schemas and the next id through SIGKILL, a backup and an export',
  { timeout: 120_000 },
  async () => {
    const folder = folderWith({});
    const at = (name: string): string => join(folder, name);
    const broker = await spawnBroker({
      folder: at('killed'),
      environment: { CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0' },
    });
    onTestFinished(async () => {
      await broker.kill();
    });
    const before = registryAt(() => `http://127.0.0.1:${broker.port('schema-registry')}`);
    await before.register('address', record('Address', {}));
    await before.register('user', record('User', { home: 'Address' }), {
      references: [{ name: 'Address', subject: 'address', version: 1 }],
    });
    await before.ok('PUT /config/user', { compatibility: 'FULL' });
    await before.ok('DELETE /subjects/user');
    const { id: highest } = await before.register('gone', '"int"');
    for (const query of ['', '?permanent=true']) await before.ok(`DELETE /subjects/gone${query}`);
    const stored = await before.ok('GET /schemas?deleted=true');
    await polymq({ POLYMQ_API: `http://127.0.0.1:${broker.port('api')}` }, 'backup', at('backup'));
    await broker.kill('SIGKILL');

    await polymq({ STORE_PATH: at('killed') }, 'store', 'export', at('export'));
    await polymq({ STORE_PATH: at('imported') }, 'store', 'import', at('export'));
    await polymq({ STORE_PATH: at('restored') }, 'store', 'import', at('backup'));
    for (const store of ['killed', 'imported', 'restored']) {
      const running = await startServer({ connectors: ['kafka'], folder: at(store), config: WITH_REGISTRY });
      onTestFinished(() => running.stop());
      const after = registryAt(() => urlOf(running, 'schema-registry'));
      expect(await after.ok('GET /schemas?deleted=true'), store).toEqual(stored);
      expect(await after.ok('GET /config/user')).toEqual({ compatibilityLevel: 'FULL' });
      expect(await after.register('new', '"long"')).toMatchObject({ id: highest + 1 });
    }
  },
);
