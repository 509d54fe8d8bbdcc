import { expect, it, onTestFinished, vi } from 'vitest';
import { record, registryAt } from '../../clients/kafka/schema-registry/registry-client.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { spawnBroker, UNOPTIMIZED } from '../../support/broker/process.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

it.skipIf(natsMissing !== undefined)(
  'gives each id once through two nodes, and after the loss of the controller',
  { timeout: 300_000 },
  async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '3',
      CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0',
    };
    const start = async () => {
      const broker = await spawnBroker({ folder: folderWith({}), nodeFlags: UNOPTIMIZED, environment });
      onTestFinished(async () => {
        await broker.kill();
      });
      return { ...broker, ...registryAt(() => `http://127.0.0.1:${broker.port('schema-registry')}`) };
    };
    const controller = await start();
    const survivor = await start();
    const schemas = Array.from({ length: 10 }, (_, n) =>
      record('R', { [`f${n}`]: { type: 'int', default: 0 } }),
    );
    schemas.push(JSON.stringify({ type: 'record', name: 'R', doc: 'x'.repeat(1_040_000), fields: [] }));

    // Each schema goes to both nodes at once, and the other node must know it as soon as it is confirmed.
    const registerThrough = (node: typeof survivor, other: typeof survivor) =>
      Promise.all(
        schemas.map(async (schema) => {
          const { id, version } = await node.register('shared', schema);
          expect(await other.ok(`GET /subjects/shared/versions/${version}`)).toMatchObject({ id });
          return id;
        }),
      );
    const [ids, others] = await Promise.all([
      registerThrough(controller, survivor),
      registerThrough(survivor, controller),
    ]);
    expect(others).toEqual(ids);
    expect(new Set(ids).size).toBe(schemas.length);

    await controller.kill('SIGKILL');
    const next = await vi.waitFor(() => survivor.register('later', '"int"'), {
      timeout: 90_000,
      interval: 200,
    });
    expect(next.id).toBe(Math.max(...ids) + 1);
    for (const [index, id] of ids.entries())
      expect(await survivor.ok(`GET /schemas/ids/${id}/schema`)).toEqual(JSON.parse(schemas[index]!));
  },
);
