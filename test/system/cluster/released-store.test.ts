import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { KEYED_KINDS } from '../../../src/connectors/kafka/partitioned/records.ts';
import { featuresInUse, STORE_FEATURES } from '../../../src/core/ports/store-features.ts';
import { ROUTE_KIND, type RouteRecord } from '../../../src/ops/routes/records.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { SCALE } from '../../support/harness/switches.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { unpackFolder } from '../../upgrade/archive.ts';
import {
  isOfNewestRelease,
  NATS_LAYOUT,
  releasedStoreOptions,
  STORES,
  testReleasedContents,
} from '../../upgrade/contents.ts';

/** CI opens the streams of the oldest and the newest release. */
const CHOSEN = STORES.filter((store, i) => SCALE >= 1 || i === 0 || isOfNewestRelease(store));

describe.skipIf(natsMissing !== undefined).each(CHOSEN)(
  'the JetStream streams of release $name',
  (release) => {
    const folder = temporaryFolder();
    let nats: NatsServers;
    let start: () => Promise<void>;
    let node: RunningBroker;

    beforeAll(async () => {
      unpackFolder(`${release.name}/jetstream`, folder.path);
      nats = await startNats({ config: `jetstream { store_dir: "${folder.path}" }` });
      const options = releasedStoreOptions(release);
      start = async () => {
        node = await startPolymq({
          ...options,
          config: { ...options.config, store: { engine: 'nats' }, nats: { url: nats.url, ...NATS_LAYOUT } },
        });
        await vi.waitFor(async () => {
          const metrics = await fetch(`http://127.0.0.1:${node.address('api').port}/metrics`);
          expect(await metrics.text()).toContain('polymq_partitions_without_leader 0');
        }, 30_000);
      };
      await start();
    });
    afterAll(async () => {
      await node.stop();
      await nats.stop();
      folder.remove();
    });

    testReleasedContents(
      release,
      () => node,
      async () => {
        await node.stop();
        await start();
      },
    );

    it('have every feature, with their records and routes in the partitions', () => {
      const { registry } = node.broker;
      expect(new Set(featuresInUse(registry))).toEqual(new Set(STORE_FEATURES.keys()));
      expect(KEYED_KINDS.filter(({ kind }) => registry.count(kind) > 0)).toEqual([]);
      for (const { value } of registry.list<RouteRecord>(ROUTE_KIND))
        if (value.definition.from === 'sqs.routed')
          expect(value.resolved?.site).toEqual({ queue: 'sqs.routed' });
    });
  },
);
